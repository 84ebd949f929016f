import { runController } from '../../../client/controller.ts';
import { ExponentialLimiter } from '../../../client/rate-limiter.ts';
import { WorkQueue } from '../../../client/work-queue.ts';
import type { AddonContext } from '../../../component-base/addon.ts';

export interface Loop {
  trigger(afterMs?: number): void;
  stop(): Promise<void>;
}

const MAX_PAUSE_MS = 1000;

/** A controller with one key. Each run covers all routes, so a burst of changes gets at most half of the process's time. */
export function startLoop({ clock, log }: AddonContext, name: string, reconcile: () => Promise<void>): Loop {
  const queue = new WorkQueue({ name, clock, rateLimiter: new ExponentialLimiter(50, 5000) });
  const controller = runController({
    name,
    queue,
    workers: 1,
    log,
    async reconcile() {
      const started = clock.now();
      await reconcile();
      queue.pause(name, Math.min(clock.now() - started, MAX_PAUSE_MS));
    },
  });
  return { trigger: (afterMs = 0) => queue.addAfter(name, afterMs), stop: () => controller.stop() };
}
