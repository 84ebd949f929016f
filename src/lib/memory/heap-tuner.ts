import { channel } from 'node:diagnostics_channel';
import type { Clock, Timer } from '../async/clock.ts';

const MIB = 1024 * 1024;
const CHECK_AFTER_BYTES = 2 * MIB;
/** More than a new cluster writes as it starts. */
const FIRST_CHECK_AFTER_BYTES = MIB / 2;
const CHECK_INTERVAL_MS = 10_000;
/** Both semi-spaces. Twice this is no faster. */
const MAX_YOUNG_BYTES = 24 * MIB;
const LARGE_HEAP_BYTES = 192 * MIB;
const GROWING_PERCENT = 40;
const GROWING_FLAG = `--heap-growing-percent=${GROWING_PERCENT}`;
/** More than the young generation and the buffers of a transfer. With less, V8 marks the heap without a break. */
const TRANSFER_HEADROOM_BYTES = 64 * MIB;
/** Resident memory that V8 does not account for may grow by this much between trims. */
const MAX_UNACCOUNTED_GROWTH = 24 * MIB;

const writes = channel('skiff:writes');
let untilCheck = FIRST_CHECK_AFTER_BYTES;

/** Tells the tuner, if one runs in this process, that a long-lived object was written, or replaced or deleted. */
export function reportWrite(bytes: number, replaces: boolean): void {
  untilCheck -= bytes;
  if (untilCheck > 0) return;
  untilCheck = CHECK_AFTER_BYTES;
  writes.publish(replaces);
}

/** For a process without a watch cache: it reports no writes, but its calls and probes leave garbage all the time. */
export function checkHeapPeriodically(clock: Clock): void {
  clock.after(CHECK_INTERVAL_MS, () => {
    writes.publish(true);
    checkHeapPeriodically(clock);
  });
}

/** Calls `listener` before each check of a tuner that starts later. A check may change V8's flags. */
export const beforeTuning = (listener: () => void): void => writes.subscribe(listener);

export interface TunableHeap {
  /** V8's fast optimizing compiler. Node 22 is built without it. */
  readonly hasMaglev: boolean;
  heapUsedBytes(): number;
  youngBytes(): number;
  residentBytes(): number;
  allocatedBytes(): number;
  trim(): void;
  setFlag(flag: string): void;
  deprioritizeHelperThreads(): void;
}

let hasHeadroom = false;

/** Lets a small heap grow further between full collections, until the tuner's next check. */
export function addTransferHeadroom(heap: Pick<TunableHeap, 'heapUsedBytes' | 'setFlag'>): void {
  const percent = Math.round((100 * TRANSFER_HEADROOM_BYTES) / heap.heapUsedBytes());
  if (percent <= GROWING_PERCENT) return;
  heap.setFlag(`--heap-growing-percent=${percent}`);
  hasHeadroom = true;
}

/**
 * Adjusts V8 and the allocator while objects are written. The flags are set here because `skiff server` may be started
 * without Node options, and because V8 discards Node's own code cache once a flag differs, which would slow the start.
 */
export function startHeapTuner(heap: TunableHeap): Timer {
  let youngIsCapped = false;
  let hasLargeHeap = false;
  const set = new Set<string>();
  const setOnce = (flag: string): void => {
    if (!set.has(flag)) heap.setFlag(flag);
    set.add(flag);
  };
  const unaccounted = () => heap.residentBytes() - heap.allocatedBytes();
  let lowest = unaccounted();

  const check = (replaces: unknown): void => {
    // The young generation is small, so helper threads would mostly wait for each other.
    setOnce('--no-parallel-scavenge');
    // A write calls a thousand functions once each. Maglev has compiled them, and TurboFan takes this long to pay off.
    if (heap.hasMaglev) setOnce('--invocation-count-for-turbofan=60000');
    if (heap.youngBytes() >= MAX_YOUNG_BYTES !== youngIsCapped) {
      youngIsCapped = !youngIsCapped;
      heap.setFlag(`--semi-space-growth-factor=${youngIsCapped ? 1 : 2}`);
    }
    if (!hasLargeHeap && heap.heapUsedBytes() >= LARGE_HEAP_BYTES) {
      hasLargeHeap = true;
      // By default V8 collects after every 64 MB of new buffers, so the cost of a write would grow with the heap.
      heap.setFlag('--external-memory-accounted-in-global-limit');
      // Marking now takes a second or more. On two cores, its four threads would leave requests a third of one.
      heap.deprioritizeHelperThreads();
    }
    if (hasHeadroom) set.delete(GROWING_FLAG);
    hasHeadroom = false;
    // V8 would let garbage pile up to three times the live heap. A small heap that only grows has little of it.
    if (replaces || hasLargeHeap) setOnce(GROWING_FLAG);
    const now = unaccounted();
    lowest = Math.min(lowest, now);
    if (now - lowest < Math.max(MAX_UNACCOUNTED_GROWTH, heap.allocatedBytes() / 10)) return;
    heap.trim();
    lowest = unaccounted();
  };
  writes.subscribe(check);
  return { stop: () => writes.unsubscribe(check) };
}
