import type { OutputChunk } from 'rolldown';
import { wrapChunk } from '../../src/apps/cli/chunk-loader.ts';
import { encodePack } from '../../src/apps/cli/pack.ts';

/** Joins CommonJS chunks into the file that the launcher reads, and their source maps into one index map. */
export function packChunks(chunks: readonly OutputChunk[]): { pack: Buffer; map: string } {
  const entries = new Map<string, Buffer>();
  const sections = [];
  // The index and the wrapper each take a line.
  let line = 2;
  for (const { fileName, code, map } of chunks) {
    const entry = wrapChunk(code);
    entries.set(`./${fileName}`, entry);
    if (map) sections.push({ offset: { line, column: 0 }, map });
    line += entry.toString().split('\n').length - 1;
  }
  return { pack: encodePack(entries), map: JSON.stringify({ version: 3, sections }) };
}
