import type { Pod } from '../../api/core/v1.gen.ts';
import { allContainers } from '../../api/pod-containers.ts';
import { timeToMs } from '../../schema/time.ts';
import type { ServerBackend } from '../backend/types.ts';
import type { GroupUsage } from '../cgroups/usage.ts';

export interface ContainerUsage {
  readonly name: string;
  /** The runtime's id. */
  readonly id: string;
  /** Milliseconds since the epoch. */
  readonly startedAt: number | undefined;
  readonly usage: GroupUsage;
}

export interface PodUsage {
  readonly pod: Pod;
  readonly containers: readonly ContainerUsage[];
  /** Of the pod as a whole, which is a little more than its containers. */
  readonly usage: GroupUsage;
}

/** What the pods use that run, from their control groups. */
export async function usageOfPods(backend: Pick<ServerBackend, 'pods' | 'container' | 'usage'>): Promise<PodUsage[]> {
  const all = await Promise.all(
    backend.pods().map(async (pod): Promise<PodUsage[]> => {
      const measured = await Promise.all(
        allContainers(pod).map(async ({ name }) => {
          const found = backend.container(pod, name);
          if (found?.state !== 'CONTAINER_RUNNING') return [];
          const usage = await backend.usage(pod, found.id);
          return usage ? [{ name, id: found.id, startedAt: startOf(pod, name), usage }] : [];
        }),
      );
      const running = measured.flat();
      const usage = running.length > 0 ? await backend.usage(pod) : undefined;
      return usage ? [{ pod, containers: running, usage }] : [];
    }),
  );
  return all.flat();
}

function startOf({ status }: Pod, name: string): number | undefined {
  const { initContainerStatuses = [], containerStatuses = [], ephemeralContainerStatuses = [] } = status ?? {};
  const all = [...initContainerStatuses, ...containerStatuses, ...ephemeralContainerStatuses];
  const started = all.find((one) => one.name === name)?.state.running?.startedAt;
  return started ? timeToMs(started) : undefined;
}
