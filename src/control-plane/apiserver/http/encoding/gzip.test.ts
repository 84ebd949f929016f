import { randomBytes } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { testSeed } from '../../../../../test/support/seed.ts';
import { Chunker, PAUSE } from '../transport/chunks.ts';
import { COMPRESS_FROM, gzipStream, MAX_LARGE_RESPONSES, withGzipChunker } from './gzip.ts';

test('any sequence of parts is one valid gzip stream, with its pauses', async () => {
  const chunker = new Chunker(COMPRESS_FROM);
  const piece = fc.tuple(fc.uint8Array({ minLength: 1 }), fc.constantFrom(0, 1, 300, COMPRESS_FROM, 300_000));
  await fc.assert(
    fc.asyncProperty(fc.array(piece, { maxLength: 5 }), async (pieces) => {
      const parts = pieces.map(([pattern, length]) => (length === 0 ? PAUSE : Buffer.alloc(length, pattern)));
      const sent: Uint8Array[] = [];
      for await (const bytes of gzipStream(chunker.chunks(parts), chunker)) sent.push(bytes);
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

test('only a few responses at a time get large chunks, and one that fails gives them up', async () => {
  const sizes: number[] = [];
  const { promise: stalled, reject } = Promise.withResolvers<void>();
  const respond = (done: Promise<void>) =>
    withGzipChunker(({ size }) => {
      sizes.push(size);
      return done;
    });
  const open = Array.from({ length: MAX_LARGE_RESPONSES + 1 }, () => respond(stalled));
  reject(new Error('the client is gone'));
  await Promise.allSettled(open);
  await respond(Promise.resolve());
  expect(sizes).toEqual([2 ** 20, 2 ** 20, COMPRESS_FROM + 1, 2 ** 20]);
});
