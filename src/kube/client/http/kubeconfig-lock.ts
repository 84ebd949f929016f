import { closeSync, lstatSync, openSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { isErrno } from '../../../lib/errors/errno.ts';
import { makeDirectorySync } from '../../../lib/fs/make-directory.ts';

/** An edit takes milliseconds. */
const MAX_WAIT_MS = 5000;
const POLL_MS = 20;

/** Runs `edit` while holding FILE.lock, as kubectl and kind do, so that concurrent edits do not overwrite each other. */
export function withKubeconfigLock(file: string, edit: () => void): void {
  const lock = `${file}.lock`;
  makeDirectorySync(dirname(file), 0o700);
  const isHeld = acquire(lock);
  try {
    edit();
  } finally {
    if (isHeld) rmSync(lock, { force: true });
  }
}

/** False where nobody can create the lock, as beside a symlink in a read-only directory. */
function acquire(lock: string): boolean {
  for (let waited = 0; ; waited += POLL_MS) {
    try {
      closeSync(openSync(lock, 'wx', 0o600));
      return true;
    } catch (error) {
      if (isErrno(error, 'EROFS', 'EACCES')) return false;
      if (!isErrno(error, 'EEXIST')) throw error;
    }
    const age = Date.now() - (lstatSync(lock, { throwIfNoEntry: false })?.mtimeMs ?? Date.now());
    if (Math.max(waited, age) > MAX_WAIT_MS)
      throw new Error(`${lock} exists: delete it if no other program is editing the kubeconfig`);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_MS);
  }
}
