import type { Clock } from '../async/clock.ts';
import { messageOf } from '../errors/message-of.ts';
import type { Logger } from '../log.ts';
import { HANG_LIMIT_MS, HangDetector, SAMPLE_MS } from './hang-detector.ts';
import { killAll } from './kill-all.ts';
import { activityOf, type ThreadActivity } from './process-view.ts';

/** A program of which one process must run. */
export interface Program {
  readonly name: string;
  /** Default: always. */
  isWanted?(): boolean;
  /** Its process, according to the kernel. It need not be a child of this one. */
  find(): number | undefined;
  /** Resolves on any sign of life. It must have a timeout, and is repeated if it rejects. */
  probe(): Promise<unknown>;
  /** Called only while `find` finds no process. It is repeated if it rejects. */
  start(): Promise<void> | void;
}

export interface SupervisorOptions {
  readonly clock: Clock;
  readonly log: Logger;
  /** For an event. Gets the cause of each unplanned restart, such as "it exited with code 2". */
  readonly onFailure: (cause: string) => void;
  readonly kernel?: { activityOf(pid: number): ThreadActivity; killAll(pids: readonly number[]): void };
}

const PROBE_INTERVAL_MS = 10_000;
const FIRST_BACKOFF_MS = 500;
const MAX_BACKOFF_MS = 30_000;
/** After this many answers, earlier failures are forgotten. */
const STABLE_PROBES = 6;

export const describeExit = (code: number | null, signal: string | null): string =>
  signal ? `it was killed by ${signal}` : `it exited with code ${code}`;

/** Replaces a started program when it exits or hangs. */
export class Supervisor {
  readonly #program: Program;
  readonly #options: Required<SupervisorOptions>;
  readonly #stopped = new AbortController();
  #woken = new AbortController();
  #cause: string | undefined;
  #isExitPlanned = false;
  #backoffMs = 0;
  #hangLimitMs = HANG_LIMIT_MS;
  #answers = 0;

  constructor(program: Program, options: SupervisorOptions) {
    this.#program = program;
    this.#options = { kernel: { activityOf, killAll }, ...options };
    void this.#run();
  }

  /** Reports an exit that the caller has seen, which would otherwise be found at the next probe. */
  exited(cause?: string): void {
    this.#cause ??= cause;
    this.#woken.abort();
  }

  /** The next exit is no failure. */
  expectExit(): void {
    this.#isExitPlanned = true;
  }

  /** The program keeps running. */
  stop(): void {
    this.#stopped.abort();
    this.#woken.abort();
  }

  get #isWanted(): boolean {
    return !this.#stopped.signal.aborted && (this.#program.isWanted?.() ?? true);
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#options;
    for (let pauseMs = PROBE_INTERVAL_MS; !this.#stopped.signal.aborted; ) {
      await clock.sleep(pauseMs, this.#woken.signal);
      this.#woken = new AbortController();
      pauseMs = await this.#check().catch((error: unknown) => {
        log.warn({ err: error }, `cannot check ${this.#program.name}`);
        return PROBE_INTERVAL_MS;
      });
    }
  }

  /** Returns the time until the next check. */
  async #check(): Promise<number> {
    if (!this.#isWanted) return PROBE_INTERVAL_MS;
    const pid = this.#program.find();
    if (pid === undefined) return (await this.#replace()) ? PROBE_INTERVAL_MS : 0;
    if (!(await this.#answersOrEnds(pid))) return SAMPLE_MS;
    if (++this.#answers >= STABLE_PROBES) [this.#backoffMs, this.#hangLimitMs] = [0, HANG_LIMIT_MS];
    return PROBE_INTERVAL_MS;
  }

  /** Probes until the process answers, and returns false if it has ended instead or was killed as hung. */
  async #answersOrEnds(pid: number): Promise<boolean> {
    const { clock, kernel } = this.#options;
    const detector = new HangDetector(this.#hangLimitMs);
    const answered = new AbortController();
    let isProbing = false;
    const onSilence = () => {
      isProbing = false;
    };
    do {
      if (!isProbing) this.#program.probe().then(() => answered.abort(), onSilence);
      isProbing = true;
      await clock.sleep(SAMPLE_MS, answered.signal);
      if (answered.signal.aborted) return true;
      if (!this.#isWanted || this.#program.find() !== pid) return false;
    } while (!detector.isHung(kernel.activityOf(pid)));
    this.#cause = `it was killed after ${this.#hangLimitMs / 1000} s without an answer`;
    this.#isExitPlanned = false;
    // If it was doing long work after all, a successor gets to finish that.
    this.#hangLimitMs *= 2;
    kernel.killAll([pid]);
    return false;
  }

  /** Returns false if the start failed. */
  async #replace(): Promise<boolean> {
    const { clock, log, onFailure } = this.#options;
    const [cause, isPlanned, retryInMs] = [this.#cause ?? 'it is gone', this.#isExitPlanned, this.#backoffMs];
    this.#isExitPlanned = false;
    if (!isPlanned) {
      this.#answers = 0;
      this.#backoffMs = Math.min(2 * retryInMs || FIRST_BACKOFF_MS, MAX_BACKOFF_MS);
      log.error({ cause, retryInMs }, `${this.#program.name} has stopped, restarting it`);
      onFailure(cause);
      await clock.sleep(retryInMs, this.#stopped.signal);
    }
    this.#cause = undefined;
    try {
      if (this.#isWanted && this.#program.find() === undefined) await this.#program.start();
      return true;
    } catch (error) {
      this.#cause = messageOf(error);
      return false;
    }
  }
}
