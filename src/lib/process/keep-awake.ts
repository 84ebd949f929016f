import type { ChildProcess } from 'node:child_process';
import { statusOf } from './process-view.ts';

const children = new Set<ChildProcess>();

function resumeStopped(): void {
  for (const child of children) if (statusOf(child.pid ?? 0)?.state === 'T') child.kill('SIGCONT');
}

/** Resumes a child whenever a signal stops it. It is for helpers that answer no probe, so their silence would go unnoticed. */
export function keepAwake(child: ChildProcess): void {
  if (child.pid === undefined) return;
  // The kernel sends SIGCHLD for a stop too, so nothing polls.
  if (!process.listeners('SIGCHLD').includes(resumeStopped)) process.on('SIGCHLD', resumeStopped);
  children.add(child);
  // It may have stopped before there was a listener.
  resumeStopped();
  child.once('exit', () => {
    children.delete(child);
    if (children.size === 0) process.off('SIGCHLD', resumeStopped);
  });
}
