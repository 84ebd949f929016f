import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { containerWithExtra, withExtraResources } from '../../../kube/api/helpers/extra-resources.ts';
import { isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import { podTotals, quantityOf } from '../../../kube/api/helpers/pod-resources.ts';
import { quantityUnits } from '../../../kube/schema/scalars/quantity.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import { amount, type MetThreshold } from './thresholds.ts';

/** `disk` includes logs, writable layers and local volumes. */
export interface PodUsage {
  readonly memory: number;
  readonly disk: number;
  readonly inodes: number;
  readonly processes: number;
  readonly containers: readonly ContainerUsage[];
}

export interface ContainerUsage {
  readonly name: string;
  readonly memory: number;
  /** Writable layer and logs. */
  readonly disk: number;
}

const request = (pod: Pod, resource: string): number => {
  const text = quantityOf(podTotals(withExtraResources(pod).spec, 'requests'), resource);
  return quantityUnits(text);
};

/** Eviction order: pods that exceed their requests first, then by priority, then by the excess. */
export function rank(pods: readonly Pod[], usage: ReadonlyMap<string, PodUsage>, shortage: MetThreshold): Pod[] {
  const key = (pod: Pod): readonly number[] => {
    const used = usage.get(pod.metadata.uid ?? '');
    // Pods without stats, which are new or broken, are evicted first.
    if (!used) return [0, 0, 0];
    const priority = pod.spec.priority ?? 0;
    if (shortage.resource === 'inodes') return [1, priority, -used.inodes];
    if (shortage.resource === 'pids') return [1, priority, -used.processes];
    const [amountUsed, asked] =
      shortage.resource === 'memory'
        ? [used.memory, request(pod, 'memory')]
        : [used.disk, request(pod, 'ephemeral-storage')];
    return [amountUsed > asked ? 1 : 2, priority, asked - amountUsed];
  };
  return pods
    .map((pod) => ({ pod, key: key(pod) }))
    .sort((a, b) => {
      const at = a.key.findIndex((value, i) => value !== b.key[i]);
      return at < 0 ? 0 : (a.key[at] ?? 0) - (b.key[at] ?? 0);
    })
    .map(({ pod }) => pod);
}

/** Bytes or inodes that are too few to matter for a shortage of disk. Every pod has a few files. */
export const negligibleDisk = ({ resource, least }: MetThreshold): number =>
  Math.max(least / 100, resource === 'inodes' ? 100 : 2 ** 20);

/** Whether evicting the pod would free a noticeable part of the disk. */
export const freesDisk = (usage: PodUsage | undefined, shortage: MetThreshold): boolean =>
  ((shortage.resource === 'inodes' ? usage?.inodes : usage?.disk) ?? 0) >= negligibleDisk(shortage);

/** The kubelet's eviction message, including its trailing space. */
export function evictionMessage(pod: Pod, usage: PodUsage | undefined, shortage: MetThreshold): string {
  const { resource, least, available } = shortage;
  let message = `The node was low on resource: ${resource}. Threshold quantity: ${amount(least)}, available: ${amount(available)}. `;
  if (resource !== 'memory' && resource !== 'ephemeral-storage') return message;
  const whole = resource === 'memory' ? pod.spec.resources?.requests?.memory : undefined;
  if (whole !== undefined && usage) {
    message += `Pod ${pod.metadata.name} was using ${amount(usage.memory)}, request is ${whole}, has larger consumption of memory. `;
  }
  for (const { name, memory, disk } of usage?.containers ?? []) {
    const container = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])].find((c) => c.name === name);
    if (!container) continue;
    const asked = quantityOf(container.resources?.requests ?? {}, resource) ?? '0';
    const used = resource === 'memory' ? memory : disk;
    if (used <= quantityUnits(asked)) continue;
    message += `Container ${name} was using ${amount(used)}, request is ${asked}, has larger consumption of ${resource}. `;
  }
  return message;
}

/** The values of `eviction_signal` for a pod's own limits. */
export const storageLimitSignals = ['emptydirfs.limit', 'ephemeralpodfs.limit', 'ephemeralcontainerfs.limit'] as const;

/** The signal and the kubelet's message if a pod exceeds one of its storage limits. `emptyDirs` are bytes by volume. */
export function exceededStorageLimit(
  pod: Pod,
  usage: PodUsage,
  emptyDirs: ReadonlyMap<string, number>,
  minor = baselineMinor,
): { readonly signal: (typeof storageLimitSignals)[number]; readonly message: string } | undefined {
  for (const { name, emptyDir } of pod.spec.volumes ?? []) {
    const limit = emptyDir?.sizeLimit;
    if (limit === undefined || quantityUnits(limit) <= 0) continue;
    if ((emptyDirs.get(name) ?? 0) > quantityUnits(limit)) {
      const message = `Usage of EmptyDir volume ${JSON.stringify(name)} exceeds the limit ${JSON.stringify(limit)}. `;
      return { signal: 'emptydirfs.limit', message };
    }
  }
  const whole = quantityOf(podTotals(withExtraResources(pod, 'limits').spec, 'limits'), 'ephemeral-storage');
  if (whole !== undefined && usage.disk > quantityUnits(whole)) {
    const message = `Pod ephemeral local storage usage exceeds the total limit of containers ${whole}. `;
    return { signal: 'ephemeralpodfs.limit', message };
  }
  const sidecars = minor >= 37 ? (pod.spec.initContainers ?? []).filter(isSidecar) : [];
  for (const { name, resources } of [...pod.spec.containers, ...sidecars].map((one) => containerWithExtra(pod, one))) {
    const limit = resources?.limits?.['ephemeral-storage'];
    const used = usage.containers.find((c) => c.name === name)?.disk ?? 0;
    if (limit === undefined || quantityUnits(limit) === 0 || used <= quantityUnits(limit)) continue;
    const message = `Container ${name} exceeded its local ephemeral storage limit ${JSON.stringify(limit)}. `;
    return { signal: 'ephemeralcontainerfs.limit', message };
  }
  return undefined;
}

/** Whether the pod's disk usage must be measured. */
export const hasStorageLimits = (pod: Pod): boolean =>
  (pod.spec.volumes ?? []).some((v) => v.emptyDir?.sizeLimit !== undefined && !v.emptyDir.medium) ||
  quantityOf(podTotals(pod.spec, 'limits'), 'ephemeral-storage') !== undefined;
