import { lstatSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { makeDirectorySync } from './make-directory.ts';
import { replaceFile } from './replace-file.ts';

/** Each build and Node version adds files of a few megabytes. */
const MAX_FILES = 32;

export const codeCacheDirectory = (): string => join(tmpdir(), `skiff-code-${process.getuid?.()}`);

/** Write access to the cache allows running code as this user. */
export function isPrivate(directory: string): boolean {
  try {
    makeDirectorySync(directory, 0o700);
    const found = lstatSync(directory);
    return found.isDirectory() && found.uid === process.getuid?.() && (found.mode & 0o077) === 0;
  } catch {
    return false;
  }
}

export function writeCodeCache(file: string, bytes: Buffer): void {
  replaceFile(file, bytes, { durability: 'unsynced' });
  removeOldest(dirname(file));
}

function removeOldest(directory: string): void {
  const files = readdirSync(directory)
    .filter((name) => /^[a-z-]+-[0-9a-f]{1,8}$/.test(name))
    .map((name) => join(directory, name))
    .map((file) => ({ file, written: statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((a, b) => b.written - a.written);
  for (const { file } of files.slice(MAX_FILES)) rmSync(file, { force: true });
}
