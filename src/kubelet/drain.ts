import type { Clock } from '../utils/clock.ts';
import type { Logger } from '../utils/log.ts';
import { isStopped, type RuntimePod } from './container/state.ts';
import type { CriClient } from './cri/client.ts';
import { RuntimeCache } from './runtime/cache.ts';

/** Stops and removes the runtime's pods: all, or those that `isOwn` selects. */
export async function drainRuntime(
  cri: CriClient,
  clock: Clock,
  graceSeconds: number,
  log: Logger,
  isOwn?: (pod: RuntimePod) => boolean,
): Promise<void> {
  const cache = new RuntimeCache({ cri, clock, log, isOwn, onChange: () => {} });
  await cache.relist();
  await Promise.all(
    cache.pods().map(async (runtime) => {
      if (!isStopped(runtime)) {
        const running = runtime.containers.filter((c) => c.state === 'running');
        await Promise.all(running.map((c) => cri.stopContainer(c.id, graceSeconds)));
      }
      for (const sandbox of runtime.sandboxes) {
        await cri.stopPodSandbox(sandbox.id);
        await cri.removePodSandbox(sandbox.id);
      }
    }),
  );
}
