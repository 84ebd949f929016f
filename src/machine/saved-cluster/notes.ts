// What the commands tell about a saved cluster. No I/O.
import type { PersistentVolume, Pod } from '../../kube/api/core/v1.gen.ts';
import { allContainers } from '../../kube/api/helpers/pod-containers.ts';
import { isPodActive } from '../../kube/api/helpers/pod-status.ts';

const MAX_LISTED = 10;

export const someOf = (names: readonly string[]): string =>
  names.slice(0, MAX_LISTED).join(', ') + (names.length > MAX_LISTED ? ` and ${names.length - MAX_LISTED} more` : '');

/** The paths outside `volumesDir` that pods can write to. */
export function sharedPaths(pods: readonly Pod[], volumes: readonly PersistentVolume[], volumesDir: string): string[] {
  const ofPods = pods.filter(isPodActive).flatMap((pod) => {
    const mounts = allContainers(pod).flatMap(({ volumeMounts = [] }) => volumeMounts);
    const written = pod.spec.volumes?.filter(({ name }) => mounts.some((one) => one.name === name && !one.readOnly));
    return written?.flatMap(({ hostPath }) => hostPath?.path ?? []) ?? [];
  });
  const ofVolumes = volumes.flatMap(({ spec }) => (spec.local ?? spec.hostPath)?.path ?? []);
  return [...new Set([...ofPods, ...ofVolumes])].filter((path) => !path.startsWith(`${volumesDir}/`));
}
