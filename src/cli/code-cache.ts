import { lstatSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';
import { makeDirectorySync } from '../utils/fs/make-directory.ts';

const CHECKSUM_BYTES = 4;
/** Each build and Node version adds files of a few megabytes. */
const MAX_FILES = 32;

export interface CachedScript {
  readonly script: Script;
  /** Saves the script's code cache for the next start. Undefined if this start used a cache. */
  readonly save: (() => void) | undefined;
}

/**
 * Compiles a file with the V8 code cache that an earlier run saved in `directory`. Node's own compile cache is taken
 * before the program runs, so it lacks the thousands of functions called at startup. Each `use` has its own cache. An
 * unreadable, untrusted or unwritable cache only costs time.
 */
export function compileCached(filename: string, directory: string, use: string): CachedScript {
  const bytes = readFileSync(filename);
  const source = bytes.toString();
  if (!isPrivate(directory)) return { script: new Script(source, { filename }), save: undefined };
  // By content, because each data directory has its own copy of the program.
  const key = crc32([process.version, ...process.execArgv].join(), crc32(bytes));
  const file = join(directory, `${use}-${key.toString(16)}`);
  // V8 checks only the source's length, and would run a corrupt cache.
  const checksum = (code: Buffer) => crc32(code, key);
  const cachedData = read(file, checksum);
  const script = new Script(source, { filename, cachedData });
  const isCached = cachedData && !script.cachedDataRejected;
  return { script, save: isCached ? undefined : () => write(file, script.createCachedData(), checksum) };
}

/** Write access to the cache allows running code as this user. */
function isPrivate(directory: string): boolean {
  try {
    makeDirectorySync(directory, 0o700);
    const found = lstatSync(directory);
    return found.isDirectory() && found.uid === process.getuid?.() && (found.mode & 0o077) === 0;
  } catch {
    return false;
  }
}

function read(file: string, checksum: (code: Buffer) => number): Buffer | undefined {
  try {
    const bytes = readFileSync(file);
    const code = bytes.subarray(0, -CHECKSUM_BYTES);
    return bytes.readUInt32LE(code.length) === checksum(code) ? code : undefined;
  } catch {
    return undefined;
  }
}

function write(file: string, code: Buffer, checksum: (code: Buffer) => number): void {
  const bytes = Buffer.concat([code], code.length + CHECKSUM_BYTES);
  bytes.writeUInt32LE(checksum(code), code.length);
  const temporary = `${file}.${process.pid}`;
  try {
    try {
      writeFileSync(temporary, bytes, { mode: 0o600, flag: 'wx' });
      renameSync(temporary, file);
      removeOldest(dirname(file));
    } finally {
      rmSync(temporary, { force: true });
    }
  } catch {
    // The next start compiles again.
  }
}

function removeOldest(directory: string): void {
  const files = readdirSync(directory)
    .filter((name) => /^[a-z-]+-[0-9a-f]{1,8}$/.test(name))
    .map((name) => join(directory, name))
    .map((file) => ({ file, written: statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0 }))
    .sort((a, b) => b.written - a.written);
  for (const { file } of files.slice(MAX_FILES)) rmSync(file, { force: true });
}
