import type { Pod, Volume } from '../../../kube/api/core/v1.gen.ts';
import { allContainers } from '../../../kube/api/helpers/pod-containers.ts';
import type { ObjectReference } from './object-cache.ts';

/** The volumes in some container's volumeMounts or volumeDevices. Others are not set up. */
export function usedVolumes(pod: Pod): Volume[] {
  const names = new Set<string>();
  for (const container of allContainers(pod)) {
    for (const mount of container.volumeMounts ?? []) names.add(mount.name);
    for (const device of container.volumeDevices ?? []) names.add(device.name);
  }
  return (pod.spec.volumes ?? []).filter((volume) => names.has(volume.name));
}

/** The ConfigMaps and Secrets that those volumes reference. */
export function referencedObjects(pod: Pod, volumes: readonly Volume[]): ObjectReference[] {
  const namespace = pod.metadata.namespace ?? '';
  const found: ObjectReference[] = [];
  const add = (kind: ObjectReference['kind'], name: string | undefined) => {
    if (name) found.push({ kind, namespace, name });
  };
  for (const volume of volumes) {
    add('configmap', volume.configMap?.name);
    add('secret', volume.secret?.secretName);
    for (const source of volume.projected?.sources ?? []) {
      add('configmap', source.configMap?.name);
      add('secret', source.secret?.name);
    }
  }
  return found;
}

/** Whether the volume's contents follow API objects. */
export const needsRefresh = (volume: Volume): boolean =>
  !!(volume.configMap ?? volume.secret ?? volume.projected ?? volume.downwardAPI);

export const isClaim = (volume: Volume): boolean => !!(volume.persistentVolumeClaim ?? volume.ephemeral);

export const mayBeCsi = (volume: Volume): boolean => !!volume.csi || isClaim(volume);
