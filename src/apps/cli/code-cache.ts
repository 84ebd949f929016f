import { readFileSync } from 'node:fs';
import { Module } from 'node:module';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';
import { isPrivate, readCodeCache, writeCodeCache } from '../../lib/fs/code-cache-files.ts';
import type { PackageRequire } from '../../lib/package-require.ts';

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
export function compileCached(
  filename: string,
  directory: string,
  use: string,
  wrap = (text: string) => text,
): CachedScript {
  const bytes = readFileSync(filename);
  const source = wrap(bytes.toString());
  if (!isPrivate(directory)) return { script: new Script(source, { filename }), save: undefined };
  // By content, because each data directory has its own copy of the program.
  const key = crc32([process.version, ...process.execArgv].join(), crc32(bytes));
  const file = join(directory, `${use}-${key.toString(16)}`);
  // V8 checks only the source's length, and would run a corrupt cache.
  const checksum = (code: Buffer) => crc32(code, key);
  const cachedData = readCodeCache(file, checksum);
  const script = new Script(source, { filename, cachedData });
  const isCached = cachedData && !script.cachedDataRejected;
  return { script, save: isCached ? undefined : () => writeCodeCache(file, script.createCachedData(), checksum) };
}

/** Runs a bundled CommonJS library as `require` would, but with a code cache. */
export function loadCached(
  filename: string,
  require: PackageRequire,
  directory: string,
  use: string,
): Pick<CachedScript, 'save'> & { readonly exports: unknown } {
  const { script, save } = compileCached(filename, directory, use, Module.wrap);
  const module = { exports: {} };
  script.runInThisContext()(module.exports, require, module, filename, dirname(filename));
  return { exports: module.exports, save };
}
