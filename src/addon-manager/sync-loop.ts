import { runController } from '../client/controller.ts';
import { WorkQueue } from '../client/work-queue.ts';
import type { Running } from '../component-base/component.ts';
import type { AddonHost } from './runner.ts';

export interface AddonLoop extends Running {
  /** Resolves after the first reconcile, even a failed one. */
  readonly ready: Promise<void>;
}

/** A controller with a single key. `subscribe` registers its triggers and returns functions that remove them. */
export function startAddonLoop(
  { clock, log }: AddonHost,
  loop: {
    readonly name: string;
    subscribe(trigger: () => void): readonly (() => void)[];
    reconcile(): Promise<void>;
    afterStop(): Promise<void>;
  },
): AddonLoop {
  const { name } = loop;
  const queue = new WorkQueue({ name, clock });
  const { promise: ready, resolve } = Promise.withResolvers<void>();
  const removers = loop.subscribe(() => queue.add(name));
  const controller = runController({
    name,
    queue,
    workers: 1,
    log,
    reconcile: () => loop.reconcile().finally(resolve),
  });
  return {
    ready,
    async stop() {
      for (const remove of removers) remove();
      await controller.stop();
      await loop.afterStop();
    },
  };
}
