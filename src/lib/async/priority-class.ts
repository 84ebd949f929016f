/** The time for which work may keep the thread. Check `over` between steps, and await `next` if it is true. */
export interface TimeSlice {
  readonly over: boolean;
  next(): Promise<void>;
}

/** What a priority class needs from the scheduler in time-slices.ts. */
export interface SliceScheduler {
  /** Whether work never yields for having taken long. */
  readonly isUntimed: boolean;
  /** The factor by which slices and groups are longer than usual. */
  readonly scale: number;
  /** Milliseconds since a reading of `performance.now()`, or 0 while untimed. */
  elapsedSince(began: number): number;
  /** Asks for `beginIteration` in the next event loop iteration. */
  wake(): void;
}

/** One kind of work that the scheduler gives time slices to. */
export interface PriorityClass {
  readonly isWaiting: boolean;
  /** Whether the class wants a slice in this event loop iteration. */
  readonly isDue: boolean;
  beginIteration(): void;
  /** Resumes waiting callers for one slice, and calls `done` when they have ended or wait again. */
  serve(done: () => void): void;
}
