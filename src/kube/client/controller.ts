import { afterMicrotasks } from '../../lib/async/event-loop.ts';
import { GroupSize } from '../../lib/async/group-size.ts';
import { timeSlices } from '../../lib/async/time-slices.ts';
import type { Logger } from '../../lib/log.ts';
import { ApiError, isConflict } from '../api/machinery/errors.ts';
import { NoResponseError } from './no-response-error.ts';
import { GuardedWork, type WorkObject, type WorkRecord } from './work-guard.ts';
import type { WorkQueue } from './work-queue.ts';

/** Retry delay while the API server is unreachable. */
export const UNREACHABLE_RETRY_MS = 1000;

export interface ControllerOptions {
  readonly name: string;
  readonly queue: WorkQueue;
  /** Maximum number of concurrent reconciles. A key is never reconciled twice at once. */
  readonly workers: number;
  /**
   * Drives the object with this key towards its desired state. A rejection requeues the key with backoff; success resets
   * the backoff. The signal aborts when the controller stops.
   */
  readonly reconcile: (key: string, signal: AbortSignal) => Promise<void>;
  /**
   * Starts waiting reconciles together, which costs less CPU. For many workers that each make one small write.
   * @deprecated Only Skiff's own components need it.
   */
  readonly grouped?: boolean;
  readonly log: Logger;
  /**
   * Inside `skiff server`: the object that a key names, which is reported if its reconcile crashes the process.
   * @deprecated Only Skiff's own components need it.
   */
  readonly objectOf?: (key: string) => WorkObject | undefined;
  /**
   * Called instead of `reconcile` for a key that the crash guard has quarantined.
   * @internal
   */
  readonly onSkipped?: (key: string) => void;
}

export interface RunningController {
  /** Takes no more work, and resolves when the work in progress has finished. */
  stop(): Promise<void>;
}

/**
 * Runs workers that reconcile the keys of a queue. Start it after the informers that it reads have synced. Stopping it
 * shuts the queue down.
 *
 * @example
 * const controller = runController({ name: 'mine', queue, workers: 4, log, async reconcile(key) {
 *   const { namespace, name } = splitKey(key);
 *   const pod = informer.store.get(namespace, name); // undefined once deleted
 * } });
 */
export function runController(options: ControllerOptions): RunningController {
  const { name, queue, reconcile, log } = options;
  if (!Number.isInteger(options.workers) || options.workers < 1) {
    throw new RangeError(`controller ${name}: workers must be a positive integer`);
  }
  const abort = new AbortController();
  const group = options.grouped ? new GroupSize() : undefined;
  const guarded = GuardedWork.create((key) => queue.add(key));

  const work = async (): Promise<void> => {
    for (;;) {
      const key = await queue.get();
      if (key === undefined) return;
      await timeSlices.background.next(group);
      let record: WorkRecord | undefined;
      try {
        if (abort.signal.aborted) return;
        if (guarded) {
          const item = { worker: name, key, object: options.objectOf?.(key) };
          if (guarded.skips(item)) {
            options.onSkipped?.(key);
            continue;
          }
          record = guarded.guard.begin(item);
          afterMicrotasks(record.suspend);
        }
        await reconcile(key, abort.signal);
        queue.forget(key);
      } catch (error) {
        if (!abort.signal.aborted) {
          const about = { controller: name, key };
          // Conflicts are routine: the informer will deliver the newer version.
          if (isConflict(error)) log.debug({ ...about, error: error.message }, 'write conflict, retrying');
          // A rejected request needs no stack trace.
          else if (error instanceof ApiError && error.code < 500)
            log.warn({ ...about, reason: error.reason, error: error.message }, 'request rejected, retrying');
          else log.warn({ ...about, err: error }, 'reconcile failed, retrying');
          // An outage is not the key's fault, so its backoff does not grow.
          if (error instanceof NoResponseError) queue.addAfter(key, UNREACHABLE_RETRY_MS);
          else queue.addRateLimited(key);
        }
      } finally {
        record?.end();
        queue.done(key);
      }
    }
  };

  const workers = Array.from({ length: options.workers }, work);
  return {
    async stop() {
      abort.abort();
      queue.shutDown();
      await Promise.all(workers);
    },
  };
}
