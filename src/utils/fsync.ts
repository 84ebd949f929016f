import { closeSync, fsyncSync, openSync } from 'node:fs';

/** Flushes a file to disk. For a directory, makes the creation, renaming and removal of its entries durable. */
export function fsyncPath(path: string): void {
  const fd = openSync(path, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
