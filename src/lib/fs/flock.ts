import { spawn } from 'node:child_process';

/**
 * Runs flock(1) with `flags` on an open file, and returns whether it got the lock. The lock belongs to the open file
 * description, which flock shares with this process, so it lasts until the file is closed or this process ends.
 */
export function flock(file: number, flags: readonly string[]): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const child = spawn('flock', [...flags, '3'], { stdio: ['ignore', 'ignore', 'inherit', file] });
    child.once('error', reject);
    child.once('close', (code) => resolve(code === 0));
  });
}
