import type {
  LimitRange,
  Namespace,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  ResourceQuota,
  Secret,
  ServiceAccount,
} from '../../../kube/api/core/v1.gen.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { IngressClass } from '../../../kube/api/networking/v1.gen.ts';
import type { RuntimeClass } from '../../../kube/api/node/v1.gen.ts';
import type { DeviceClass, ResourceClaim } from '../../../kube/api/resource/v1.gen.ts';
import type { PriorityClass } from '../../../kube/api/scheduling/v1.gen.ts';
import type { Workload } from '../../../kube/api/scheduling/v1alpha2.gen.ts';
import type { CSIDriver, StorageClass } from '../../../kube/api/storage/v1.gen.ts';
import { defaultFeatures, type Features } from '../../../kube/component-base/features.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { AdmissionReaders } from '../admission/readers.ts';
import type { ObjectReader } from '../cache/object-reader.ts';

export type ResourceRef = readonly [group: string, version: string, resource: string];

const alwaysRead: readonly ResourceRef[] = [
  ['', 'v1', 'namespaces'],
  ['', 'v1', 'serviceaccounts'],
  ['', 'v1', 'secrets'],
  ['', 'v1', 'pods'],
  ['', 'v1', 'nodes'],
  ['', 'v1', 'persistentvolumeclaims'],
  ['', 'v1', 'persistentvolumes'],
  ['', 'v1', 'limitranges'],
  ['', 'v1', 'resourcequotas'],
  ['scheduling.k8s.io', 'v1', 'priorityclasses'],
  ['node.k8s.io', 'v1', 'runtimeclasses'],
  ['resource.k8s.io', 'v1', 'deviceclasses'],
  ['resource.k8s.io', 'v1', 'resourceclaims'],
  ['storage.k8s.io', 'v1', 'storageclasses'],
  ['storage.k8s.io', 'v1', 'csidrivers'],
  ['networking.k8s.io', 'v1', 'ingressclasses'],
  ['admissionregistration.k8s.io', 'v1', 'mutatingwebhookconfigurations'],
  ['admissionregistration.k8s.io', 'v1', 'validatingwebhookconfigurations'],
  ['admissionregistration.k8s.io', 'v1', 'validatingadmissionpolicies'],
  ['admissionregistration.k8s.io', 'v1', 'validatingadmissionpolicybindings'],
];

const workloads = ['scheduling.k8s.io', 'v1alpha2', 'workloads'] as const;

const readIfServed: readonly ResourceRef[] = [
  ['admissionregistration.k8s.io', 'v1', 'mutatingadmissionpolicies'],
  ['admissionregistration.k8s.io', 'v1', 'mutatingadmissionpolicybindings'],
  workloads,
];

/** How long a plugin waits for the cache before it treats an object as missing. */
const CACHE_LAG_MS = 100;

/** The resources that must be cached before admission runs. */
export function cachedResources(features: Features = defaultFeatures): readonly ResourceRef[] {
  return [...alwaysRead, ...readIfServed.filter((resource) => features.serves(...resource))];
}

/** Typed lookups in the watch cache. They find nothing while `objects` returns undefined. */
export function createReaders(objects: () => ObjectReader | undefined, clock: Pick<Clock, 'sleep'>): AdmissionReaders {
  // The cache holds only objects that the resource's schema has decoded.
  const get = <T extends KubeObject>(group: string, resource: string, namespace: string, name: string) =>
    objects()?.get(group, 'v1', resource, namespace, name) as T | undefined;
  const list = <T extends KubeObject>(group: string, resource: string, namespace = '') =>
    (objects()?.list(group, 'v1', resource, namespace) ?? []) as readonly T[];

  const serviceAccount = (namespace: string, name: string) =>
    get<ServiceAccount>('', 'serviceaccounts', namespace, name);
  const workload = (namespace: string, name: string) =>
    objects()?.get(...workloads, namespace, name) as Workload | undefined;

  return {
    namespace: (name) => get<Namespace>('', 'namespaces', '', name),
    serviceAccount,
    secret: (namespace, name) => get<Secret>('', 'secrets', namespace, name),
    pod: (namespace, name) => get<Pod>('', 'pods', namespace, name),
    pods: (namespace) => list<Pod>('', 'pods', namespace),
    node: (name) => get<Node>('', 'nodes', '', name),
    persistentVolumeClaim: (namespace, name) =>
      get<PersistentVolumeClaim>('', 'persistentvolumeclaims', namespace, name),
    persistentVolume: (name) => get<PersistentVolume>('', 'persistentvolumes', '', name),
    csiDriver: (name) => get<CSIDriver>('storage.k8s.io', 'csidrivers', '', name),
    priorityClass: (name) => get<PriorityClass>('scheduling.k8s.io', 'priorityclasses', '', name),
    priorityClasses: () => list<PriorityClass>('scheduling.k8s.io', 'priorityclasses'),
    workload,
    runtimeClass: (name) => get<RuntimeClass>('node.k8s.io', 'runtimeclasses', '', name),
    storageClass: (name) => get<StorageClass>('storage.k8s.io', 'storageclasses', '', name),
    storageClasses: () => list<StorageClass>('storage.k8s.io', 'storageclasses'),
    ingressClasses: () => list<IngressClass>('networking.k8s.io', 'ingressclasses'),
    deviceClasses: () => list<DeviceClass>('resource.k8s.io', 'deviceclasses'),
    resourceClaims: (namespace) => list<ResourceClaim>('resource.k8s.io', 'resourceclaims', namespace),
    limitRanges: (namespace) => list<LimitRange>('', 'limitranges', namespace),
    resourceQuotas: (namespace) => list<ResourceQuota>('', 'resourcequotas', namespace),
    fresh: {
      // The cache is fed by the store's own events, an instant behind its writes.
      namespace: async (name) => {
        await clock.sleep(CACHE_LAG_MS);
        return get<Namespace>('', 'namespaces', '', name);
      },
      workload: async (namespace, name) => {
        await clock.sleep(CACHE_LAG_MS);
        return workload(namespace, name);
      },
      serviceAccount: async (namespace, name) => {
        const attempts = name === 'default' ? 10 : 1;
        for (let i = 0; i < attempts; i++) {
          await clock.sleep(CACHE_LAG_MS);
          const found = serviceAccount(namespace, name);
          if (found) return found;
        }
        return undefined;
      },
    },
  };
}
