import { dirname } from 'node:path';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { isErrorOf } from '../../lib/errors/is-error.ts';
import type { PackageRequire } from '../../lib/package-require.ts';
import type { CodeCache } from './code-cache.ts';
import { damagedPack, type Pack } from './pack.ts';

/** A CommonJS chunk as an entry of the pack. Its code starts on the second line. */
export const wrapChunk = (code: string): Buffer =>
  Buffer.from(`(function (exports, require, module, __filename, __dirname) {\n${code}\n});\n`);

/** `require` for the chunks in `pack`. Stack traces give positions in the pack's file. */
export function chunkLoader(pack: Pack, cache: CodeCache, requireOther: PackageRequire): PackageRequire {
  const modules = new Map<string, { exports: unknown }>();
  const directory = dirname(pack.file);

  function compile(name: string, bytes: Buffer, lineOffset: number) {
    try {
      return cache.compile(name, bytes, { filename: pack.file, lineOffset });
    } catch (error) {
      throw isErrorOf(error, SyntaxError) ? damagedPack(pack.file, error) : error;
    }
  }

  function load(name: string) {
    const chunk = pack.read(name);
    if (!chunk) return { exports: requireOther(name) };
    const script = compile(name, chunk.bytes, chunk.line);
    const module = { exports: {} };
    // Chunks may require each other in a cycle.
    modules.set(name, module);
    try {
      script.runInThisContext()(module.exports, requireChunk, module, pack.file, directory);
    } catch (error) {
      modules.delete(name);
      throw error;
    }
    return module;
  }

  const requireChunk: PackageRequire = (name) => getOrCreate(modules, name, load).exports;
  return requireChunk;
}
