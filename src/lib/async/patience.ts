import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { unlessErrno } from '../errors/errno.ts';
import { type Clock, realClock } from './clock.ts';
import { poll } from './poll.ts';

/** No time limit grows by more than this. */
export const MAX_SLOWDOWN = 30;
const TICK_MS = 250;

/** From /proc/loadavg: the tasks for each CPU, now or over the last minute, and at least 1. */
export function slowdownOf(loadavg: string, cpus: number): number {
  const [minute = 0, , , now = 0] = loadavg.split(' ').map((field) => Number.parseFloat(field) || 0);
  return Math.min(Math.max(1, minute / cpus, now / cpus), MAX_SLOWDOWN);
}

/** About how many times longer work takes now than on an idle machine. */
export const slowdown = (): number =>
  slowdownOf(
    unlessErrno(['ENOENT', 'EACCES'], () => readFileSync('/proc/loadavg', 'utf8')) ?? '',
    availableParallelism(),
  );

/**
 * Awaits `work` for the equivalent of `idleMs` on an idle machine, so that a busy one does not pass for a broken one.
 * A pause of this process does not count either.
 */
export function patiently<T>(
  work: Promise<T>,
  idleMs: number,
  machine: { readonly clock: Clock; slowdown(): number } = { clock: realClock, slowdown },
): Promise<T> {
  return new Promise((resolve, reject) => {
    let [leftMs, waitedMs] = [idleMs, 0];
    const timer = poll(machine.clock, TICK_MS, () => {
      waitedMs += TICK_MS;
      leftMs -= TICK_MS / machine.slowdown();
      if (leftMs > 0) return;
      timer.stop();
      reject(new Error(`timed out after ${Math.round(waitedMs / 1000)} s`));
    });
    work.then(resolve, reject).finally(() => timer.stop());
  });
}
