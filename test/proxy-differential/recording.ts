/** A file holds one recording on each line, as JSON, and is compressed with Brotli. */

import { readFileSync, writeFileSync } from 'node:fs';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { Recording } from './compare.ts';

export function writeRecordings(file: string, recordings: readonly Recording[]): void {
  const text = recordings.map((recording) => JSON.stringify(recording)).join('\n');
  writeFileSync(file, brotliCompressSync(text, { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } }));
}

export const readRecordings = (file: string): Recording[] =>
  brotliDecompressSync(readFileSync(file))
    .toString()
    .split('\n')
    .map((line) => JSON.parse(line));
