import { constants } from 'node:os';
import { type CriClient, ignoreNotFound } from '../cri/client.ts';
import type { Leak } from './leak-collector.ts';

const EXIT_SECONDS = 10;

/**
 * Tasks of containers that CRI reports as exited. If StartContainer is cancelled just after the shim has created the
 * task, as by the agent's death, containerd records a failed start and keeps the task. No CRI call ends it, and
 * RemoveContainer fails for as long as it exists.
 */
export async function orphanedTasks(
  cri: Pick<CriClient, 'listContainers' | 'listTasks' | 'signalContainer' | 'deleteTask'>,
): Promise<Leak[]> {
  // In this order: after an ordinary exit, the task is gone before the container counts as exited.
  const exited = await cri.listContainers({ state: { state: 'CONTAINER_EXITED' } });
  if (exited.length === 0) return [];
  const tasks = new Set(await cri.listTasks());
  return exited
    .filter(({ id }) => tasks.has(id))
    .map(({ id }) => ({
      name: `task of container ${id}`,
      async remove() {
        await cri.signalContainer(id, constants.signals.SIGKILL, EXIT_SECONDS).catch(ignoreNotFound);
        await cri.deleteTask(id).catch(ignoreNotFound);
      },
    }));
}
