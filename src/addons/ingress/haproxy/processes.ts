import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../../utils/errno.ts';

export const configDirOf = (dir: string): string => join(dir, 'config');

function runsFrom(dir: string, pid: number): boolean {
  try {
    const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
    return command.includes(`haproxy\0-db\0-f\0${configDirOf(dir)}/`);
  } catch (error) {
    if (isErrno(error, 'ENOENT', 'ESRCH', 'EACCES', 'EPERM')) return false;
    throw error;
  }
}

/** The HAProxy processes that were started from `dir`. */
export const proxyProcesses = (dir: string): number[] =>
  readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0 && runsFrom(dir, pid));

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
