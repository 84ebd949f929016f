import type { KubeObject } from '../../../api/machinery/resource.ts';
import type { JsonObject } from '../../../schema/json/json.ts';
import { SUSPENDED_ANNOTATION } from '../api/names.ts';
import { objectAt, valueAt } from '../templates/json-path.ts';
import { replicasOf } from '../templates/workload.ts';

// Fields of a copy that a controller in the member sets. The hub sends their current values, because server-side apply
// would remove a field that it left out.

const QUEUE_LABEL = 'kueue.x-k8s.io/queue-name';
const PARTIAL_ADMISSION_ANNOTATION = 'kueue.x-k8s.io/job-min-parallelism';

/** Whether a queue suspends and resumes the object. A CronJob only passes the label on. */
export const isQueued = (object: KubeObject): boolean =>
  object.metadata.labels?.[QUEUE_LABEL] !== undefined &&
  object.kind !== 'CronJob' &&
  typeof valueAt(object, 'spec', 'suspend') === 'boolean';

const withSpec = (manifest: JsonObject, fields: JsonObject): JsonObject => ({
  ...manifest,
  spec: { ...objectAt(manifest, 'spec'), ...fields },
});

/** An autoscaler does not scale to or from zero, so that stays the hub's decision. */
export const withAutoscaledReplicas = (manifest: JsonObject, live: KubeObject): JsonObject =>
  replicasOf(manifest) && replicasOf(live) ? withSpec(manifest, { replicas: replicasOf(live) }) : manifest;

/** The annotation by which `withQueueFields` notices that the user has changed `suspend`. */
export const suspendRecord = (manifest: JsonObject): JsonObject =>
  valueAt(manifest, 'spec', 'suspend') === true && manifest.kind !== 'CronJob'
    ? { [SUSPENDED_ANNOTATION]: 'true' }
    : {};

/** Keeps what a queue has set on admission. A change of the template's `suspend` is sent once. */
export function withQueueFields(manifest: JsonObject, live: KubeObject): JsonObject {
  const { annotations = {} } = live.metadata;
  if (SUSPENDED_ANNOTATION in suspendRecord(manifest) !== SUSPENDED_ANNOTATION in annotations) return manifest;
  const { suspend, parallelism, replicatedJobs } = objectAt(live, 'spec') ?? {};
  if (suspend) return withSpec(manifest, { suspend });
  const template = objectAt(manifest, 'spec', 'template');
  const { nodeSelector, tolerations } = objectAt(live, 'spec', 'template', 'spec') ?? {};
  const wanted = objectAt(template, 'spec');
  const placement = {
    ...(wanted?.nodeSelector !== undefined && { nodeSelector }),
    ...(wanted?.tolerations !== undefined && { tolerations }),
  };
  return withSpec(manifest, {
    suspend,
    ...(template && { template: withSpec(template, placement) }),
    ...(PARTIAL_ADMISSION_ANNOTATION in annotations && { parallelism }),
    // A JobSet has its pod templates here, and they are immutable while it runs.
    ...(replicatedJobs !== undefined && { replicatedJobs }),
  });
}
