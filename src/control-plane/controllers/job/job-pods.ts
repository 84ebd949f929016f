import type { Job, JobSpec } from '../../../kube/api/batch/v1.gen.ts';
import { type Container, type Pod, pods } from '../../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import { MAX_GENERATE_NAME_LENGTH } from '../../../kube/api/machinery/names.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { podFromTemplate } from '../shared/pod-control.ts';
import { leastAdvancedFirst } from '../shared/ranking.ts';

export const TRACKING_FINALIZER = 'batch.kubernetes.io/job-tracking';
/** Annotation and label. */
export const COMPLETION_INDEX = 'batch.kubernetes.io/job-completion-index';
const INDEX_FAILURES = 'batch.kubernetes.io/job-index-failure-count';
const INDEX_IGNORED_FAILURES = 'batch.kubernetes.io/job-index-ignored-failure-count';
const INDEX_VARIABLE = 'JOB_COMPLETION_INDEX';

export const isIndexed = (spec: JobSpec): boolean => spec.completionMode === 'Indexed';
export const isSuspended = (spec: JobSpec): boolean => spec.suspend === true;
export const isTracked = (pod: Pod): boolean => pod.metadata.finalizers?.includes(TRACKING_FINALIZER) ?? false;

/** Whether a replacement waits for the Failed phase instead of starting when deletion begins. */
export function replacesOnlyFailed(spec: JobSpec): boolean {
  return spec.podReplacementPolicy === 'Failed' || spec.podFailurePolicy !== undefined;
}

/** A terminating pod may never report a final phase, so it counts as failed. */
export function isPodFailed(pod: Pod, spec: JobSpec): boolean {
  const { phase } = pod.status;
  if (phase === 'Failed') return true;
  return !replacesOnlyFailed(spec) && pod.metadata.deletionTimestamp !== undefined && phase !== 'Succeeded';
}

/** Undefined if the annotation is absent or malformed. */
export function completionIndex(pod: Pod): number | undefined {
  const text = pod.metadata.annotations?.[COMPLETION_INDEX];
  return text !== undefined && /^\d+$/.test(text) ? Number(text) : undefined;
}

export interface IndexFailures {
  readonly counted: number;
  readonly ignored: number;
}

/** The failure counts of the pod's index at the pod's creation. */
export function indexFailures(pod: Pod): IndexFailures {
  const read = (name: string) => {
    const text = pod.metadata.annotations?.[name] ?? '';
    return /^\d+$/.test(text) ? Number(text) : 0;
  };
  return { counted: read(INDEX_FAILURES), ignored: read(INDEX_IGNORED_FAILURES) };
}

export interface IndexedPod {
  readonly index: number;
  /** For Jobs with backoffLimitPerIndex. */
  readonly failures?: IndexFailures;
}

export function newJobPod(job: Job, indexed?: IndexedPod): Draft<Pod> {
  const pod = podFromTemplate(job.spec.template, job);
  const given = job.spec.template.metadata.finalizers ?? [];
  const finalizers = given.includes(TRACKING_FINALIZER) ? given : [...given, TRACKING_FINALIZER];
  if (!indexed) return { ...pod, metadata: { ...pod.metadata, finalizers } };
  const { index, failures } = indexed;
  const { spec } = job.spec.template;
  const suffix = `-${index}-`;
  return {
    ...pod,
    metadata: {
      ...pod.metadata,
      finalizers,
      generateName: `${job.metadata.name.slice(0, MAX_GENERATE_NAME_LENGTH - suffix.length)}${suffix}`,
      labels: { ...pod.metadata?.labels, [COMPLETION_INDEX]: String(index) },
      annotations: {
        ...pod.metadata?.annotations,
        [COMPLETION_INDEX]: String(index),
        ...(failures && { [INDEX_FAILURES]: String(failures.counted) }),
        ...(failures && failures.ignored > 0 && { [INDEX_IGNORED_FAILURES]: String(failures.ignored) }),
      },
    },
    spec: {
      ...spec,
      hostname: `${job.metadata.name}-${index}`,
      containers: spec.containers.map(withIndexVariable),
      ...(spec.initContainers && { initContainers: spec.initContainers.map(withIndexVariable) }),
    },
  };
}

function withIndexVariable(container: Container): Container {
  if (container.env?.some((variable) => variable.name === INDEX_VARIABLE)) return container;
  const fieldPath = `metadata.labels['${COMPLETION_INDEX}']`;
  const variable = { name: INDEX_VARIABLE, valueFrom: { fieldRef: { fieldPath } } };
  return { ...container, env: [...(container.env ?? []), variable] };
}

/**
 * Active pods to delete: those with a duplicate or invalid index, then the least advanced until there are `atLeast`.
 */
export function surplusPods(spec: JobSpec, active: readonly Pod[], atLeast: number): Pod[] {
  const surplus: Pod[] = [];
  let left: readonly Pod[] = active;
  if (isIndexed(spec)) {
    const byIndex = new Map<number, Pod[]>();
    for (const pod of active) {
      const index = completionIndex(pod);
      if (index === undefined || index >= (spec.completions ?? 0)) surplus.push(pod);
      else getOrCreate(byIndex, index, (): Pod[] => []).push(pod);
    }
    left = [...byIndex.values()].flatMap((pods) => {
      if (pods.length === 1) return pods;
      const ordered = leastAdvancedFirst(pods);
      surplus.push(...ordered.slice(0, -1));
      return ordered.slice(-1);
    });
  }
  const more = Math.min(atLeast - surplus.length, left.length);
  return more > 0 ? [...surplus, ...leastAdvancedFirst(left).slice(0, more)] : surplus;
}

/** Ignores NotFound. */
export async function removeTrackingFinalizer(client: Client, pod: Pod): Promise<void> {
  const { namespace = '', name, uid } = pod.metadata;
  const body = { metadata: { uid, '$deleteFromPrimitiveList/finalizers': [TRACKING_FINALIZER] } };
  await client.resource(pods).patch(namespace, name, { type: 'strategic', body }).catch(unlessNotFound);
}
