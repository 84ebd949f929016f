import type { ThreadActivity } from './process-view.ts';

/** How often a silent process is sampled. */
export const SAMPLE_MS = 1_000;
export const HANG_LIMIT_MS = 30_000;

/**
 * Tells a hung process from a slow one, by adding up the time in which it could have answered. Waiting for a CPU, a
 * disk or a debugger does not count. Nor does a pause of the observer, since a sample counts for SAMPLE_MS at most.
 */
export class HangDetector {
  #leftMs: number;
  #cpuMs: number | undefined;

  constructor(limitMs = HANG_LIMIT_MS) {
    this.#leftMs = limitMs;
  }

  /** Takes the next sample of a process that has still not answered. */
  isHung({ states, cpuMs }: ThreadActivity): boolean {
    const usedMs = Math.min(cpuMs - (this.#cpuMs ?? cpuMs), SAMPLE_MS);
    this.#cpuMs = cpuMs;
    if (states === '' || /[Dt]/.test(states)) return false;
    // A process that computes may be getting somewhere, so it has twice as long.
    this.#leftMs -= states.includes('R') ? usedMs / 2 : SAMPLE_MS;
    return this.#leftMs <= 0;
  }
}
