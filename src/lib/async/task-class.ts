import { afterMicrotasks } from './event-loop.ts';
import type { PriorityClass, SliceScheduler, TimeSlice } from './priority-class.ts';

/** No further task of a class resumes in an iteration in which the class has run this long. */
const SHORT_TASKS_MS = 3;
/** A large write takes fewer slices than this, so one ends before the next starts. */
const START_EVERY = 32;

/** The slice of one task. */
export class TaskSlice implements TimeSlice {
  readonly #of: TaskClass;
  #until: number;

  constructor(of: TaskClass, until: number) {
    this.#of = of;
    this.#until = until;
  }

  /** The deadline, in `performance.now()` time. */
  get until(): number {
    return this.#of.scheduler.isUntimed ? Number.POSITIVE_INFINITY : this.#until;
  }

  get over(): boolean {
    return performance.now() > this.until;
  }

  async next(): Promise<void> {
    await this.#of.next();
    this.#until = performance.now() + this.#of.sliceMs;
  }
}

/**
 * A class in which each task has a slice of its own, so a short task never pauses. Long tasks take turns: one resumes
 * per event loop iteration, or several if they are quick.
 */
export class TaskClass implements PriorityClass {
  readonly scheduler: SliceScheduler;
  /** Iterations in which the class has been served so far. */
  served = 0;
  readonly #sliceMs: number;
  readonly #waiting: (() => void)[] = [];
  #due = 0;

  constructor(scheduler: SliceScheduler, sliceMs: number) {
    this.scheduler = scheduler;
    this.#sliceMs = sliceMs;
  }

  get sliceMs(): number {
    return this.#sliceMs * this.scheduler.scale;
  }

  /** Starts the first slice of a task. */
  begin(): TaskSlice {
    return new TaskSlice(this, performance.now() + this.sliceMs);
  }

  /** For a task that continues a slice of which an unknown part is used. */
  spent(): TaskSlice {
    return new TaskSlice(this, 0);
  }

  /** Resolves in a later iteration, in the order of calls. Work for up to one slice, then ask again. */
  next(): Promise<void> {
    this.scheduler.wake();
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get isDue(): boolean {
    return this.hasDueTasks;
  }

  beginIteration(): void {
    this.#due = this.#waiting.length;
  }

  /** Resumes no further task in this iteration. */
  endSlice(): void {
    this.#due = 0;
  }

  serve(done: () => void): void {
    this.served++;
    const began = performance.now();
    // One chunk per iteration would starve many streams on a busy server. Callers that ask again are not due.
    const resumeMore = () => {
      if (this.#due === 0 || this.scheduler.elapsedSince(began) > SHORT_TASKS_MS) return done();
      this.#resume();
      afterMicrotasks(resumeMore);
    };
    this.resumeFirst();
    afterMicrotasks(resumeMore);
  }

  protected resumeFirst(): void {
    this.#resume();
  }

  protected get hasDueTasks(): boolean {
    return this.#due > 0;
  }

  #resume(): void {
    this.#due--;
    this.#waiting.shift()?.();
  }
}

/** The class of large requests. Their slices leave room for the network, and few large writes are under way at once. */
export class RequestClass extends TaskClass {
  /** Chunks that long responses have sent so far. */
  chunksSent = 0;
  readonly #starting: (() => void)[] = [];
  #startsPassedOver = 0;
  #isSkipping = false;
  #isDue = false;

  override next(): Promise<void> {
    this.#pollFirst();
    return super.next();
  }

  /** `next` for the first slice of work that holds much memory until it ends. Work under way mostly goes first. */
  start(): Promise<void> {
    this.#pollFirst();
    this.scheduler.wake();
    return new Promise((resolve) => this.#starting.push(resolve));
  }

  /** Moves the next slice one iteration later, so that the network is polled first. The caller limits how often. */
  skipIteration(): void {
    this.#isSkipping = this.isWaiting;
  }

  override get isWaiting(): boolean {
    return super.isWaiting || this.#starting.length > 0;
  }

  override get isDue(): boolean {
    return this.#isDue;
  }

  override beginIteration(): void {
    super.beginIteration();
    this.#isDue = this.isWaiting && !this.#isSkipping;
    this.#isSkipping = false;
  }

  protected override resumeFirst(): void {
    if (this.#starting.length > 0 && (!this.hasDueTasks || ++this.#startsPassedOver >= START_EVERY)) {
      this.#startsPassedOver = 0;
      this.#starting.shift()?.();
    } else super.resumeFirst();
  }

  /** An immediate that an I/O callback queues runs before the next poll, so the first caller waits for a second one. */
  #pollFirst(): void {
    if (!this.isWaiting) this.#isSkipping = true;
  }
}
