import type { StoredMemory } from '../../control-plane/apiserver/exports.ts';
import { describeNamespace } from '../../kube/component-base/memory-report.ts';
import type { Timer } from '../../lib/async/clock.ts';
import type { Runtime } from './runtime.ts';

const INTERVAL_MS = 1000;
const LOG_INTERVAL_MS = 60_000;

/** Drops old Events every second while it is turned on. */
export class EventTrimmer {
  readonly #stored: Pick<StoredMemory, 'dropOldEvents'>;
  readonly #runtime: Omit<Runtime, 'manager'>;
  readonly #dropped: { add(labels: string, count: number): void };
  #keepBytes: number | undefined;
  #timer: Timer | undefined;
  #isRunning = false;
  #logAt = 0;

  constructor(stored: Pick<StoredMemory, 'dropOldEvents'>, runtime: Omit<Runtime, 'manager'>) {
    this.#stored = stored;
    this.#runtime = runtime;
    this.#dropped = runtime.registry.counter(
      'skiff_memory_dropped_events_total',
      '[ALPHA] Events that expired early for lack of memory.',
    );
  }

  /** Undefined turns it off. */
  keep(bytes: number | undefined): void {
    this.#keepBytes = bytes;
    this.#timer?.stop();
    if (bytes !== undefined && !this.#isRunning) void this.#run(bytes);
  }

  async #run(keepBytes: number): Promise<void> {
    const { clock, log } = this.#runtime;
    this.#isRunning = true;
    try {
      const dropped = [...(await this.#stored.dropOldEvents(keepBytes))].sort((a, b) => b[1] - a[1]);
      for (const [, count] of dropped) this.#dropped.add('', count);
      if (dropped[0] && clock.now() >= this.#logAt) {
        this.#logAt = clock.now() + LOG_INTERVAL_MS;
        log.warn(`memory pressure: dropping the oldest Events, mostly of ${describeNamespace(dropped[0][0])}`);
      }
    } catch (error) {
      log.debug({ err: error }, 'cannot drop old Events; retrying');
    }
    this.#isRunning = false;
    if (this.#keepBytes !== undefined) this.#timer = clock.after(INTERVAL_MS, () => this.keep(this.#keepBytes));
  }
}
