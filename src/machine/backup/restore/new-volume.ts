// The PersistentVolume of a restored claim.
import { dirname } from 'node:path';
import type { PersistentVolume } from '../../../kube/api/core/v1.gen.ts';
import { isLocalPathVolume, PROVISIONER } from '../../../kube/api/helpers/local-path-orders.ts';
import { HOLD_ANNOTATION, HOLD_FOR_RESTORE, nodeTerm, volumeNodeOf } from '../../../kube/api/helpers/local-volumes.ts';
import { storageOf, volumeAnnotations } from '../../../kube/api/helpers/persistent-volumes.ts';
import { SIZED_DRIVER } from '../../../kube/api/helpers/sized-volumes.ts';
import { storageClassOf } from '../../../kube/api/helpers/storage-class.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { compareQuantities } from '../../../kube/schema/scalars/quantity.ts';
import { type FillStep, RESTORED_FROM } from './plan-claims.ts';

const FINALIZER = 'external-provisioner.volume.kubernetes.io/finalizer';
/** Only a record: the kubelet looks for a volume in its own data directory. */
const USUAL_DIRECTORY = '/var/lib/skiff/volumes';

/** Held, and reserved for the claim. `name` is "pvc-UUID"; `others` tell where the node keeps its volumes. */
export function newVolume(step: FillStep, name: string, others: readonly PersistentVolume[]): Draft<PersistentVolume> {
  const { to, live, source, sourceVolume, layout, node, mark } = step;
  const claim = live ?? source;
  const [requested, had] = [storageOf(claim.spec.resources.requests), storageOf(sourceVolume?.spec.capacity)];
  const neighbour = others.find((one) => isLocalPathVolume(one) && volumeNodeOf(one) === node.metadata.name)?.spec
    .local;
  const isImage = layout === 'image';
  const volumeHandle = name.replace(/^pvc-/, 'sized-');
  return {
    metadata: {
      name,
      annotations: {
        [volumeAnnotations.provisionedBy]: isImage ? SIZED_DRIVER : PROVISIONER,
        [HOLD_ANNOTATION]: HOLD_FOR_RESTORE,
        [RESTORED_FROM]: mark,
      },
      finalizers: [FINALIZER],
    },
    spec: {
      capacity: { storage: compareQuantities(had, requested) > 0 ? had : requested },
      accessModes: claim.spec.accessModes,
      volumeMode: claim.spec.volumeMode,
      persistentVolumeReclaimPolicy:
        sourceVolume?.spec.persistentVolumeReclaimPolicy === 'Delete' ? 'Delete' : 'Retain',
      storageClassName: storageClassOf(claim) ?? '',
      volumeAttributesClassName: claim.spec.volumeAttributesClassName,
      claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', ...to, uid: live?.metadata.uid },
      nodeAffinity: { required: { nodeSelectorTerms: [nodeTerm(node)] } },
      ...(isImage
        ? {
            csi: { driver: SIZED_DRIVER, volumeHandle, fsType: sourceVolume?.spec.csi?.fsType },
            mountOptions: sourceVolume?.spec.mountOptions,
          }
        : { local: { path: `${neighbour ? dirname(neighbour.path) : USUAL_DIRECTORY}/${name}` } }),
    },
  };
}
