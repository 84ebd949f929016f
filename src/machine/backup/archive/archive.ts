// The container of a backup: a gzipped tar whose last entry is a SHA-256 over the entries since the previous one.
import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createGzip } from 'node:zlib';
import { extract, type Header, type Pack, pack } from 'tar-stream';
import * as v from 'valibot';
import { recordOf, validate } from '../../../lib/validate.ts';

const DIGEST_ENTRY = 'sha256';
const PADDING_BYTES = 2 ** 16;
const CHUNK_BYTES = 256 * 1024;
/** tar-stream clamps larger IDs in the basic header. */
const MAX_HEADER_ID = 0o777777;
const ENTRY_TYPES = ['file', 'directory', 'symlink', 'link'] as const;

export interface EntryHeader {
  /** File names need not be UTF-8, so `name` and `target` hold one character per byte (latin1). */
  readonly name: string;
  /** The target of a symlink or hard link; otherwise "". */
  readonly target: string;
  readonly type: (typeof ENTRY_TYPES)[number];
  readonly size: number;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Whole seconds since the epoch. */
  readonly mtime: number;
}

export interface Entry extends EntryHeader {
  readonly body: Iterable<Buffer> | AsyncIterable<Buffer>;
}

export type Chunks = AsyncIterable<Uint8Array>;

/** Entries are added one at a time. */
export type AddEntry = (entry: Entry) => Promise<void>;

/** With "continued" the tar archive gets no end, so that another can follow. */
export type Fill = (add: AddEntry) => Promise<'continued' | undefined> | Promise<void>;

/** Of bytes; `end` is not included. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

export const nameBytes = (name: string): Buffer => Buffer.from(name, 'latin1');
export const quotedName = (name: string): string => JSON.stringify(nameBytes(name).toString());

export function fileEntry(name: string, content: Buffer, nowMs: number): Entry {
  const owner = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  return {
    name,
    target: '',
    type: 'file',
    size: content.length,
    mode: 0o600,
    ...owner,
    mtime: Math.floor(nowMs / 1000),
    body: [content],
  };
}

const digestLine = ({ name, target, type, size, mode, uid, gid, mtime }: EntryHeader): string =>
  JSON.stringify([name, target, type, size, mode, uid, gid, mtime]);

export async function writeArchive(
  store: (chunks: Chunks) => Promise<void>,
  fill: Fill,
  signal?: AbortSignal,
): Promise<void> {
  const tar = pack();
  const hash = createHash('sha256');
  const add: AddEntry = (entry) => {
    hash.update(digestLine(entry));
    return packEntry(tar, entry, (chunk) => hash.update(chunk));
  };
  const produce = async () => {
    const isContinued = await fill(add);
    await packEntry(tar, fileEntry(DIGEST_ENTRY, Buffer.from(hash.digest('hex')), 1000), () => {});
    if (isContinued) tar.push(null);
    else tar.finalize();
  };
  const producing = produce().catch((error: Error) => tar.destroy(error));
  try {
    // The fastest level, because the store's snapshot stays open meanwhile.
    await pipeline(Readable.from(tar, { objectMode: false }), createGzip({ level: 1, chunkSize: CHUNK_BYTES }), store, {
      signal,
    });
  } finally {
    tar.destroy();
    await producing;
  }
}

async function packEntry(tar: Pack, entry: Entry, onChunk: (chunk: Buffer) => void): Promise<void> {
  const done = Promise.withResolvers<Error | null | undefined>();
  const sink = tar.entry(toTar(entry), done.resolve);
  let resume = () => {};
  sink.on('drain', () => resume());
  sink.on('close', () => resume());
  sink.on('error', done.resolve);
  for await (const chunk of entry.body) {
    if (sink.destroying) break;
    onChunk(chunk);
    if (sink.write(chunk)) continue;
    await new Promise<void>((resolve) => {
      resume = resolve;
    });
  }
  if (entry.type === 'file') sink.end(undefined);
  const error = await done.promise;
  if (error) throw error;
}

function toTar({ name, target, type, size, mode, uid, gid, mtime }: EntryHeader): Partial<Header> & { name: string } {
  const fitsHeader = mtime >= 0 && mtime < 2 ** 31;
  const pax = {
    ...(Math.max(uid, gid) > MAX_HEADER_ID && { uid, gid }),
    ...(!fitsHeader && { mtime }),
    ...(!isUtf8(nameBytes(name)) && { 'SKIFF.path': name }),
    ...(!isUtf8(nameBytes(target)) && { 'SKIFF.linkpath': target }),
  };
  return {
    name: nameBytes(name).toString(),
    linkname: nameBytes(target).toString(),
    type,
    size,
    // tar-stream would replace mode 0 with a default. It masks this bit off.
    mode: mode | constants.S_IFREG,
    uid,
    gid,
    mtime: new Date(fitsHeader ? mtime * 1000 : 0),
    ...(Object.keys(pax).length > 0 && { pax }),
  };
}

const paxSchema = recordOf(v.string());

function fromTar(header: Header): EntryHeader {
  const type = ENTRY_TYPES.find((known) => known === header.type);
  if (!type) throw new Error(`entry ${JSON.stringify(header.name)} has the unsupported type ${header.type}`);
  const pax = validate(paxSchema, header.pax);
  return {
    name: pax['SKIFF.path'] ?? Buffer.from(header.name).toString('latin1'),
    target: pax['SKIFF.linkpath'] ?? Buffer.from(header.linkname ?? '').toString('latin1'),
    type,
    size: header.size,
    mode: header.mode,
    uid: Number(pax.uid ?? header.uid),
    gid: Number(pax.gid ?? header.gid),
    mtime: Number(pax.mtime ?? header.mtime.getTime() / 1000),
  };
}

/** The bytes of an open file before `limit`. The file stays open. */
export async function* fileChunks(
  file: FileHandle,
  limit = Number.POSITIVE_INFINITY,
  start = 0,
): AsyncIterable<Buffer> {
  for (let position = start; position < limit; ) {
    const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, limit - position));
    const { bytesRead } = await file.read(buffer, 0, buffer.length, position);
    if (bytesRead === 0) return;
    position += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}

