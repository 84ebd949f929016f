import { join } from 'node:path';
import { isErrno } from '../../../lib/errors/errno.ts';
import { allProcesses, commandLineOf, worksBelow } from '../../../lib/process/process-view.ts';

export const configDirOf = (dir: string): string => join(dir, 'config');

/** HAProxy works in its configuration directory, and after chroot in the jail beside it. */
export const runsFrom = (dir: string, pid: number): boolean =>
  commandLineOf(pid)
    .join('\0')
    .includes(`haproxy\0-db\0-f\0${configDirOf(dir)}/`) && worksBelow(pid, dir);

/** The HAProxy processes that were started from `dir`. */
export const proxyProcesses = (dir: string): number[] => allProcesses().filter((pid) => runsFrom(dir, pid));

/** Returns false if the process has ended; its pid may belong to another one by now. */
export function signalProxy(dir: string, pid: number, signal: NodeJS.Signals): boolean {
  try {
    return runsFrom(dir, pid) && process.kill(pid, signal);
  } catch (error) {
    if (isErrno(error, 'ESRCH')) return false;
    throw error;
  }
}

export function killProxy(dir: string): void {
  for (const pid of proxyProcesses(dir)) signalProxy(dir, pid, 'SIGKILL');
}
