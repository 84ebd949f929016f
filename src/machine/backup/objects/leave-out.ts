// What is never restored.
import { SIZED_DRIVER } from '../../../kube/api/helpers/sized-volumes.ts';
import { fieldOf, textAt } from '../../../kube/schema/json/fields.ts';
import { type ApiObject, groupKindOf } from './objects.ts';

export const UNDO_SECRET_TYPE = 'skiff.dev/undo';

/** They describe one cluster's machines, allocations or moment. */
const CLUSTER_STATE: ReadonlySet<string> = new Set([
  'Node',
  'Event',
  'Event.events.k8s.io',
  'Lease.coordination.k8s.io',
  'LeaseCandidate.coordination.k8s.io',
  'CSINode.storage.k8s.io',
  'CSIStorageCapacity.storage.k8s.io',
  'VolumeAttachment.storage.k8s.io',
  'CertificateSigningRequest.certificates.k8s.io',
  'PodCertificateRequest.certificates.k8s.io',
  'IPAddress.networking.k8s.io',
  'ServiceCIDR.networking.k8s.io',
  'ResourceSlice.resource.k8s.io',
  'StorageVersion.internal.apiserver.k8s.io',
  'StorageVersionMigration.storagemigration.k8s.io',
  'VolumeSnapshotContent.snapshot.storage.k8s.io',
]);

/** Made again by whatever controls them. */
const MADE_BY_CONTROLLERS: ReadonlySet<string> = new Set([
  'Pod',
  'ReplicaSet.apps',
  'ControllerRevision.apps',
  'EndpointSlice.discovery.k8s.io',
  'ResourceClaim.resource.k8s.io',
  // Each would order its certificate again: https://cert-manager.io/docs/devops-tips/backup/
  'CertificateRequest.cert-manager.io',
  'Order.acme.cert-manager.io',
  'Challenge.acme.cert-manager.io',
]);

const SYSTEM_OBJECTS: ReadonlySet<string> = new Set([
  'Service default/kubernetes',
  'Endpoints default/kubernetes',
  'EndpointSlice default/kubernetes',
  'Service kube-system/kube-dns',
  'Endpoints kube-system/kube-dns',
  'ConfigMap kube-system/extension-apiserver-authentication',
  'ConfigMap kube-system/kube-apiserver-legacy-service-account-token-tracking',
  'ConfigMap kube-public/cluster-info',
  `CSIDriver /${SIZED_DRIVER}`,
  'PriorityClass /system-cluster-critical',
  'PriorityClass /system-node-critical',
]);

/** Whether the cluster or a controller makes the object, so that nobody misses it. */
export function isGenerated(object: ApiObject): boolean {
  const { namespace = '', name, labels = {}, annotations = {}, ownerReferences = [] } = object.metadata;
  const kind = groupKindOf(object);
  const controller = ownerReferences.find((one) => one.controller);
  if (CLUSTER_STATE.has(kind) || SYSTEM_OBJECTS.has(`${object.kind} ${namespace}/${name}`)) return true;
  if (controller && MADE_BY_CONTROLLERS.has(kind)) return true;
  if (kind === 'PersistentVolumeClaim') return controller?.kind === 'Pod';
  if (
    object.kind === 'EndpointSlice' &&
    `${namespace}/${labels['kubernetes.io/service-name']}` === 'kube-system/kube-dns'
  )
    return true;
  if (kind === 'ConfigMap' && name === 'kube-root-ca.crt') return true;
  if (kind === 'Secret' && ['bootstrap.kubernetes.io/token', UNDO_SECRET_TYPE].includes(String(object.type)))
    return true;
  if (kind === 'APIService.apiregistration.k8s.io') return !fieldOf(object, 'spec', 'service');
  const isSystem = namespace === '' || namespace === 'kube-system' || namespace === 'kube-public';
  return (
    // Skiff's own settings, keys and rights belong to the running cluster.
    (isSystem && kind !== 'Namespace' && /^(system:)?skiff[-:.]/.test(name)) ||
    labels['kubernetes.io/bootstrapping'] === 'rbac-defaults' ||
    annotations['apf.kubernetes.io/autoupdate-spec'] === 'true' ||
    annotations['kubernetes.io/config.mirror'] !== undefined
  );
}

/** Why an object of the user's is left out. */
export function whyLeftOut(object: ApiObject, isCopy: boolean): string | undefined {
  const { deletionTimestamp, ownerReferences = [] } = object.metadata;
  const kind = groupKindOf(object);
  // A claim that was deleted by mistake is backed up for as long as a pod holds it.
  if (deletionTimestamp && kind !== 'PersistentVolumeClaim' && kind !== 'Namespace') return 'it was being deleted';
  if (kind === 'Job.batch' && ownerReferences.some((owner) => owner.kind === 'CronJob'))
    return 'it is a past run of a CronJob';
  if (kind === 'Pod' && ['Succeeded', 'Failed'].includes(textAt(object, 'status', 'phase') ?? ''))
    return 'it has finished, and would run again';
  if (kind === 'VolumeSnapshot.snapshot.storage.k8s.io') return "a snapshot's data is not restored";
  if (isCopy && kind === 'Secret' && object.type === 'helm.sh/release.v1')
    return "Helm would change the original's objects through this record; installing the chart in the new namespace adopts the copies";
  return undefined;
}
