import type { EventRecorder } from '../../../../kube/client/recorder.ts';
import type { Clock } from '../../../../lib/async/clock.ts';
import type { Logger } from '../../../../lib/log.ts';
import { retryDelays } from '../../../container-runtime/util/backoff.ts';
import { rpcMessage } from '../../../container-runtime/util/rpc-error.ts';
import { nodeReference } from '../../util/node-reference.ts';
import { reportIfSlow } from '../../util/slow-call.ts';
import { type VolumeRecord, volumeKey } from './records.ts';

const INITIAL_RETRY_MS = 500;
const MAX_RETRY_MS = 30_000;
/** How long a driver may be absent, as during its update, before it counts as uninstalled. */
const DRIVER_WAIT_MS = 10 * 60_000;

export interface UnstagingOptions {
  readonly nodeName: string;
  readonly recorder: Pick<EventRecorder, 'event'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** One attempt. `awaitsDriver`: it must fail if the driver is not registered, even if nothing is mounted. */
export type Unstage = (record: VolumeRecord, awaitsDriver: boolean) => Promise<void>;

interface Task {
  readonly podUid: string | undefined;
  readonly abort: AbortController;
  readonly done: Promise<void>;
}

/** Unstages volumes in the background, so that their last pod can go. Failures are events of the Node. */
export class Unstaging {
  readonly #options: UnstagingOptions;
  readonly #unstage: Unstage;
  readonly #tasks = new Map<string, Task>();
  #stopped = false;

  constructor(options: UnstagingOptions, unstage: Unstage) {
    this.#options = options;
    this.#unstage = unstage;
  }

  /** Retries until it succeeds. `podUid` is the volume's last pod, if this agent has seen it. */
  start(record: VolumeRecord, podUid?: string): void {
    if (this.#stopped) return;
    const key = volumeKey(record);
    this.#tasks.get(key)?.abort.abort();
    const abort = new AbortController();
    const done = this.#retry(record, abort.signal).then(() => {
      if (this.#tasks.get(key)?.abort === abort) this.#tasks.delete(key);
    });
    this.#tasks.set(key, { podUid, abort, done });
  }

  /** Resolves when nothing that the pod has left is being unstaged. */
  async settled(podUid: string): Promise<void> {
    await Promise.all([...this.#tasks.values()].filter((task) => task.podUid === podUid).map(({ done }) => done));
  }

  stop(): void {
    this.#stopped = true;
    for (const { abort } of this.#tasks.values()) abort.abort();
  }

  async #retry(record: VolumeRecord, signal: AbortSignal): Promise<void> {
    const { clock, log, nodeName, recorder } = this.#options;
    const { driverName: driver, specVolID: volume } = record;
    const node = nodeReference(nodeName);
    const delays = retryDelays(clock, INITIAL_RETRY_MS, MAX_RETRY_MS);
    let reported: string | undefined;
    for (let waited = 0; !signal.aborted; ) {
      try {
        const attempt = this.#unstage(record, waited < DRIVER_WAIT_MS);
        return await reportIfSlow(this.#options, node, `CSI driver ${driver}`, attempt);
      } catch (error) {
        if (signal.aborted) return;
        const why = rpcMessage(error);
        recorder.event(node, 'Warning', 'FailedUnmount', `UnmountDevice failed for volume "${volume}" : ${why}`);
        if (why !== reported) log.warn({ driver, volume, why }, 'cannot unstage a volume, retrying');
        reported = why;
      }
      const delay = delays.next();
      await clock.sleep(delay, signal);
      waited += delay;
    }
  }
}
