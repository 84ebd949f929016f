import { afterMicrotasks } from './event-loop.ts';
import type { GroupSize } from './group-size.ts';
import type { PriorityClass, SliceScheduler, TimeSlice } from './priority-class.ts';
import { StreamShare } from './stream-share.ts';
import type { RequestClass } from './task-class.ts';

interface Waiter {
  readonly resolve: () => void;
  readonly group: GroupSize | undefined;
}

/**
 * A class whose callers share one slice per event loop iteration. In-process API calls resolve without I/O, so a chain
 * of short tasks would otherwise keep the thread until it ends. After a full slice it gives way to large requests.
 */
export class SharedClass implements PriorityClass, TimeSlice {
  readonly #scheduler: SliceScheduler;
  readonly #sliceMs: number;
  readonly #requests: RequestClass;
  readonly #streams: StreamShare;
  readonly #waiting: Waiter[] = [];
  #state: 'idle' | 'admitting' | 'giving way' | 'due' = 'idle';
  /** The end of this iteration's slice, once the class has run in it. */
  #until: number | undefined;
  #done: (() => void) | undefined;

  constructor(scheduler: SliceScheduler, sliceMs: number, requests: RequestClass) {
    this.#scheduler = scheduler;
    this.#sliceMs = sliceMs;
    this.#requests = requests;
    this.#streams = new StreamShare(requests);
  }

  get over(): boolean {
    if (this.#scheduler.isUntimed) return false;
    const now = performance.now();
    if (this.#until === undefined) {
      this.#until = now + this.#sliceMs * this.#scheduler.scale;
      this.#scheduler.wake();
    }
    return now > this.#until;
  }

  /**
   * Resolves when the caller may work, in the order of calls. Each caller runs until it waits for I/O before the next
   * one is admitted, so concurrent callers cannot all start in a slice that has room for one. Callers with the same
   * `group` are admitted together, as far as they fit.
   */
  next(group?: GroupSize): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ resolve, group });
      if (this.#state === 'idle') this.#admit();
    });
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get isDue(): boolean {
    return this.#state === 'due';
  }

  beginIteration(): void {
    this.#until = undefined;
  }

  serve(done: () => void): void {
    // Those that waited get a whole slice, or callers that never queue could starve them.
    this.#until = undefined;
    this.#done = done;
    this.#admit();
  }

  readonly #admit = (): void => {
    if (this.isWaiting && !this.over) {
      this.#state = 'admitting';
      this.#start();
      return;
    }
    this.#state = this.isWaiting ? 'giving way' : 'idle';
    if (this.isWaiting) void this.#giveWay();
    const done = this.#done;
    this.#done = undefined;
    done?.();
  };

  async #giveWay(): Promise<void> {
    await this.#streams.wait();
    // The class has waited in the requests' queue, and takes their place in this iteration.
    this.#requests.endSlice();
    this.#state = 'due';
  }

  #start(): void {
    const first = this.#waiting.shift();
    first?.resolve();
    const group = first?.group;
    if (!group) {
      afterMicrotasks(this.#admit);
      return;
    }
    let runs = 1;
    for (let i = 0; i < this.#waiting.length && runs < group.value; i++) {
      if (this.#waiting[i]?.group !== group) continue;
      this.#waiting.splice(i--, 1)[0]?.resolve();
      runs++;
    }
    const began = performance.now();
    afterMicrotasks(() => {
      group.observe(runs, this.#scheduler.elapsedSince(began), this.#scheduler.scale);
      this.#admit();
    });
  }
}