/** The size is already in the archive, so a file that shrinks is padded with zeros. */
export async function* exactChunks(file: FileHandle, size: number): AsyncIterable<Buffer> {
  let left = size;
  for await (const chunk of fileChunks(file, size)) {
    left -= chunk.length;
    yield chunk;
  }
  for (; left > 0; left -= PADDING_BYTES) yield Buffer.alloc(Math.min(left, PADDING_BYTES));
}

/** gzip's CRC-32 is always checked. The SHA-256 can take twice as long as decompression. */
export type Checksum = 'crc32' | 'sha256';

/** Yields the entries; read a body completely or not at all. The checksums are verified when the iteration ends. */
export async function* readArchive(
  chunks: Chunks,
  signal?: AbortSignal,
  checksum: Checksum = 'sha256',
): AsyncIterable<Entry> {
  const tar = extract();
  const plain = new PassThrough();
  plain.on('data', (chunk: Buffer) => tar.write(chunk) || plain.pause()).on('end', () => tar.end(undefined));
  tar.on('drain', () => plain.resume());
  const feeding = pipeline(chunks, createGunzip({ chunkSize: CHUNK_BYTES }), plain, { signal }).catch((error: Error) =>
    tar.destroy(error),
  );
  let hash = checksum === 'sha256' ? createHash('sha256') : undefined;
  let verified = false;
  try {
    for await (const source of tar) {
      const header = fromTar(source.header);
      const isDigest = header.name === DIGEST_ENTRY;
      if (!isDigest) hash?.update(digestLine(header));
      const body = (async function* () {
        for await (const chunk of source) {
          if (!Buffer.isBuffer(chunk)) throw new TypeError('tar-stream returned a chunk that is not a Buffer');
          if (!isDigest) hash?.update(chunk);
          yield chunk;
        }
      })();
      const digest = isDigest ? (await readBody({ ...header, body }, 64)).toString() : undefined;
      verified = isDigest && (!hash || hash.digest('hex') === digest);
      if (!isDigest) yield { ...header, body };
      else if (!verified) break;
      else hash &&= createHash('sha256');
      for await (const _ of body);
    }
    if (!verified) throw new Error('its SHA-256 checksum is missing or wrong');
  } finally {
    plain.destroy();
    await feeding;
  }
}

export async function readBody(entry: Entry, maxBytes: number): Promise<Buffer> {
  if (entry.type !== 'file' || entry.size > maxBytes) {
    throw new Error(`entry ${quotedName(entry.name)} is not a file of at most ${maxBytes} bytes`);
  }
  const chunks: Buffer[] = [];
  for await (const chunk of entry.body) chunks.push(chunk);
  return Buffer.concat(chunks);
}
