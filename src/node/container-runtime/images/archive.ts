import { posix } from 'node:path';
import { Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { extract, type Pack, pack } from 'tar-stream';
import { indexFiles } from './archive-index.ts';
import { decompressTar } from './decompress.ts';

const MAX_INDEX_BYTES = 4 * 1024 * 1024;
const MAX_MANIFEST_BYTES = 64 * 1024;
const MAX_MANIFESTS = 1000;

type Files = ReadonlyMap<string, string>;

/**
 * Streams an image archive as a plain tar with its index files rewritten. They come last, so a damaged input never
 * yields an archive that could be imported. With `manifests`, it collects the manifests and nested indexes there, by digest.
 */
export function rewriteArchive(
  input: AsyncIterable<Uint8Array>,
  rewrite: (index: Files) => Files,
  manifests?: Map<string, string>,
): Readable {
  const output = pack();
  copyBlobs(input, output, manifests)
    .then((index) => {
      for (const [name, content] of rewrite(index)) output.entry({ name }, content).on('error', () => {});
      output.finalize();
    })
    .catch((error: Error) => output.destroy(error));
  return Readable.from(output, { objectMode: false });
}

/** Copies everything except the index files, which it returns. */
async function copyBlobs(
  input: AsyncIterable<Uint8Array>,
  output: Pack,
  manifests?: Map<string, string>,
): Promise<Files> {
  const entries = extract();
  const tar = Readable.from(decompressTar(input), { objectMode: false });
  tar.on('data', (chunk: Buffer) => entries.write(chunk) || tar.pause());
  tar.on('end', () => entries.end(undefined));
  tar.on('error', (error) => entries.destroy(error));
  entries.on('drain', () => tar.resume());
  const index = new Map<string, string>();
  try {
    for await (const entry of entries) {
      const { name, size, type, linkname } = entry.header;
      const path = posix.normalize(name);
      if (indexFiles.includes(path)) {
        if (size > MAX_INDEX_BYTES) throw new Error(`its ${path} is larger than ${MAX_INDEX_BYTES} bytes`);
        index.set(path, await text(Readable.from(entry)));
        continue;
      }
      const hash = /^blobs\/sha256\/(\w{64})$/.exec(path)?.[1];
      if (manifests && hash && type === 'file' && size <= MAX_MANIFEST_BYTES) {
        const data = await buffer(Readable.from(entry));
        if (data.includes('"schemaVersion"')) manifests.set(`sha256:${hash}`, String(data));
        if (manifests.size > MAX_MANIFESTS)
          throw new Error(`it has more than ${MAX_MANIFESTS} manifests; save fewer images at once`);
        await new Promise<void>((resolve, reject) => {
          output.entry({ name: path }, data, (error) => (error ? reject(error) : resolve())).on('error', reject);
        });
        continue;
      }
      await new Promise<void>((resolve, reject) => {
        entry.pipe(output.entry({ name: path, size, type, linkname }), (error) => (error ? reject(error) : resolve()));
      });
    }
  } finally {
    tar.destroy();
  }
  return index;
}
