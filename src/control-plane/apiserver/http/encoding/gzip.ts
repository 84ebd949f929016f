import { finished } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createGzip } from 'node:zlib';
import { Chunker, PAUSE } from '../transport/chunks.ts';

/** As in kube-apiserver, speed matters more than ratio. */
export const GZIP_LEVEL = 1;
/** Smaller responses are not compressed, as in kube-apiserver. */
export const COMPRESS_FROM = 128 * 1024;
export const gzipChunker = new Chunker(COMPRESS_FROM);

/** Compresses chunks from `gzipChunker` as the result is read, and recycles them. A PAUSE is passed on. */
export async function* gzipStream(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const gzip = createGzip({ level: GZIP_LEVEL, chunkSize: 64 * 1024 });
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
        gzipChunker.recycle(chunk);
        yield* output.splice(0);
      }
    }
    await finished(gzip.end());
    yield* output;
  } finally {
    gzip.destroy();
  }
}
