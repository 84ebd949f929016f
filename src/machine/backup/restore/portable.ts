// An object without what one cluster has given it.

import { volumeAnnotations } from '../../../kube/api/helpers/persistent-volumes.ts';
import { LAST_APPLIED } from '../../../kube/api/machinery/annotations.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import {
  type ApiObject,
  asApiObject,
  copyOf,
  drop,
  groupKindOf,
  nestedObjects,
  objectsAt,
  put,
} from '../objects/objects.ts';

const GENERATED_ANNOTATIONS = [
  ...Object.values(volumeAnnotations),
  'volume.kubernetes.io/storage-resizer',
  'deployment.kubernetes.io/revision',
  'deprecated.daemonset.template.generation',
  'kubernetes.io/service-account.uid',
  'endpoints.kubernetes.io/last-change-trigger-time',
];
const JOB_UID_LABELS = ['controller-uid', 'batch.kubernetes.io/controller-uid'];

export const isFinishedJob = (object: ApiObject): boolean =>
  groupKindOf(object) === 'Job.batch' &&
  objectsAt(object, 'status', 'conditions').some(
    ({ type, status }) => status === 'True' && (type === 'Complete' || type === 'Failed'),
  );

/**
 * A copy that can be created anywhere. It has no owners, which are linked by their new UIDs, and no finalizers: their
 * controllers add them again, and without its controller one would block a deletion for good.
 */
export function portable(source: KubeObject): ApiObject {
  const { name, namespace, labels, annotations } = source.metadata;
  const bare = { ...source, metadata: { name, namespace, labels, annotations }, status: undefined };
  const object = copyOf(bare);
  drop(object, ['metadata', 'annotations'], ...GENERATED_ANNOTATIONS);
  const kind = groupKindOf(object);
  if (kind === 'Namespace') {
    delete object.spec;
    drop(object, ['metadata', 'labels'], 'kubernetes.io/metadata.name');
  } else if (kind === 'Pod') unbindPod(object);
  else if (kind === 'PersistentVolumeClaim') drop(object, ['spec'], 'volumeName');
  else if (kind === 'Secret' && object.type === 'kubernetes.io/service-account-token') {
    // The token controller issues a token for the new service account.
    delete object.data;
    drop(
      object,
      ['metadata', 'labels'],
      'kubernetes.io/legacy-token-last-used',
      'kubernetes.io/legacy-token-invalid-since',
    );
  } else if (kind === 'ClusterRole.rbac.authorization.k8s.io' && object.aggregationRule) delete object.rules;
  else if (kind === 'Job.batch' && fieldOf(object, 'spec', 'manualSelector') !== true) {
    drop(object, ['spec'], 'selector');
    drop(object, ['metadata', 'labels'], ...JOB_UID_LABELS);
    drop(object, ['spec', 'template', 'metadata', 'labels'], ...JOB_UID_LABELS);
  }
  return object;
}

function unbindPod(pod: ApiObject): void {
  // Admission adds these again, and refuses some of them as input.
  drop(pod, ['spec'], 'priority', 'preemptionPolicy', 'overhead', 'ephemeralContainers');
  const isOwn = (one: unknown) => !textAt(one, 'name')?.startsWith('kube-api-access-');
  put(pod, ['spec'], 'volumes', objectsAt(pod, 'spec', 'volumes').filter(isOwn));
  for (const container of [...objectsAt(pod, 'spec', 'containers'), ...objectsAt(pod, 'spec', 'initContainers')])
    container.volumeMounts = objectsAt(container, 'volumeMounts').filter(isOwn);
}

export function dropClusterIPs(service: ApiObject): void {
  drop(service, ['spec'], 'clusterIPs', 'ipFamilies');
  if (textAt(service, 'spec', 'clusterIP') !== 'None') drop(service, ['spec'], 'clusterIP');
}

export function dropNodePorts(service: ApiObject): void {
  drop(service, ['spec'], 'healthCheckNodePort');
  for (const port of objectsAt(service, 'spec', 'ports')) delete port.nodePort;
}

/** What a Service gives up if the API server's refusal matches. */
export const SERVICE_FALLBACKS: ReadonlyMap<RegExp, (service: ApiObject) => void> = new Map([
  [/spec\.(clusterIP|ipFamilies)/, dropClusterIPs],
  [/[nN]odePort/, dropNodePorts],
]);

function contentOf(source: ApiObject): ApiObject {
  const object = portable(source);
  const kind = groupKindOf(object);
  if (kind === 'Service') {
    dropClusterIPs(object);
    dropNodePorts(object);
  } else if (kind === 'Pod') drop(object, ['spec'], 'nodeName');
  else if (kind === 'Job.batch') drop(object, ['spec'], 'suspend');
  // An injector writes these.
  for (const one of nestedObjects([object.webhooks, object.metadata.namespace ? [] : object.spec])) delete one.caBundle;
  return asApiObject({ ...object, metadata: { name: object.metadata.name } });
}

/** Whether the live object has the wanted content. It may have more labels and annotations, which controllers add. */
export function hasContentOf(live: ApiObject, wanted: ApiObject): boolean {
  const { metadata } = portable(wanted);
  const hasAll = (field: 'labels' | 'annotations') =>
    Object.entries(metadata[field] ?? {}).every(
      ([key, value]) => key === LAST_APPLIED || live.metadata[field]?.[key] === value,
    );
  return hasAll('labels') && hasAll('annotations') && deepEqual(contentOf(live), contentOf(wanted));
}

/** The update that gives a live object the wanted content. It keeps its identity and what was allocated for it. */
export function replacementOf(live: ApiObject, wanted: ApiObject): ApiObject {
  const { managedFields: _, ...metadata } = live.metadata;
  const labels = { ...metadata.labels, ...wanted.metadata.labels };
  const annotations = { ...metadata.annotations, ...wanted.metadata.annotations };
  const object = copyOf(
    asApiObject({ ...wanted, metadata: { ...metadata, labels, annotations }, status: live.status }),
  );
  if (groupKindOf(object) === 'Service') {
    // The API server carries them over.
    dropClusterIPs(object);
    dropNodePorts(object);
  }
  return object;
}
