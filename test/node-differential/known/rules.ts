import type { Pod } from '../../../src/kube/api/core/v1.gen.ts';
import type { Step } from '../case.ts';
import type { Facts } from '../report.ts';

export interface Difference {
  readonly fact: string;
  readonly peer: string | undefined;
  readonly skiff: string | undefined;
}

export interface Context {
  /** As the peer's server has it. */
  readonly pod: Pod;
  /** Those that have been taken. */
  readonly steps: readonly Step[];
  readonly peer: Facts;
  readonly skiff: Facts;
  /** The containers that have been in a crash loop. */
  readonly looping: ReadonlySet<string>;
  readonly isSameMachine: boolean;
  /** How many Warning events each kubelet has written for the pod, repeats included. */
  readonly warnings: { readonly peer: number; readonly skiff: number };
}

export interface KnownDifference {
  readonly reason: string;
  /** The pods are in different states from here on, so the comparison of the case ends. */
  readonly diverges?: true;
  matches(difference: Difference, context: Context): boolean;
}

type Matches = KnownDifference['matches'];

/** A fact that only one side has. */
export const only =
  (side: 'peer' | 'skiff', pattern: RegExp): Matches =>
  (difference) =>
    difference[side === 'peer' ? 'skiff' : 'peer'] === undefined && pattern.test(difference.fact);

/** The fact is equal on both sides after `normal`. */
export const equalAfter =
  (pattern: RegExp, normal: (value: string) => string): Matches =>
  ({ fact, peer = '', skiff = '' }) =>
    pattern.test(fact) && normal(peer) === normal(skiff);

/** The other side has the same fact under another name, once `wording` is removed from both names. */
export const namedAlike =
  (pattern: RegExp, wording: RegExp): Matches =>
  ({ fact, peer }, context) =>
    pattern.test(fact) &&
    Object.keys(peer === undefined ? context.peer : context.skiff).some(
      (other) => other.replace(wording, '') === fact.replace(wording, ''),
    );

export const either =
  (...rules: Matches[]): Matches =>
  (difference, context) =>
    rules.some((rule) => rule(difference, context));

export const has = (facts: Facts, pattern: RegExp): boolean =>
  Object.entries(facts).some(([fact, value]) => pattern.test(`${fact}=${value}`));
export const listOf = (text: string): unknown[] => JSON.parse(text || '[]');
