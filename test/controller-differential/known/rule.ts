/** What a rule for a known difference is given, and the conditions that the rules share. */

import { valueAt } from '../../differential/json-paths.ts';
import type { Round } from '../steps.ts';
import type { Outcome } from '../view.ts';

export interface Difference {
  /** An object's key, "events", "extremes" or "responses". */
  readonly subject: string;
  /** Such as ".status.replicas". Empty if only one cluster has the object. */
  readonly path: string;
  readonly peer: unknown;
  readonly skiff: unknown;
}

interface Context {
  readonly peer: Outcome;
  readonly skiff: Outcome;
  readonly steps: Round;
  /** The steps of all rounds so far, including this one. */
  readonly history: Round;
  /** The steps since Skiff took over the peer's objects; none if it did not. */
  readonly sinceTakeover: Round;
}

export interface KnownDifference {
  readonly reason: string;
  /** The clusters are in different states from here on, so the comparison of the sequence ends. */
  readonly diverges?: true;
  matches(difference: Difference, context: Context): boolean;
}

export const isEvent = ({ subject, path }: Difference, pattern: RegExp): boolean =>
  subject === 'events' && pattern.test(path);
export const ofKind = ({ objects }: Outcome, kind: string): string[] =>
  Object.keys(objects).filter((key) => key.startsWith(`${kind}/`));
export const mentions = ({ objects }: Outcome, key: string, text: string): boolean =>
  JSON.stringify(objects[key] ?? '').includes(text);
export const isTerminating = ({ objects }: Outcome, key: string): boolean =>
  valueAt(objects, [key, 'metadata', 'deletionTimestamp']) !== undefined;
export const lacksController = ({ peer, skiff }: Context): boolean =>
  [peer, skiff].some((side) => mentions(side, 'PodDisruptionBudget/web', 'found no controllers'));

/** Whether a DaemonSet has adopted a pod of its generation, but of another revision than its newest. */
export function hasMistakenPod(outcome: Outcome): boolean {
  const label = (key: string, name: string) => at(outcome, key, 'metadata', 'labels', name);
  const [newest = ''] = ofKind(outcome, 'ControllerRevision').sort(
    (a, b) => Number(at(outcome, b, 'revision')) - Number(at(outcome, a, 'revision')),
  );
  const isMistaken = (pod: string) =>
    label(pod, 'pod-template-generation') === '1' &&
    label(pod, 'controller-revision-hash') !== label(newest, 'controller-revision-hash');
  const isRecreated = at(outcome, 'DaemonSet/web', 'metadata', 'uid') === 'DaemonSet/web~2';
  const isAdopted = (pod: string) => isRecreated || !pod.includes('*');
  return 'DaemonSet/web' in outcome.objects && ofKind(outcome, 'Pod').filter(isAdopted).some(isMistaken);
}

export const hasEnded = ({ objects }: Outcome, pod: string): boolean =>
  /Failed|Succeeded/.test(String(valueAt(objects, [pod, 'status', 'phase'])));

export function hasOnlyEndedPods(outcome: Outcome): boolean {
  const owned = ofKind(outcome, 'Pod').filter((pod) => mentions(outcome, pod, 'ownerReferences'));
  return owned.length > 0 && owned.every((pod) => hasEnded(outcome, pod));
}

export const at = ({ objects }: Outcome, key: string, ...path: string[]): unknown => valueAt(objects, [key, ...path]);
export const distinct = (outcome: Outcome, pods: readonly string[], ...path: string[]): number =>
  new Set(pods.map((pod) => at(outcome, pod, ...path))).size;

/** No test plays the pod garbage collector, so such a pod stays. */
export function hasPodOfDeletedNode(outcome: Outcome): boolean {
  const count = (field: string) => Number(at(outcome, 'DaemonSet/web', 'status', field) ?? 0);
  const nodes = distinct(outcome, ofKind(outcome, 'Pod'), 'spec', 'nodeName');
  return 'DaemonSet/web' in outcome.objects && nodes > count('currentNumberScheduled') + count('numberMisscheduled');
}

export const countsItsPods = (outcome: Outcome): boolean =>
  at(outcome, 'ResourceQuota/others', 'status', 'used', 'count/pods') === String(ofKind(outcome, 'Pod').length);

export const readyReplicas = (outcome: Outcome): number =>
  Number(at(outcome, 'Deployment/web', 'status', 'readyReplicas'));
