import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { containerWithExtra } from '../../../kube/api/helpers/extra-resources.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { podQosClass } from '../../../kube/api/helpers/pod-qos.ts';
import { quantityUnits } from '../../../kube/schema/scalars/quantity.ts';
import type { LinuxContainerResources } from '../../container-runtime/cri/types.ts';
import { type HugePagePool, hugePageLimits } from '../cgroups/huge-pages.ts';
import { containerResources } from '../cgroups/resources.ts';
import { isCritical } from '../container/pod.ts';

/** The node's memory and swap, from which containers' OOM scores and swap limits are computed. */
export interface NodeMemory {
  /** Bytes of RAM. */
  readonly capacity: number;
  /** Bytes of swap under `LimitedSwap`; undefined under `NoSwap`, where the pod's cgroup forbids it. */
  readonly swap: number | undefined;
  readonly hugePages: readonly HugePagePool[];
  /** An OOM kill ends all processes of a container. Needs cgroup v2. */
  readonly oomGroup?: boolean;
}

/** Applies the CPU manager's assignments to a container's cgroup settings. */
export interface CpuPlacement {
  confine(podUid: string, container: string, resources: LinuxContainerResources): LinuxContainerResources;
}

/** A container's cgroup settings, for its creation and for a resize. */
export function linuxResources(pod: Pod, specified: AnyContainer, node: NodeMemory): LinuxContainerResources {
  const container = containerWithExtra(pod, specified);
  const base = containerResources(pod, container, node.capacity);
  const hugePages = hugePageLimits(node.hugePages, { ...pod.spec.resources?.limits, ...container.resources?.limits });
  const hugepageLimits = Object.entries(hugePages).map(([pageSize, limit]) => ({ pageSize, limit }));
  const swap = node.swap === undefined ? undefined : swapLimit(pod, container, node.capacity, node.swap);
  const unified = {
    ...(node.oomGroup && { 'memory.oom.group': '1' }),
    ...(swap !== undefined && { 'memory.swap.max': String(swap) }),
  };
  return {
    ...base,
    ...(hugepageLimits.length > 0 && { hugepageLimits }),
    ...(Object.keys(unified).length > 0 && { unified }),
  };
}

/**
 * A Burstable container may swap in proportion to its memory request.
 * https://kubernetes.io/docs/concepts/cluster-administration/swap-memory-management/
 */
function swapLimit(pod: Pod, { resources }: AnyContainer, memory: number, swap: number): number {
  const request = quantityUnits(resources?.requests?.memory);
  const isFixed = request === quantityUnits(resources?.limits?.memory);
  if (isFixed || isCritical(pod) || podQosClass(pod) !== 'Burstable') return 0;
  return Math.floor(Math.min(request / memory, 1) * swap);
}
