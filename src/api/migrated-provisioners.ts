import { volumeAnnotations } from './persistent-volumes.ts';

/**
 * Drivers that Kubernetes once had built in, and the CSI drivers that do their work.
 * https://kubernetes.io/docs/concepts/storage/volumes/#csi-migration
 */
const drivers: ReadonlyMap<string, string> = new Map([
  ['kubernetes.io/aws-ebs', 'ebs.csi.aws.com'],
  ['kubernetes.io/azure-disk', 'disk.csi.azure.com'],
  ['kubernetes.io/azure-file', 'file.csi.azure.com'],
  ['kubernetes.io/cinder', 'cinder.csi.openstack.org'],
  ['kubernetes.io/gce-pd', 'pd.csi.storage.gke.io'],
  ['kubernetes.io/portworx-volume', 'pxd.portworx.com'],
  ['kubernetes.io/vsphere-volume', 'csi.vsphere.vmware.com'],
]);

/** Who provisions for a class, which may name one of the old drivers. */
export const provisionerFor = (name: string): string => drivers.get(name) ?? name;

type Annotations = Readonly<Record<string, string>>;

/**
 * The annotations of a claim or volume with the one that tells its CSI driver that it is meant, where `provisioner` is an
 * old driver; the same object where there is nothing to change.
 */
export function withMigratedTo(annotations: Annotations | undefined, provisioner: string | undefined) {
  const driver = provisioner && drivers.get(provisioner);
  if (!driver || annotations?.[volumeAnnotations.migratedTo] === driver) return annotations;
  return { ...annotations, [volumeAnnotations.migratedTo]: driver };
}
