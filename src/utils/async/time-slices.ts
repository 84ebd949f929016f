import { afterMicrotasks, setImmediate } from './event-loop.ts';
import { type Steps, turns } from './turns.ts';

/** How long background work may run in one iteration of the event loop. */
const SLICE_MS = 8;
/** `settleInSlices` starts more runs together while that takes less than this. */
const GROUP_MS = 2;
const MAX_GROUP = 32;

/**
 * Shares the event loop between requests and the background work of the whole process. In-process API calls resolve
 * without I/O, so a chain of awaits would otherwise keep the thread until it ends.
 */
class TimeSlices {
  readonly #waiting: (() => void)[] = [];
  #isAdmitting = false;
  /** The end of this iteration's slice, once background work has run in it. */
  #until: number | undefined;

  /** Whether this iteration's slice is used up. Long loops ask between steps, and call `enter` if so. */
  get over(): boolean {
    if (turns.isUntimed) return false;
    const now = performance.now();
    if (this.#until === undefined) {
      this.#until = now + SLICE_MS;
      setImmediate(this.#close);
    }
    return now > this.#until;
  }

  /**
   * Resolves when the caller may work, in the order of calls. Each caller runs until it waits for I/O before the next
   * one is admitted, so concurrent callers cannot all start in a slice that has room for one.
   */
  enter(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (this.#isAdmitting) return;
      this.#isAdmitting = true;
      this.#admit();
    });
  }

  readonly #close = (): void => {
    this.#until = undefined;
  };

  /** Those that waited get a whole slice, or callers that never queue could starve them. */
  readonly #resume = (): void => {
    this.#close();
    this.#admit();
  };

  readonly #admit = (): void => {
    if (this.#waiting.length === 0) this.#isAdmitting = false;
    else if (this.over) void turns.take().then(this.#resume);
    else {
      this.#waiting.shift()?.();
      afterMicrotasks(this.#admit);
    }
  };
}

export const timeSlices = new TimeSlices();

/** Like `Promise.allSettled(items.map(run))`, but starts only as many runs at a time as fit into a time slice. */
export async function settleInSlices<T, R>(
  items: readonly T[],
  run: (item: T) => Promise<R>,
): Promise<PromiseSettledResult<R>[]> {
  const groups: Promise<PromiseSettledResult<R>[]>[] = [];
  for (let next = 0, size = 1; next < items.length; ) {
    await timeSlices.enter();
    const began = performance.now();
    groups.push(Promise.allSettled(items.slice(next, next + size).map(async (item) => run(item))));
    next += size;
    if (next >= items.length) break;
    await new Promise<void>(afterMicrotasks);
    size =
      turns.isUntimed || performance.now() - began < GROUP_MS ? Math.min(size * 2, MAX_GROUP) : Math.ceil(size / 2);
  }
  return (await Promise.all(groups)).flat();
}

/** `items.map(convert)` that yields to the event loop. Not for items that may change meanwhile. */
export async function mapInSlices<T, R>(items: Iterable<T>, convert: (item: T) => R): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) {
    if (timeSlices.over) await timeSlices.enter();
    results.push(convert(item));
  }
  return results;
}

/** `paced` for background work. */
export async function runInSlices<T>(steps: Steps<T>): Promise<T> {
  for (;;) {
    if (timeSlices.over) await timeSlices.enter();
    const step = steps.next();
    if (step.done) return step.value;
  }
}
