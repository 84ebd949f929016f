import { finished } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createGzip } from 'node:zlib';
import { Chunker, PAUSE } from '../transport/chunks.ts';

/** As in kube-apiserver, speed matters more than ratio. */
export const gzipOptions = { level: 1, chunkSize: 64 * 1024 };
/** Smaller responses are not compressed, as in kube-apiserver. */
export const COMPRESS_FROM = 128 * 1024;

/** A full chunk of either size is worth compressing. */
const smallChunker = new Chunker(COMPRESS_FROM + 1);
const largeChunker = new Chunker(1024 * 1024);
export const MAX_LARGE_RESPONSES = 2;
let largeResponses = 0;

/**
 * Each chunk is a round trip to the thread pool, so large ones save CPU time. No request counts their memory, so only a
 * few responses get them at a time.
 */
export async function withGzipChunker(respond: (chunker: Chunker) => Promise<void>): Promise<void> {
  if (largeResponses >= MAX_LARGE_RESPONSES) return respond(smallChunker);
  largeResponses++;
  try {
    await respond(largeChunker);
  } finally {
    largeResponses--;
  }
}

/** Compresses chunks as the result is read, and returns them to their chunker. A PAUSE is passed on. */
export async function* gzipStream(chunks: Iterable<Uint8Array>, chunker?: Chunker): AsyncGenerator<Uint8Array, void> {
  const gzip = createGzip(gzipOptions);
  const output: Buffer[] = [];
  gzip.on('data', (bytes: Buffer) => output.push(bytes));
  // The callback of `write` and `finished` report errors.
  gzip.on('error', () => {});
  const write = promisify((chunk: Uint8Array, done: (error: unknown) => void) => gzip.write(chunk, done));
  try {
    for (const chunk of chunks) {
      if (chunk === PAUSE) yield PAUSE;
      else {
        await write(chunk);
        chunker?.recycle(chunk);
        yield* output.splice(0);
      }
    }
    await finished(gzip.end());
    yield* output;
  } finally {
    gzip.destroy();
  }
}
