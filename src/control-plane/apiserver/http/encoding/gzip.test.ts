import { randomBytes } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { testSeed } from '../../../../../test/support/seed.ts';
import { PAUSE } from '../transport/chunks.ts';
import { COMPRESS_FROM, gzipChunker, gzipStream } from './gzip.ts';

test('any sequence of parts is one valid gzip stream, with its pauses', async () => {
  const piece = fc.tuple(fc.uint8Array({ minLength: 1 }), fc.constantFrom(0, 1, 300, COMPRESS_FROM, 300_000));
  await fc.assert(
    fc.asyncProperty(fc.array(piece, { maxLength: 5 }), async (pieces) => {
      const parts = pieces.map(([pattern, length]) => (length === 0 ? PAUSE : Buffer.alloc(length, pattern)));
      const sent: Uint8Array[] = [];
      for await (const bytes of gzipStream(gzipChunker.chunks(parts))) sent.push(bytes);
      expect(gunzipSync(Buffer.concat(sent)).equals(Buffer.concat(parts))).toBe(true);
      expect(sent.filter((bytes) => bytes === PAUSE)).toEqual(parts.filter((part) => part === PAUSE));
    }),
    { seed: testSeed(22), numRuns: 40 },
  );
});

test('input is taken only as the output is read', async () => {
  let taken = 0;
  function* endless() {
    for (; ; taken++) yield randomBytes(COMPRESS_FROM);
  }
  let read = 0;
  for await (const { length } of gzipStream(endless())) {
    read += length;
    if (read > 4 * COMPRESS_FROM) break;
  }
  expect(taken).toBeLessThanOrEqual(6);
});
