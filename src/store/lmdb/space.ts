import { statfsSync } from 'node:fs';
import { messageOf } from '../../utils/message-of.ts';
import { StoreUnavailableError } from '../store.ts';

const NO_SPACE = 'no space left on device';

export const cannotWrite = (path: string, why: string): StoreUnavailableError =>
  new StoreUnavailableError(`the store cannot write to ${path}: ${why}`);

/** What others may take while a commit goes to disk. */
const SPARE_BYTES = 2 ** 20;
const MAX_SPACE = 2 ** 26;
/** A change copies a page in each of a few trees, and a page above. */
const BYTES_A_CHANGE = 6 * 4096;

/**
 * Throws unless a generous estimate of what a commit adds to the file is free. lmdb 3.5.6 formats the message of a
 * failed write into a buffer that is too short (mdb_page_flush), which can crash the process.
 */
export function requireSpace(path: string, changes: number, bytes: number): void {
  const needed = Math.min(SPARE_BYTES + BYTES_A_CHANGE * changes + bytes, MAX_SPACE);
  if (freeBytes(path) < needed) throw cannotWrite(path, NO_SPACE);
}

/**
 * lmdb rejects with "Commit failed" and a promise of the cause. A full disk it tells with numbers of pages, or, where
 * part of a page did fit, as an input/output error.
 */
export async function commitFailureReason(error: unknown, path: string): Promise<string> {
  const cause = error instanceof Error && 'commitError' in error ? error.commitError : error;
  try {
    await cause;
    return String(error);
  } catch (inner) {
    const message = messageOf(inner);
    const full = /^input\/output error/i.test(message) && freeBytes(path) < SPARE_BYTES;
    return full || /^no space left/i.test(message) ? NO_SPACE : message;
  }
}

function freeBytes(path: string): number {
  const { bavail, bfree, bsize } = statfsSync(path);
  return bsize * (process.getuid?.() === 0 ? bfree : bavail);
}
