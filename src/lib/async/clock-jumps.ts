interface Timer {
  /** @public */
  stop(): void;
}

interface TimeSource {
  now(): number;
  after(ms: number, run: () => void): Timer;
}

/** The date was about `at`, and then moved by `ms`. */
export interface Jump {
  /** @internal */
  readonly at: number;
  /** @internal */
  readonly ms: number;
  /**
   * The monotonic clock moved as far, so the date did not step: the process was stopped or starved.
   * @internal
   */
  readonly isStall?: true;
}

export interface JumpWatch extends Timer {
  /**
   * Looks for a jump now, instead of within seconds.
   * @internal
   */
  check?(): void;
}

const INTERVAL = 2_000;
export const JUMP_TOLERANCE_MS = 5_000;

/**
 * Calls `onJump` when the wall clock diverges from timers: after a suspend, a pause or a clock step. Timers set for a
 * wall-clock time (token refresh, pod deadlines) are then wrong.
 */
export function watchClockJumps(
  clock: TimeSource,
  onJump: (jump: Jump) => void,
  monotonicNow = () => performance.now(),
): JumpWatch {
  let armedAt = clock.now();
  let offset = armedAt - monotonicNow();
  let timer = clock.after(INTERVAL, tick);
  function tick(): void {
    const [at, offsetBefore] = [armedAt, offset];
    timer.stop();
    armedAt = clock.now();
    offset = armedAt - monotonicNow();
    timer = clock.after(INTERVAL, tick);
    if (Math.abs(armedAt - at - INTERVAL) <= JUMP_TOLERANCE_MS) return;
    const isStall = Math.abs(offset - offsetBefore) <= JUMP_TOLERANCE_MS;
    onJump({ at, ms: armedAt - at, ...(isStall && { isStall }) });
  }
  return {
    check() {
      if (Math.abs(clock.now() - armedAt - INTERVAL) > JUMP_TOLERANCE_MS) tick();
    },
    stop: () => timer.stop(),
  };
}
