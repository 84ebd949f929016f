import type { Deployment, ReplicaSet } from '../../../kube/api/apps/v1.gen.ts';
import type { PodTemplateSpec } from '../../../kube/api/core/v1.gen.ts';
import { LAST_APPLIED } from '../../../kube/api/machinery/annotations.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { byCreation } from '../shared/order.ts';

export const HASH_LABEL = 'pod-template-hash';
export const REVISION = 'deployment.kubernetes.io/revision';
export const REVISION_HISTORY = 'deployment.kubernetes.io/revision-history';
export const DESIRED_REPLICAS = 'deployment.kubernetes.io/desired-replicas';
export const MAX_REPLICAS = 'deployment.kubernetes.io/max-replicas';
/** Requests a rollback to this revision, or to the previous one for "0" (spec.rollbackTo of extensions/v1beta1). */
export const ROLLBACK = 'deprecated.deployment.rollback.to';

/** Maximum length of the revision-history annotation. */
const MAX_HISTORY_LENGTH = 2000;

const own = new Set([LAST_APPLIED, REVISION, REVISION_HISTORY, DESIRED_REPLICAS, MAX_REPLICAS, ROLLBACK]);

export interface ReplicaSets {
  /** The ReplicaSet that has the Deployment's template. */
  readonly current: ReplicaSet | undefined;
  /** All others, oldest first. */
  readonly old: readonly ReplicaSet[];
}

/** If several ReplicaSets have the Deployment's template, the oldest is current. */
export function classifyReplicaSets(deployment: Deployment, sets: readonly ReplicaSet[]): ReplicaSets {
  const sorted = [...sets].sort(byCreation);
  const current = sorted.find((set) => sameTemplate(set.spec.template, deployment.spec.template));
  return { current, old: sorted.filter((set) => set !== current) };
}

/** Equal but for the hash label, which the controller adds itself. */
export function sameTemplate(a: PodTemplateSpec, b: PodTemplateSpec): boolean {
  return deepEqual(withoutHash(a), withoutHash(b));
}

function withoutHash(template: PodTemplateSpec): PodTemplateSpec {
  const { labels } = template.metadata;
  if (labels?.[HASH_LABEL] === undefined) return template;
  const { [HASH_LABEL]: _, ...others } = labels;
  return { ...template, metadata: { ...template.metadata, labels: others } };
}

/** Whether an annotation is excluded from copying between a Deployment and its ReplicaSets. */
export const isOwnAnnotation = (name: string): boolean => own.has(name);

const parseRevision = (text = ''): bigint => (/^\+?[0-9]{1,19}$/.test(text) ? BigInt(text) : 0n);

/** An int64; 0 if absent. */
export const revisionOf = (set: ReplicaSet): bigint => parseRevision(set.metadata.annotations?.[REVISION]);

export const revisionsNewestFirst = (sets: readonly ReplicaSet[]): bigint[] =>
  sets.map(revisionOf).sort((a, b) => Number(b - a));

export const nextRevision = (old: readonly ReplicaSet[]): bigint => (revisionsNewestFirst(old)[0] ?? 0n) + 1n;

/**
 * The current ReplicaSet's desired annotations: the Deployment's, plus the revision. A rollback raises the revision and
 * appends the previous one to the revision history.
 */
export function annotationsFor(
  deployment: Deployment,
  present: Readonly<Record<string, string>>,
  revision: bigint,
): Record<string, string> {
  const inherited = Object.entries(deployment.metadata.annotations ?? {}).filter(([name]) => !isOwnAnnotation(name));
  const annotations = { ...present, ...Object.fromEntries(inherited) };
  const previous = present[REVISION];
  if (previous === undefined) return { ...annotations, [REVISION]: String(revision) };
  if (parseRevision(previous) >= revision) return annotations;
  const history = [...(present[REVISION_HISTORY]?.split(',').filter(Boolean) ?? []), previous].join(',');
  return { ...annotations, [REVISION]: String(revision), [REVISION_HISTORY]: newestEntries(history) };
}

function newestEntries(history: string): string {
  if (history.length <= MAX_HISTORY_LENGTH) return history;
  const comma = history.indexOf(',', history.length - MAX_HISTORY_LENGTH - 1);
  return comma < 0 ? '' : history.slice(comma + 1);
}

/** Old ReplicaSets beyond the history limit, oldest revision first, that have no pods left and are settled. */
export function prunableReplicaSets(deployment: Deployment, old: readonly ReplicaSet[]): ReplicaSet[] {
  const limit = deployment.spec.revisionHistoryLimit;
  if (limit === undefined) return [];
  const alive = old.filter((set) => set.metadata.deletionTimestamp === undefined);
  const excess = alive.length - limit;
  if (excess <= 0) return [];
  return alive
    .sort((a, b) => Number(revisionOf(a) - revisionOf(b)) || byCreation(a, b))
    .slice(0, excess)
    .filter(
      (set) =>
        set.status.replicas === 0 &&
        set.spec.replicas === 0 &&
        (set.metadata.generation ?? 0) <= (set.status.observedGeneration ?? 0),
    );
}
