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
import { errors } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import type { IngressClass } from '../../../kube/api/networking/v1.gen.ts';
import type { RuntimeClass } from '../../../kube/api/node/v1.gen.ts';
import type { DeviceClass, ResourceClaim } from '../../../kube/api/resource/v1.gen.ts';
import type { PriorityClass } from '../../../kube/api/scheduling/v1.gen.ts';
import type { Workload } from '../../../kube/api/scheduling/v1alpha2.gen.ts';
import type { CSIDriver, StorageClass } from '../../../kube/api/storage/v1.gen.ts';
import type { AdmissionRequest } from '../interfaces/admission.ts';

/** Synchronous watch cache reads for plugins. Undefined if the object does not exist. */
export interface AdmissionReaders {
  namespace(name: string): Namespace | undefined;
  serviceAccount(namespace: string, name: string): ServiceAccount | undefined;
  secret(namespace: string, name: string): Secret | undefined;
  pod(namespace: string, name: string): Pod | undefined;
  pods(namespace: string): Iterable<Pod>;
  node(name: string): Node | undefined;
  persistentVolumeClaim(namespace: string, name: string): PersistentVolumeClaim | undefined;
  persistentVolume(name: string): PersistentVolume | undefined;
  csiDriver(name: string): CSIDriver | undefined;
  priorityClass(name: string): PriorityClass | undefined;
  priorityClasses(): Iterable<PriorityClass>;
  workload(namespace: string, name: string): Workload | undefined;
  runtimeClass(name: string): RuntimeClass | undefined;
  storageClass(name: string): StorageClass | undefined;
  storageClasses(): Iterable<StorageClass>;
  ingressClasses(): Iterable<IngressClass>;
  deviceClasses(): Iterable<DeviceClass>;
  resourceClaims(namespace: string): Iterable<ResourceClaim>;
  limitRanges(namespace: string): Iterable<LimitRange>;
  resourceQuotas(namespace: string): Iterable<ResourceQuota>;
  /** Used after a cache miss, since a new object may not be cached yet. */
  readonly fresh?: {
    namespace(name: string): Promise<Namespace | undefined>;
    workload(namespace: string, name: string): Promise<Workload | undefined>;
    /** Waits about a second for the controller to create the account. */
    serviceAccount(namespace: string, name: string): Promise<ServiceAccount | undefined>;
  };
}

/** The 403 with which a plugin rejects a request. */
export function admissionForbidden(request: AdmissionRequest, why: string) {
  const { target, object } = request;
  const { group, data } = target.resource;
  const metadata = object?.metadata;
  const name = target.name || metadata?.name || metadata?.generateName || 'Unknown';
  return errors.forbidden({ group, resource: data.resource }, name, why);
}

export const resourceOf = ({ target }: AdmissionRequest): string => target.resource.data.resource;

/**
 * The request's new object as T. Safe because the plugin's `handles` selects only T's resource, whose schema decoded
 * the object.
 */
export const objectOf = <T extends KubeObject>(request: AdmissionRequest): T => request.object as T;
export const oldObjectOf = <T extends KubeObject>(request: AdmissionRequest): T => request.oldObject as T;
/** The same for the mutating phase. */
export const mutableOf = <T extends KubeObject>(request: AdmissionRequest): Mutable<T> => request.object as Mutable<T>;

/** The values that Go's strconv.ParseBool reads as true. */
export const isTrue = (text: string | undefined): boolean =>
  text !== undefined && ['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text);
