import type { Job } from '../../../kube/api/batch/v1.gen.ts';
import type { PodTemplateSpec } from '../../../kube/api/core/v1.gen.ts';
import { stableStringify } from '../../../kube/api/helpers/template-hash.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { isJsonContainer, isJsonObject } from '../../../kube/schema/json/json.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { ADDED_ANNOTATION, PARALLELISM_ANNOTATION, WORKLOAD_ANNOTATION } from '../api/names.ts';
import { type Placement, withMetadata, withPlacement } from './owned-workloads.ts';

export const wasResumed = ({ metadata }: KubeObject): boolean => metadata.annotations?.[ADDED_ANNOTATION] !== undefined;

/**
 * A Job that runs on its flavors' nodes, with a lower parallelism if it was admitted in part. `withoutAdmission` undoes
 * the changes.
 */
export function resumed(job: Job, workload: string, placement: Placement, parallelism?: number): Job {
  const { metadata, spec } = withoutAdmission(job);
  const annotations = {
    ...metadata.annotations,
    [ADDED_ANNOTATION]: JSON.stringify(placement),
    ...(parallelism !== undefined && { [PARALLELISM_ANNOTATION]: String(spec.parallelism) }),
  };
  const template = admittedTemplate(spec.template, workload, placement);
  return {
    ...job,
    metadata: { ...metadata, annotations },
    spec: { ...spec, suspend: false, parallelism: parallelism ?? spec.parallelism, template },
  };
}

export function withoutAdmission(job: Job): Job {
  const {
    [ADDED_ANNOTATION]: record,
    [PARALLELISM_ANNOTATION]: own = '',
    ...annotations
  } = job.metadata.annotations ?? {};
  if (record === undefined) return job;
  const parallelism = /^[0-9]{1,9}$/.test(own) ? Number(own) : job.spec.parallelism;
  const template = ownTemplate(job.spec.template, parseRecord(record));
  return { ...job, metadata: { ...job.metadata, annotations }, spec: { ...job.spec, parallelism, template } };
}

export const admittedTemplate = (
  { metadata, spec }: PodTemplateSpec,
  workload: string,
  placement: Placement,
): PodTemplateSpec => ({
  metadata: withMetadata(
    { ...metadata, annotations: { ...metadata?.annotations, [WORKLOAD_ANNOTATION]: workload } },
    placement,
  ),
  spec: withPlacement(spec, placement),
});

/** Undoes `admittedTemplate`, given the recorded placement. */
export function ownTemplate({ metadata, spec }: PodTemplateSpec, record: unknown): PodTemplateSpec {
  const added = isJsonObject(record) ? record : {};
  const { [WORKLOAD_ANNOTATION]: _, ...podAnnotations } = metadata?.annotations ?? {};
  const addedTolerations = new Set(
    (Array.isArray(added.tolerations) ? added.tolerations : []).filter(isFlat).map(stableStringify),
  );
  const tolerations = spec.tolerations?.filter((own) => !addedTolerations.has(stableStringify(own)));
  return {
    metadata: {
      ...metadata,
      ...(added.labels !== undefined && { labels: without(metadata?.labels, added.labels) }),
      annotations: without(podAnnotations, added.annotations) ?? {},
    },
    spec: {
      ...spec,
      nodeSelector: without(spec.nodeSelector, added.nodeSelector),
      tolerations: tolerations?.length ? tolerations : undefined,
    },
  };
}

/** A toleration has no nested values, and deep ones would overflow the stack. */
const isFlat = (value: unknown) => isJsonObject(value) && !Object.values(value).some(isJsonContainer);

/** Users can edit the annotation. What cannot be read counts as the Job's own. */
export function parseRecord(text: string): unknown {
  try {
    return jsonParse(text);
  } catch {
    return undefined;
  }
}

function without(
  map: Readonly<Record<string, string>> | undefined,
  added: unknown,
): Record<string, string> | undefined {
  const own = Object.entries(map ?? {}).filter(([key, value]) => !isJsonObject(added) || added[key] !== value);
  return own.length > 0 ? Object.fromEntries(own) : undefined;
}
