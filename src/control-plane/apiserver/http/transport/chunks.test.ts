import fc from 'fast-check';
import { expect, test } from 'vitest';
import { testSeed } from '../../../../../test/support/seed.ts';
import { CHUNK_BYTES, Chunker, joinParts, PAUSE } from './chunks.ts';

test('chunks hold the same bytes as the parts, also in recycled buffers', () => {
  const chunker = new Chunker(16);
  const part = fc.oneof(fc.string({ unit: 'grapheme', maxLength: 12 }), fc.uint8Array({ maxLength: 40 }));
  fc.assert(
    fc.property(fc.array(part), fc.infiniteStream(fc.boolean()), (parts, recycles) => {
      const sent: Buffer[] = [];
      for (const chunk of chunker.chunks(parts)) {
        const recycle = recycles.next().value;
        sent.push(recycle ? Buffer.from(chunk) : chunk);
        if (recycle) chunker.recycle(chunk);
      }
      expect(sent.slice(0, -1).every(({ length }) => length === 16)).toBe(true);
      expect(Buffer.concat(sent)).toEqual(joinParts(parts));
      expect(joinParts(parts)).toEqual(Buffer.concat(parts.map((one) => Buffer.from(one))));
    }),
    { seed: testSeed(22) },
  );
});

test('filling a large chunk pauses each time its slice is over', () => {
  let produced = 0;
  function* parts() {
    for (; produced < 10 * CHUNK_BYTES; produced += 1024) yield 'x'.repeat(1024);
  }
  const beginSlice = () => {
    const began = produced;
    return {
      get over() {
        return produced - began > 2.5 * CHUNK_BYTES;
      },
    };
  };
  const chunks = [...new Chunker(16 * CHUNK_BYTES).chunks(parts(), beginSlice)];
  expect(chunks.map((chunk) => (chunk === PAUSE ? 'pause' : chunk.length))).toEqual([
    ...['pause', 'pause', 'pause'],
    10 * CHUNK_BYTES,
  ]);
});
