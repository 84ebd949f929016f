import { LruMap } from '../../../lib/collections/lru-map.ts';
import { ownBytes } from '../../../lib/own-bytes.ts';
import { StoreDamagedError } from './checksum.ts';
import { applyDelta } from './delta.ts';
import { baseKey, baseOf, decodeHeader, deltaStart, valueStart } from './records.ts';
import type { ReadOptions, Table } from './table.ts';

const CACHED_BASES = 4096;
const CACHED_BYTES = 16 * 2 ** 20;

/** Reads the values of log records. A committed base never changes, so all snapshots share the cache. */
export class Values {
  readonly #file: string;
  readonly #meta: Table<string>;
  readonly #bases = new LruMap<number, Buffer>(CACHED_BASES, undefined, CACHED_BYTES);

  constructor(file: string, meta: Table<string>) {
    this.#file = file;
    this.#meta = meta;
  }

  /** A copy of the value of a verified row. The row is invalid afterwards. */
  of(row: Buffer, read: ReadOptions): Buffer {
    const id = baseOf(row);
    if (id === 0) return copyOf(row, valueStart(row));
    const cached = this.#bases.get(id);
    // Reading the base overwrites the row.
    const record = cached ? row : copyOf(row, 0);
    const base = cached ?? this.#load(id, read);
    const value = base && applyDelta(base, record, deltaStart(record));
    if (value) return value;
    const key = JSON.stringify(decodeHeader(record).key);
    throw new StoreDamagedError(this.#file, `the compression base of ${key} is ${base ? 'wrong' : 'missing'}`);
  }

  #load(id: number, read: ReadOptions): Buffer | undefined {
    const row = this.#meta.get(baseKey(id), read);
    const base = row && ownBytes(row.subarray(0, row.length));
    if (base) this.#bases.set(id, base, base.length);
    return base;
  }
}

function copyOf(row: Buffer, start: number): Buffer {
  const copy = Buffer.allocUnsafe(row.length - start);
  row.copy(copy, 0, start, row.length);
  return copy;
}
