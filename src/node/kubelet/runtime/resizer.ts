import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';
import { rpcMessage } from '../../container-runtime/util/rpc-error.ts';
import { cpuQuantity, memoryQuantity } from '../allocation/amounts.ts';
import type { ContainerUpdate, ResizePlan } from '../allocation/resize-plan.ts';
import { type PodCgroups, type PodLimits, podLimits } from '../cgroups/pod-cgroups.ts';
import type { VolumeManager } from '../volumes/types.ts';
import { type CpuPlacement, linuxResources, type NodeMemory } from './container-resources.ts';

export interface ResizerOptions {
  readonly cri: Pick<CriClient, 'updateContainerResources'>;
  readonly cgroups: Pick<PodCgroups, 'current' | 'set' | 'memoryUsage'>;
  readonly volumes: Pick<VolumeManager, 'resize'>;
  readonly memory: NodeMemory;
  readonly cpus?: CpuPlacement;
  /** Called after a container's resources were updated. */
  readonly onActuated: (uid: string, container: string, amounts: ContainerUpdate['current']) => void;
}

/**
 * Applies a resize plan: memory, then CPU. The pod's cgroup grows before its containers and shrinks after them, and
 * memory volumes stay within it. Rejects with Kubernetes' message; completed steps stay applied and recorded.
 */
export async function resizePod(options: ResizerOptions, pod: Pod, plan: ResizePlan): Promise<void> {
  const { cgroups } = options;
  const desired = podLimits(pod);
  const current = await cgroups.current(pod);
  await checkMemory(options, pod, plan, current, desired);
  // Keep the pod's current limit if not all of its containers have one.
  const memory = desired.memory ?? current.memory;
  const quota = desired.quota ?? current.quota;
  const more = (now: number | undefined, before: number | undefined) => (now ?? Infinity) > (before ?? Infinity);
  await resizeVolumes(options, plan, false);
  if (plan.memory.length > 0 || plan.pod) {
    if (more(memory, current.memory)) await cgroups.set(pod, { memory });
    await updateContainers(options, pod, plan.memory, 'memory');
    if (more(current.memory, memory)) await cgroups.set(pod, { memory });
  }
  await resizeVolumes(options, plan, true);
  if (plan.cpu.length > 0 || plan.pod) {
    if (more(quota, current.quota)) await cgroups.set(pod, { quota });
    if (desired.shares > current.shares) await cgroups.set(pod, { shares: desired.shares });
    await updateContainers(options, pod, plan.cpu, 'cpu');
    if (desired.shares < current.shares) await cgroups.set(pod, { shares: desired.shares });
    if (more(current.quota, quota)) await cgroups.set(pod, { quota });
  }
}

async function resizeVolumes({ volumes }: ResizerOptions, plan: ResizePlan, grows: boolean): Promise<void> {
  for (const volume of plan.volumes.filter((one) => one.grows === grows)) {
    await volumes.resize(volume).catch((error: unknown) => {
      const hint = grows ? '' : `its files may need more than ${volume.bytes} bytes; delete some, or raise the limit: `;
      throw new Error(`failed to resize volume ${volume.name}: ${hint}${messageOf(error)}`);
    });
  }
}

async function updateContainers(
  { cri, cpus, memory: node, onActuated }: ResizerOptions,
  pod: Pod,
  updates: readonly ContainerUpdate[],
  resource: 'memory' | 'cpu',
): Promise<void> {
  for (const { container, id, current, desired } of updates) {
    // Each call sets both resources. Memory is resized first, so its calls carry the current CPU.
    const cpu = resource === 'cpu' ? desired : current;
    const memory = desired;
    const amounts = {
      cpuRequest: cpu.cpuRequest,
      cpuLimit: cpu.cpuLimit,
      memoryRequest: memory.memoryRequest,
      memoryLimit: memory.memoryLimit,
    };
    const resources = {
      requests: { cpu: cpuQuantity(amounts.cpuRequest), memory: memoryQuantity(amounts.memoryRequest) },
      limits: {
        ...container.resources?.limits,
        cpu: cpuQuantity(amounts.cpuLimit),
        memory: memoryQuantity(amounts.memoryLimit),
      },
    };
    try {
      const linux = linuxResources(pod, { ...container, resources }, node);
      await cri.updateContainerResources(id, cpus?.confine(pod.metadata.uid, container.name, linux) ?? linux);
    } catch (error) {
      throw new Error(rpcMessage(error));
    }
    onActuated(pod.metadata.uid ?? '', container.name, amounts);
  }
}

/** A memory limit below current usage would kill the container, so such a resize waits. */
async function checkMemory(
  { cgroups }: ResizerOptions,
  pod: Pod,
  plan: ResizePlan,
  current: PodLimits,
  desired: PodLimits,
): Promise<void> {
  if (plan.memory.length === 0 && !plan.pod) return;
  const problems: string[] = [];
  if (desired.memory !== undefined && desired.memory < (current.memory ?? Infinity)) {
    const used = await cgroups.memoryUsage(pod);
    if (used === undefined) problems.push('missing pod memory usage');
    else if (used >= desired.memory) {
      problems.push(`attempting to set pod memory limit (${desired.memory}) below current usage (${used})`);
    }
  }
  for (const { container, id, current: had, desired: wanted } of plan.memory) {
    if (wanted.memoryLimit === 0 || (had.memoryLimit !== 0 && wanted.memoryLimit >= had.memoryLimit)) continue;
    const used = await cgroups.memoryUsage(pod, id);
    const name = JSON.stringify(container.name);
    if (used === undefined) problems.push(`missing container ${name} memory usage`);
    else if (used >= wanted.memoryLimit) {
      problems.push(
        `attempting to set container ${name} memory limit (${wanted.memoryLimit}) below current usage (${used})`,
      );
    }
  }
  if (problems.length === 0) return;
  const all = problems.length === 1 ? problems[0] : `[${problems.join(', ')}]`;
  throw new Error(`cannot decrease memory limits: ${all}`);
}
