import type { Clock, Timer } from '../../../lib/async/clock.ts';
import { timeSlices } from '../../../lib/async/time-slices.ts';
import type { StateDraft } from './batch.ts';
import { deletionBytes, positionOf, revisionOf } from './records.ts';
import type { Tables } from './tables.ts';

/** The size limit of one compaction slice, so that reads and writes are not blocked. */
const SLICE_CHANGES = 512;
const RETRY_MS = 1000;
/** Oversized history shrinks to this fraction of its limit, so that compaction does not run on every write. */
const SHRINK_TO = 0.9;

/**
 * Compaction. The history window is limited by `historyMs`, by explicit `compact` calls and by size. Changes are
 * compacted oldest first, which removes replaced values and tombstones. A key's latest value always stays.
 */
export class History {
  readonly #tables: Tables;
  readonly #clock: Clock;
  readonly #historyMs: number;
  readonly #minimumBytes: number;
  readonly #onDue: () => void;
  /** Time and revision of the latest sample. */
  #lastSample: number;
  #lastRevision: number;
  #timer: Timer | undefined;
  #passed: number[] = [];
  #closed = false;

  /** `onDue` is called when a sample has aged out of the window; see `expire`. */
  constructor(tables: Tables, clock: Clock, options: { historyMs: number; minimumBytes: number; onDue: () => void }) {
    this.#tables = tables;
    this.#clock = clock;
    this.#historyMs = options.historyMs;
    this.#minimumBytes = options.minimumBytes;
    this.#onDue = options.onDue;
    const last = [...tables.timesUntil(Number.MAX_SAFE_INTEGER - 1)].at(-1);
    this.#lastSample = last?.time ?? 0;
    this.#lastRevision = last?.revision ?? 0;
    this.arm();
  }

  /** Rows to write to the `times` table with a commit: removals of aged samples, and periodically a new sample. */
  sample(revision: number): readonly (readonly [number, number | undefined])[] {
    const removals = this.#passed.map((time) => [time, undefined] as const);
    const now = this.#clock.now();
    // Do not sample a compaction-only commit, or an idle store would keep waking up.
    if (revision <= this.#lastRevision || Math.abs(now - this.#lastSample) < this.#historyMs / 20) return removals;
    return [...removals, [now, revision]];
  }

  /** Call after a commit that wrote `times`. */
  sampled(times: readonly (readonly [number, number | undefined])[]): void {
    if (times.length === 0) return;
    const last = times.at(-1);
    if (last?.[1] !== undefined) [this.#lastSample, this.#lastRevision] = last;
    // More samples may have aged out during the commit.
    const written = new Set(times.map(([time]) => time));
    this.#passed = this.#passed.filter((time) => !written.has(time));
    if (!this.#timer) this.arm();
  }

  /** Call after a failed commit, to retry its compaction later. */
  failed(): void {
    this.#passed = [];
    this.arm(RETRY_MS);
  }

  /** Sets the timer for the next sample to age out, if there is one. */
  arm(soonestMs = 0): void {
    this.#timer?.stop();
    this.#timer = undefined;
    if (this.#closed) return;
    const passed = new Set(this.#passed);
    for (const { time } of this.#tables.timesUntil(Number.MAX_SAFE_INTEGER - 1)) {
      if (passed.has(time)) continue;
      this.#timer = this.#clock.after(Math.max(this.#untilAged(time), soonestMs), () => {
        this.#timer = undefined;
        this.#onDue();
      });
      return;
    }
  }

  /** Advances the compacted revision past the samples older than `historyMs`. */
  expire(state: StateDraft): void {
    this.#passed = [];
    for (const { time, revision } of this.#tables.timesUntil(Number.MAX_SAFE_INTEGER - 1)) {
      if (this.#untilAged(time) > 0) continue;
      this.#passed.push(time);
      state.compacted = Math.max(state.compacted, Math.min(revision, state.revision));
    }
    this.arm();
  }

  /** Whether `slice` has work. `durable` is the latest readable revision. */
  due(state: StateDraft, durable: number): boolean {
    return this.#passed.length > 0 || this.#goal(state, durable) > state.swept || this.#oversize(state, durable, 1);
  }

  /** Compacts the next changes. Returns the log positions to remove in the commit that persists `state`. */
  slice(state: StateDraft, durable: number): number[] {
    const removals: number[] = [];
    const goal = this.#goal(state, durable);
    let shrinking = this.#oversize(state, durable, 1);
    if (goal <= state.swept && !shrinking) return removals;
    const slice = timeSlices.compaction.begin();
    let last = state.swept;
    let read = 0;
    for (const { position, change } of this.#tables.changesAfter(state.swept)) {
      shrinking &&= this.#oversize(state, durable, SHRINK_TO);
      if (revisionOf(position) > durable || (position > goal && !shrinking)) {
        state.swept = Math.max(last, goal);
        return removals;
      }
      // Reading one large change can use up the slice, which would then be repeated for ever.
      if (read === SLICE_CHANGES || (read > 0 && slice.over)) {
        state.swept = last;
        return removals;
      }
      if (change.previousPosition > 0) {
        removals.push(change.previousPosition);
        state.historyBytes -= change.previousBytes;
      }
      if (change.type === 'delete') {
        removals.push(position);
        state.historyBytes -= deletionBytes(change.key);
      }
      read++;
      last = position;
      state.compacted = Math.max(state.compacted, revisionOf(position));
    }
    state.swept = Math.max(last, goal);
    return removals;
  }

  close(): void {
    this.#closed = true;
    this.#timer?.stop();
  }

  /** A sample from the future, left by a clock that was set back, counts as aged. */
  #untilAged(time: number): number {
    const age = this.#clock.now() - time;
    return age < -this.#historyMs ? 0 : this.#historyMs - age;
  }

  /** The last durable position to compact. */
  #goal(state: StateDraft, durable: number): number {
    return positionOf(Math.min(state.compacted, durable) + 1, 0) - 1;
  }

  #oversize(state: StateDraft, durable: number, part: number): boolean {
    const allowed = Math.max(this.#minimumBytes, state.liveBytes);
    return state.historyBytes > allowed * part && state.swept < positionOf(durable, 0);
  }
}
