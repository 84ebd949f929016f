import type { Clock, Timer } from '../utils/clock.ts';
import { Heap } from '../utils/heap.ts';
import { defaultRateLimiter, type RateLimiter } from './rate-limiter.ts';

/** Where a queue reports to; names as client-go's workqueue metrics. */
export interface WorkQueueMetrics {
  /** A queue is there; `ages` tells how many seconds ago the work began that is under way. */
  opened?(queue: string, ages: () => readonly number[]): void;
  depth(queue: string, depth: number): void;
  added(queue: string): void;
  retried(queue: string): void;
  /** Seconds between add and get. */
  queueDuration(queue: string, seconds: number): void;
  /** Seconds between get and done. */
  workDuration(queue: string, seconds: number): void;
}

export interface WorkQueueOptions {
  readonly name: string;
  readonly clock: Clock;
  readonly rateLimiter?: RateLimiter;
  readonly metrics?: WorkQueueMetrics;
}

/** A key that is to be added at a time (`#time`); of those of one time the first goes first. */
interface Delayed {
  readonly key: string;
  readonly at: number;
  readonly serial: number;
}

/**
 * Keys that want work, first come first served. A key waiting twice is worked on once; a key added while it is being
 * worked on comes again when that work is done, so that no two workers ever have the same key (client-go's workqueue).
 * It holds at most one entry for each key, so its size is bounded by the number of objects.
 */
export class WorkQueue {
  readonly name: string;
  readonly #clock: Clock;
  readonly #limiter: RateLimiter;
  readonly #metrics: WorkQueueMetrics | undefined;
  /** Ordered as added; the value is when. */
  readonly #queue = new Map<string, number>();
  /** Kept while keys wait: a new iterator would step over all that was taken before. */
  #head: Iterator<string, undefined> | undefined;
  readonly #processing = new Map<string, number>();
  /** Added while being worked on. */
  readonly #again = new Set<string>();
  /** Keys that are not handed out at present, and whether they were added meanwhile. */
  readonly #paused = new Map<string, { readonly timer: Timer; isWanted: boolean }>();
  /** One timer serves all delays: thousands of keys may wait. */
  readonly #delayed = new Heap<Delayed>(
    (a, b) => a.at < b.at || (a.at === b.at && a.serial < b.serial),
    ({ key }) => key,
  );
  #serial = 0;
  #lastNow = 0;
  #setBack = 0;
  #timer: { readonly at: number; readonly timer: Timer } | undefined;
  readonly #waiting: ((key: string | undefined) => void)[] = [];
  #shutDown = false;

  constructor(options: WorkQueueOptions) {
    this.name = options.name;
    this.#clock = options.clock;
    this.#limiter = options.rateLimiter ?? defaultRateLimiter(options.clock);
    this.#metrics = options.metrics;
    this.#metrics?.opened?.(this.name, () => {
      const now = this.#clock.now();
      return [...this.#processing.values()].map((since) => (now - since) / 1000);
    });
  }

  get length(): number {
    return this.#queue.size;
  }

  get shuttingDown(): boolean {
    return this.#shutDown;
  }

  add(key: string): void {
    if (this.#shutDown || this.#queue.has(key) || this.#again.has(key)) return;
    if (this.#paused.get(key)?.isWanted) return;
    this.#metrics?.added(this.name);
    if (this.#processing.has(key)) this.#again.add(key);
    else this.#enqueue(key);
  }

  /** Adds the key `ms` milliseconds from now; of several delays for a key the one that ends first counts. */
  addAfter(key: string, ms: number): void {
    if (this.#shutDown) return;
    if (ms <= 0) {
      this.add(key);
      return;
    }
    const at = this.#time() + ms;
    const known = this.#delayed.get(key);
    if (known && known.at <= at) return;
    this.#delayed.push({ key, at, serial: this.#serial++ });
    if (!this.#timer || at < this.#timer.at) this.#arm(at);
  }

  /**
   * For who is working on the key: it is not handed out again for `ms` milliseconds, and then once for all additions
   * meanwhile. Unlike a delay for each event, this costs nothing where a change comes alone.
   */
  pause(key: string, ms: number): void {
    if (this.#shutDown || ms <= 0 || this.#paused.has(key)) return;
    const pause = {
      isWanted: false,
      timer: this.#clock.after(ms, () => {
        this.#paused.delete(key);
        if (pause.isWanted) this.#enqueue(key);
      }),
    };
    this.#paused.set(key, pause);
  }

  /** Adds the key when its rate limiter allows: later with each failure in a row. */
  addRateLimited(key: string): void {
    this.#metrics?.retried(this.name);
    this.addAfter(key, this.#limiter.when(key));
  }

  /** The key's failures no longer count. */
  forget(key: string): void {
    this.#limiter.forget(key);
  }

  numRequeues(key: string): number {
    return this.#limiter.numRequeues(key);
  }

  /** The next key, to be given back with `done`; undefined when the queue is shut down. */
  get(): Promise<string | undefined> {
    this.#head ??= this.#queue.keys();
    const first = this.#head.next();
    if (!first.done) return Promise.resolve(this.#take(first.value));
    this.#head = undefined;
    if (this.#shutDown) return Promise.resolve(undefined);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  done(key: string): void {
    const since = this.#processing.get(key);
    if (since === undefined) return;
    this.#processing.delete(key);
    this.#metrics?.workDuration(this.name, (this.#clock.now() - since) / 1000);
    if (this.#again.delete(key)) this.#enqueue(key);
  }

  /** Takes nothing more and forgets what waits; keys being worked on are given back as ever. */
  shutDown(): void {
    this.#shutDown = true;
    this.#timer?.timer.stop();
    for (const { timer } of this.#paused.values()) timer.stop();
    this.#queue.clear();
    this.#again.clear();
    for (const resolve of this.#waiting.splice(0)) resolve(undefined);
  }

  /** The clock's time, but that it never goes back: a system's clock that is set back would hold up what is delayed. */
  #time(): number {
    const now = this.#clock.now();
    if (now < this.#lastNow) this.#setBack += this.#lastNow - now;
    this.#lastNow = now;
    return now + this.#setBack;
  }

  #arm(at: number): void {
    this.#timer?.timer.stop();
    this.#timer = { at, timer: this.#clock.after(at - this.#time(), () => this.#addDue(at)) };
  }

  #addDue(at: number): void {
    this.#timer = undefined;
    let now = this.#time();
    if (now < at) {
      this.#setBack += at - now; // the timer knows better how much time has passed
      now = at;
    }
    let next = this.#delayed.peek();
    for (; next && next.at <= now; next = this.#delayed.peek()) {
      this.#delayed.pop();
      this.add(next.key);
    }
    if (next) this.#arm(next.at);
  }

  #enqueue(key: string): void {
    const pause = this.#paused.get(key);
    if (pause) {
      pause.isWanted = true;
      return;
    }
    this.#queue.set(key, this.#clock.now());
    const resolve = this.#waiting.shift();
    if (resolve) resolve(this.#take(key));
    else this.#metrics?.depth(this.name, this.#queue.size);
  }

  #take(key: string): string {
    const now = this.#clock.now();
    this.#metrics?.queueDuration(this.name, (now - (this.#queue.get(key) ?? now)) / 1000);
    this.#queue.delete(key);
    this.#processing.set(key, now);
    this.#metrics?.depth(this.name, this.#queue.size);
    return key;
  }
}
