import { readdirSync, readFileSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';
import { isErrno } from '../errors/errno.ts';

/** Four threads at this nice value weigh less than half of the main thread. */
const NICE_INCREMENT = 10;

/** Lowers the CPU priority of V8's collector and compiler threads. Needs Linux, and a Node that names its threads. */
export function deprioritizeHelperThreads(): void {
  const nice = Math.min(getPriority() + NICE_INCREMENT, constants.priority.PRIORITY_LOW);
  for (const id of readdirSync('/proc/self/task')) {
    try {
      if (readFileSync(`/proc/self/task/${id}/comm`, 'latin1') === 'V8Worker\n') setPriority(Number(id), nice);
    } catch (error) {
      // Another thread has just exited.
      if (!isErrno(error, 'ENOENT', 'ESRCH')) throw error;
    }
  }
}
