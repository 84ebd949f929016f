import { AdmissionClass } from './admission-class.ts';
import { setImmediate } from './event-loop.ts';
import type { PriorityClass, SliceScheduler, TimeSlice } from './priority-class.ts';
import { SharedClass } from './shared-class.ts';
import type { Steps } from './steps.ts';
import { RequestClass, TaskClass } from './task-class.ts';

export type { AdmissionQueue } from './admission-class.ts';
export type { TaskSlice } from './task-class.ts';

/** Once the slices of an event loop iteration have taken this long, the remaining classes wait for the next one. */
export const ITERATION_MS = 12;
const LENGTHENED_SCALE = 8;

/**
 * Shares the thread among all long work of a process. In each event loop iteration it gives one slice to each priority
 * class that waits, until `ITERATION_MS` are used. The numbers below are the slices' lengths in milliseconds.
 */
export class TimeSlices implements SliceScheduler {
  /** Starting requests, in the order of API Priority and Fairness. */
  readonly admission = new AdmissionClass(this, { minMs: 0.25, maxMs: 10, shareOfOtherWork: 1 / 3 });
  /** Long reads of the store, and watches that catch up with it. */
  readonly store = new TaskClass(this, 5);
  /** The part of a store's commit that compacts its history. The next commit continues, so it never waits here. */
  readonly compaction: Pick<TaskClass, 'begin'> = new TaskClass(this, 3);
  /** Scheduling cycles. */
  readonly scheduling = new TaskClass(this, 8);
  /** Large requests and responses, and other single tasks that somebody waits for. */
  readonly request = new RequestClass(this, 5);
  /** The first requests of new connections. */
  readonly connection = new SharedClass(this, 8, this.request);
  /** Reconciles, informers' first lists and in-process clients. */
  readonly background = new SharedClass(this, 8, this.request);

  /** The classes after admission, highest priority first. */
  readonly #classes: readonly PriorityClass[] = [
    this.store,
    this.scheduling,
    this.request,
    this.connection,
    this.background,
  ];
  /** The classes that this iteration has yet to serve. Those that it leaves go first in the next, so none starves. */
  #unserved: PriorityClass[] = [];
  #began = 0;
  #isAwake = false;
  #isServing = false;
  #untimed = 0;
  #lengthened = 0;

  get isUntimed(): boolean {
    return this.#untimed > 0;
  }

  /** Until the result is called, the order of work does not depend on real time, so a seeded run repeats. */
  stopTiming(): () => void {
    this.#untimed++;
    return () => void this.#untimed--;
  }

  get scale(): number {
    return this.#lengthened > 0 ? LENGTHENED_SCALE : 1;
  }

  /** Until the result is called, slices are long. That saves CPU time where no client on the network waits for the thread. */
  lengthen(): () => void {
    this.#lengthened++;
    return () => void this.#lengthened--;
  }

  elapsedSince(began: number): number {
    return this.isUntimed ? 0 : performance.now() - began;
  }

  /** Whether work that has started waits for a slice. */
  get busy(): boolean {
    return this.#classes.some((each) => each.isWaiting);
  }

  wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    if (!this.#isServing) setImmediate(this.#iterate);
  }

  readonly #iterate = (): void => {
    this.#isAwake = false;
    this.#isServing = true;
    const left = this.#unserved.filter((each) => each.isDue);
    this.#unserved = [...left, ...this.#classes.filter((each) => !left.includes(each))];
    this.admission.beginIteration();
    for (const each of this.#classes) each.beginIteration();
    this.#began = performance.now();
    if (this.admission.isDue) this.admission.serve(this.#serveFirst);
    else this.#serveFirst();
  };

  /** One class is served however long admission took, or a flood of costly requests would stop all other work. */
  readonly #serveFirst = (): void => {
    let first = this.#unserved.shift();
    while (first && !first.isDue) first = this.#unserved.shift();
    if (first) first.serve(this.#serveMore);
    else this.#end();
  };

  readonly #serveMore = (): void => {
    if (this.elapsedSince(this.#began) < ITERATION_MS) this.#serveFirst();
    else this.#end();
  };

  /** The next iteration is queued last, so that the responses of this one are written before it. */
  #end(): void {
    this.#isServing = false;
    this.#isAwake ||= this.busy || this.admission.isWaiting;
    if (this.#isAwake) setImmediate(this.#iterate);
  }
}

export const timeSlices = new TimeSlices();

/** Runs the steps in as many slices as they need, by default as a request. Short work is done before this returns. */
export function runSteps<T>(steps: Steps<T>, slice: TimeSlice = timeSlices.request.begin()): T | Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (slice.over) return finishSteps(steps, slice);
  }
}

async function finishSteps<T>(steps: Steps<T>, slice: TimeSlice): Promise<T> {
  for (await slice.next(); ; ) {
    const step = steps.next();
    if (step.done) return step.value;
    if (slice.over) await slice.next();
  }
}
