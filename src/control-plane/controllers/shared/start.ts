import { isFederationTemplate, runnableKinds } from '../../../kube/api/contracts/federation-template.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { RunningController } from '../../../kube/client/controller.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { runResyncedController } from '../../../kube/client/resync.ts';
import { splitKey } from '../../../kube/client/store.ts';
import type { WorkObject } from '../../../kube/client/work-guard.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { ControllerContext, ControllerHandle } from './context.ts';
import { isUnfinished } from './unfinished.ts';

type Source = Pick<Informer<KubeObject>, 'hasSynced'> & Partial<Pick<Informer<KubeObject>, 'type' | 'store'>>;

export interface ReconcilerOptions {
  readonly name: string;
  readonly workers: number;
  /** Work starts when all of these have synced. A key refers to the object in the first informer that has it. */
  readonly waitFor: readonly Source[];
  /**
   * Also reconcile the keys that name a federation template in the first informer. By default they are skipped, because a
   * template runs in member clusters and not on the hub.
   */
  readonly includeTemplates?: boolean;
  /** Whether the key needs the periodic resync. Default: it names an unfinished object in one of `waitFor`. */
  readonly isUnfinished?: (key: string) => boolean;
  /** Registers event handlers that fill the queue, and returns functions that remove them. */
  readonly observe: (queue: WorkQueue) => readonly (() => void)[];
  /** The signal aborts when the controller stops. */
  readonly reconcile: (key: string, queue: WorkQueue, signal: AbortSignal) => Promise<void>;
}

/** Registers the handlers, waits for the informers to sync, and runs the workers until stopped. */
export function startReconciler(context: ControllerContext, options: ReconcilerOptions): ControllerHandle {
  const { name, workers, reconcile } = options;
  const queue = new WorkQueue({ name, clock: context.clock, metrics: context.queueMetrics });
  const { log } = context;
  const remove = options.observe(queue);
  const skips = options.includeTemplates ? undefined : templateFilter(options.waitFor[0]);
  let stopped = false;
  let controller: RunningController | undefined;
  Promise.all(options.waitFor.map((informer) => informer.hasSynced)).then(
    () => {
      if (!stopped)
        controller = runResyncedController({
          name,
          queue,
          workers,
          log,
          clock: context.clock,
          isUnfinished: (key) =>
            !skips?.(key) && (options.isUnfinished?.(key) ?? namesUnfinished(options.waitFor, key)),
          objectOf: (key) => findObject(options.waitFor, key),
          reconcile: (key, signal) => (skips?.(key) ? Promise.resolve() : reconcile(key, queue, signal)),
        });
    },
    () => {}, // the informers were stopped before they synced
  );
  return {
    async stop() {
      stopped = true;
      for (const off of remove) off();
      queue.shutDown();
      await controller?.stop();
    },
  };
}

/** Undefined for kinds that cannot be federation templates. */
function templateFilter(source: Source | undefined): ((key: string) => boolean) | undefined {
  if (!source?.type || !runnableKinds.has(`${source.type.group}/${source.type.kind}`)) return undefined;
  return (key) => {
    const { namespace, name } = splitKey(key);
    const object = source.store?.get(namespace, name);
    return object !== undefined && isFederationTemplate(object);
  };
}

function namesUnfinished(sources: readonly Source[], key: string): boolean {
  const { namespace, name } = splitKey(key);
  return sources.some(({ store }) => isUnfinished(store?.get(namespace, name)));
}

function findObject(sources: readonly Source[], key: string): WorkObject | undefined {
  const { namespace, name } = splitKey(key);
  const type = sources.find(({ store }) => store?.get(namespace, name))?.type;
  return type && { type, key };
}
