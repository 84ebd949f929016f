import type { Job } from '../../../api/batch/v1.gen.ts';
import { stableStringify } from '../../../api/helpers/template-hash.ts';
import { isJsonContainer, isJsonObject } from '../../../schema/json/json.ts';
import { jsonParse } from '../../../utils/json-parse.ts';
import { ADDED_ANNOTATION, WORKLOAD_ANNOTATION } from '../api/names.ts';
import { type Placement, withPlacement } from './owned-workloads.ts';

export const wasResumed = ({ metadata }: Job): boolean => metadata.annotations?.[ADDED_ANNOTATION] !== undefined;

/** A Job that runs on its flavors' nodes. `withoutAdmission` undoes the changes to its template. */
export function resumed(job: Job, workload: string, placement: Placement): Job {
  const { metadata, spec } = withoutAdmission(job);
  const { template } = spec;
  return {
    ...job,
    metadata: { ...metadata, annotations: { ...metadata.annotations, [ADDED_ANNOTATION]: JSON.stringify(placement) } },
    spec: {
      ...spec,
      suspend: false,
      template: {
        metadata: {
          ...template.metadata,
          annotations: { ...template.metadata?.annotations, [WORKLOAD_ANNOTATION]: workload },
        },
        spec: withPlacement(template.spec, placement),
      },
    },
  };
}

export function withoutAdmission(job: Job): Job {
  const { [ADDED_ANNOTATION]: record, ...annotations } = job.metadata.annotations ?? {};
  if (record === undefined) return job;
  const added = parseAdded(record);
  const { metadata, spec } = job.spec.template;
  const { [WORKLOAD_ANNOTATION]: _, ...podAnnotations } = metadata?.annotations ?? {};
  const labels = Object.entries(spec.nodeSelector ?? {}).filter(([key, value]) => added.nodeSelector[key] !== value);
  const addedTolerations = new Set(added.tolerations.map(stableStringify));
  const tolerations = spec.tolerations?.filter((own) => !addedTolerations.has(stableStringify(own)));
  const template = {
    metadata: { ...metadata, annotations: podAnnotations },
    spec: {
      ...spec,
      nodeSelector: labels.length > 0 ? Object.fromEntries(labels) : undefined,
      tolerations: tolerations?.length ? tolerations : undefined,
    },
  };
  return { ...job, metadata: { ...job.metadata, annotations }, spec: { ...job.spec, template } };
}

/** A toleration has no nested values, and deep ones would overflow the stack. */
const isFlat = (value: unknown) => isJsonObject(value) && !Object.values(value).some(isJsonContainer);

/** Users can edit the annotation. What cannot be read counts as the Job's own. */
function parseAdded(text: string): {
  nodeSelector: Readonly<Record<string, unknown>>;
  tolerations: readonly unknown[];
} {
  let value: unknown;
  try {
    value = jsonParse(text);
  } catch {}
  const { nodeSelector, tolerations } = isJsonObject(value) ? value : {};
  return {
    nodeSelector: isJsonObject(nodeSelector) ? nodeSelector : {},
    tolerations: Array.isArray(tolerations) ? tolerations.filter(isFlat) : [],
  };
}
