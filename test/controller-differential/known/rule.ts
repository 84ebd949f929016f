/** What a rule for a known difference is given and returns, and the conditions that the rules share. */

import { type JsonPath, valueAt, withValue } from '../../differential/json-paths.ts';
import type { Round } from '../steps.ts';
import type { Outcome } from '../view.ts';

export interface Context {
  readonly peer: Outcome;
  readonly skiff: Outcome;
  /** Skiff's previous outcome. */
  readonly before: Outcome;
  /** The steps since then. */
  readonly steps: Round;
}

/** Excuses the differences at and below one path, if Skiff has exactly this value there. */
export interface Expectation {
  /** An object's key, "events", "extremes" or "responses". */
  readonly subject: string;
  readonly path: JsonPath;
  readonly value: unknown;
}

export interface Rule {
  readonly reason: string;
  /** The clusters are in different states from here on, so this round is the last that is compared. */
  readonly diverges?: true;
  /** After a race, it may give several values for one path. */
  expects(context: Context): readonly Expectation[];
  /** The consequences. They count only if Skiff meets all of `expects`, and the peer does not. */
  follows?(context: Context): readonly Expectation[];
}

export const TRIGGER_TIME = ['metadata', 'annotations', 'endpoints.kubernetes.io/last-change-trigger-time'];
export const BUDGET = 'PodDisruptionBudget/web';

const split = (path: string | JsonPath): JsonPath =>
  typeof path === 'string' ? path.split('.').filter(Boolean) : path;

export const has = (subject: string, path: string | JsonPath, value: unknown): Expectation => ({
  subject,
  path: split(path),
  value,
});
export const lacks = (subject: string, path: string | JsonPath = ''): Expectation => has(subject, path, undefined);
export const reports = (event: string): Expectation => has('events', [event], true);
export const omits = (event: string): Expectation => has('events', [event], false);
export const mayReport = (event: string): Expectation[] => [reports(event), omits(event)];
export const when = (holds: unknown, ...expected: Expectation[]): Expectation[] => (holds ? expected : []);

export const at = ({ objects }: Outcome, key: string, path: string | JsonPath = ''): unknown =>
  valueAt(objects[key], split(path));
export const count = (outcome: Outcome, key: string, path: string): number => Number(at(outcome, key, path) ?? 0);
export function itemsAt(outcome: Outcome, key: string, path: string): unknown[] {
  const list = at(outcome, key, path);
  return Array.isArray(list) ? list : [];
}

export const ofKind = ({ objects }: Outcome, kind: string): string[] =>
  Object.keys(objects).filter((key) => key.startsWith(`${kind}/`));
export const nameOf = (key: string): string => key.slice(key.indexOf('/') + 1);
export const uidOf = (outcome: Outcome, key: string): unknown => at(outcome, key, 'metadata.uid');
export const ownerOf = (outcome: Outcome, key: string): unknown => at(outcome, key, 'metadata.ownerReferences.0.uid');
export const podsOf = (outcome: Outcome, owner: string): string[] =>
  ofKind(outcome, 'Pod').filter((pod) => owner in outcome.objects && ownerOf(outcome, pod) === uidOf(outcome, owner));
export const conditionOf = (outcome: Outcome, key: string, type: string): string =>
  `status.conditions.${itemsAt(outcome, key, 'status.conditions').findIndex((one) => valueAt(one, ['type']) === type)}`;

export const isTerminating = (outcome: Outcome, key: string): boolean =>
  at(outcome, key, 'metadata.deletionTimestamp') !== undefined;
export const hasEnded = (outcome: Outcome, pod: string): boolean =>
  /Failed|Succeeded/.test(String(at(outcome, pod, 'status.phase')));
export const isActive = (outcome: Outcome, pod: string): boolean =>
  !isTerminating(outcome, pod) && !hasEnded(outcome, pod);
export const isReady = (outcome: Outcome, pod: string): boolean =>
  at(outcome, pod, `${conditionOf(outcome, pod, 'Ready')}.status`) === 'True';
export const deletes = (steps: Round, kind: string): boolean =>
  steps.some((step) => step.do === 'delete' && step.target.kind === kind);

/** An object that the peer has deleted, and that Skiff keeps with exactly these changes. */
export function stays({ before }: Context, key: string, changes: Record<string, unknown>): Expectation {
  const expected = Object.entries(changes).reduce(
    (all, [path, value]) => withValue(all, split(path), value),
    at(before, key),
  );
  return has(key, '', expected);
}
