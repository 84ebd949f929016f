// A file with volumes is a series of sections: the objects and keys, each part of a volume, and the list of volumes.
// Each is a gzip member with its own SHA-256, so it can be read without the others. Together they are one tar.gz.
// The file ends with an empty member, whose comment says where the first section ends and the last one starts.
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Plaintext } from './age.ts';
import { type Chunks, type Fill, type Range, writeArchive } from './archive.ts';

/** RFC 1952: a header with FCOMMENT, and after the comment an empty block, its CRC-32 and its size. */
const footerOf = (headEnd: number, listStart: number): string =>
  `\x1f\x8b\x08\x10\0\0\0\0\0\x03skiff-sections ${headEnd} ${listStart}\0\x03${'\0'.repeat(9)}`;
const MAX_FOOTER_BYTES = 80;

export interface Sections {
  /** One at a time. */
  add(fill: Fill): Promise<Range>;
  /** The bytes so far. */
  size(): number;
  /** Also ends when the file cannot be written. */
  readonly signal: AbortSignal;
}

export async function writeSections(
  store: (chunks: Chunks) => Promise<void>,
  fill: (sections: Sections) => Promise<void>,
  outer?: AbortSignal,
): Promise<void> {
  const failed = new AbortController();
  const fail = (error: unknown) => failed.abort(error);
  const signal = AbortSignal.any([failed.signal, ...(outer ? [outer] : [])]);
  const output = new PassThrough({ signal }).on('error', () => {}); // `store` fails with the cause
  const starts: number[] = [];
  let size = 0;
  async function append(chunks: Chunks): Promise<void> {
    for await (const chunk of chunks) {
      size += chunk.length;
      if (!output.write(chunk)) await once(output, 'drain', { signal });
    }
  }
  const storing = store(output.iterator({ destroyOnReturn: false })).catch(fail);
  async function add(fillOne: Fill): Promise<Range> {
    const start = size;
    starts.push(start);
    await writeArchive(append, fillOne, signal).catch(fail);
    signal.throwIfAborted();
    return { start, end: size };
  }
  const end = () => output.end(starts[1] ? footerOf(starts[1], starts.at(-1) ?? 0) : '', 'latin1');
  await fill({ add, size: () => size, signal }).then(end, fail);
  await storing;
  signal.throwIfAborted();
}

/** Undefined for a file that has only one section, is truncated, or was compressed anew. */
export async function findSections({ size, read }: Plaintext): Promise<{ head: Range; list: Range } | undefined> {
  // Verification reports an end that cannot be read.
  const tail = await buffer(read({ start: Math.max(0, size - MAX_FOOTER_BYTES), end: size })).catch(() => undefined);
  const text = tail?.toString('latin1') ?? '';
  const [, headEnd = 0, listStart = 0] = /skiff-sections (\d+) (\d+)/.exec(text)?.map(Number) ?? [];
  if (!text.endsWith(footerOf(headEnd, listStart))) return undefined;
  return { head: { start: 0, end: headEnd }, list: { start: listStart, end: size } };
}
