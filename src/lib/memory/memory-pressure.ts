import type { Clock, Timer } from '../async/clock.ts';
import type { MemoryUse } from './memory-limits.ts';

export const pressureLevels = ['normal', 'warning', 'critical'] as const;
export type PressureLevel = (typeof pressureLevels)[number];

export const CRITICAL_SHARE = 0.7;
/** Shares of a limit at which the levels above normal begin. From 80%, V8 aborts if its collections free too little. */
const THRESHOLDS = [0.6, CRITICAL_SHARE] as const;
const HYSTERESIS = 0.03;
/** V8 knows no limit for buffers, so from this share of the process's limit garbage is collected without a pause. */
const URGENT_SHARE = 0.84;
const CHECK_INTERVAL_MS = 1000;
/** Near that share, checks come before a large list could reach it at this speed. */
const MIN_CHECK_INTERVAL_MS = 25;
const FASTEST_BYTES_PER_MS = 512 * 1024;
const CHECK_AFTER_BYTES = 256 * 1024;
/** Between forced collections: at least this long, and this multiple of what the last one took. */
const MIN_PAUSE_MS = 2000;
const PAUSE_PER_COLLECTION = 20;
/** Parsed copies, caches and indexes make an object several times as large as its JSON. */
const MEMORY_PER_BYTE = 8;

export interface MemoryPressureOptions {
  readonly clock: Clock;
  readonly read: () => readonly MemoryUse[];
  /** A full garbage collection that also returns freed buffers to the kernel. */
  readonly collect: () => void;
  readonly onChange: (level: PressureLevel, use: MemoryUse) => void;
}

const shareOf = ({ usedBytes, limitBytes }: MemoryUse) => usedBytes / limitBytes;

/** Tracks how near the process is to a memory limit. The level rises only on what survives a full collection. */
export class MemoryPressure {
  readonly #options: MemoryPressureOptions;
  #level = 0;
  #use: MemoryUse;
  #timer: Timer | undefined;
  #sinceCheck = 0;
  #sinceCollection = 0;
  #collectAt = 0;
  /** Bytes left below the next threshold after the last collection. */
  #headroom = 0;
  /** The process's share of its limit after the last collection. */
  #collectedShare = 0;
  #untilUrgentBytes = Infinity;

  constructor(options: MemoryPressureOptions) {
    this.#options = options;
    this.#use = this.#read();
    this.#tick();
  }

  get level(): PressureLevel {
    return pressureLevels[this.#level] ?? 'critical';
  }

  /** The limit that is nearest to being reached. */
  get use(): MemoryUse {
    return this.#use;
  }

  /** Counts bytes added, because a burst of writes can fill the heap between two timers. */
  grew(bytes: number): void {
    this.#sinceCheck += bytes;
    this.#sinceCollection += bytes;
    // A check reads several files, so far below the first threshold it waits for a share of the way there.
    const free = (THRESHOLDS[0] - shareOf(this.#use)) * this.#use.limitBytes;
    if (this.#sinceCheck >= Math.max(CHECK_AFTER_BYTES, free / MEMORY_PER_BYTE / 8)) this.#check();
  }

  /** Counts a buffer that will soon be garbage, because one turn of the event loop can make hundreds. */
  allocated(bytes: number): void {
    this.#untilUrgentBytes -= bytes * MEMORY_PER_BYTE;
    if (this.#untilUrgentBytes > 0) return;
    this.#read();
    if (this.#untilUrgentBytes > 0) return;
    this.#options.collect();
    this.#read(true);
  }

  stop(): void {
    this.#timer?.stop();
  }

  #tick(): void {
    this.#check();
    const ms = Math.max(this.#untilUrgentBytes / FASTEST_BYTES_PER_MS, MIN_CHECK_INTERVAL_MS);
    this.#timer = this.#options.clock.after(Math.min(ms, CHECK_INTERVAL_MS), () => this.#tick());
  }

  #read(hasCollected = false): MemoryUse {
    const uses = this.#options.read();
    const process = uses.find(({ kind }) => kind === 'process');
    if (process) {
      if (hasCollected) this.#collectedShare = shareOf(process);
      // What survives is no reason to collect again.
      const urgent = Math.max(URGENT_SHARE, this.#collectedShare + HYSTERESIS);
      this.#untilUrgentBytes = urgent * process.limitBytes - process.usedBytes;
    }
    return uses.reduce((a, b) => (shareOf(b) > shareOf(a) ? b : a));
  }

  #levelOf(use: MemoryUse): number {
    return THRESHOLDS.filter((share, i) => shareOf(use) >= share - (i < this.#level ? HYSTERESIS : 0)).length;
  }

  #check(): void {
    const { clock, collect, onChange } = this.#options;
    this.#sinceCheck = 0;
    let use = this.#read();
    let level = this.#levelOf(use);
    // While critical, garbage left by deletions would otherwise keep the level up.
    if (level > this.#level || level === THRESHOLDS.length) {
      const started = clock.now();
      // Small namespaces still grow while it is critical, by how much is in use.
      const mayHaveRisen = this.#sinceCollection * MEMORY_PER_BYTE > this.#headroom;
      if (started < this.#collectAt && !mayHaveRisen && this.#untilUrgentBytes > 0) return;
      collect();
      this.#collectAt = clock.now() + Math.max(MIN_PAUSE_MS, (clock.now() - started) * PAUSE_PER_COLLECTION);
      this.#sinceCollection = 0;
      use = this.#read(true);
      level = this.#levelOf(use);
      this.#headroom = Math.max((THRESHOLDS[level] ?? 0) - shareOf(use), HYSTERESIS) * use.limitBytes;
    }
    this.#use = use;
    if (level === this.#level) return;
    this.#level = level;
    onChange(this.level, use);
  }
}
