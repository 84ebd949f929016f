import { BaseClock, type Timer } from '../../src/lib/async/clock.ts';
import { startCluster, type TestCluster, type TestClusterOptions } from '../../src/testing/cluster/index.ts';

const TICK_MS = 5;
/** Each millisecond in which the event loop is idle skips this many more. */
const SKIPPED_PER_IDLE_MS = 10;
/** A longer stall of the machine does not count, so that it causes no timeout. */
const MAX_STEP_MS = 500;

/**
 * A clock that runs at the real speed while this process works, and about ten times as fast while it waits. That
 * includes waiting for another process, so it suits only tests that start none.
 */
export class BriskClock extends BaseClock {
  readonly #timers = new Set<{ readonly at: number; readonly run: () => void }>();
  readonly #ticker = setInterval(() => this.#tick(), TICK_MS).unref();
  #loop = performance.eventLoopUtilization();
  #now = Date.now();

  now(): number {
    return this.#now;
  }

  after(ms: number, run: () => void): Timer {
    const timer = { at: this.#now + ms, run };
    this.#timers.add(timer);
    return { stop: () => void this.#timers.delete(timer) };
  }

  stop(): void {
    clearInterval(this.#ticker);
  }

  #tick(): void {
    const { idle, active } = performance.eventLoopUtilization(this.#loop);
    this.#loop = performance.eventLoopUtilization();
    const skipped = SKIPPED_PER_IDLE_MS * Math.min(idle, TICK_MS);
    this.#now += Math.round(Math.min(active + idle + skipped, MAX_STEP_MS));
    const due = [...this.#timers].filter(({ at }) => at <= this.#now).sort((a, b) => a.at - b.at);
    for (const timer of due) if (this.#timers.delete(timer)) timer.run();
  }
}

/** `startCluster` on a `BriskClock`, for tests that would wait for retries and timeouts. */
export async function startBriskCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const clock = new BriskClock();
  const cluster = await startCluster({ ...options, clock });
  return { ...cluster, stop: () => cluster.stop().finally(() => clock.stop()) };
}
