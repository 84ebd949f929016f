// Reads a bbolt file, the database of etcd and of containerd, without its owner and its lock.
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

const MAGIC = 0xed0cdaed;
/** Of a page's header, of one of its elements, and of a bucket's header. */
const STRUCT_BYTES = 16;
const [BRANCH_PAGE, LEAF_PAGE, FREELIST_PAGE] = [1, 2, 16];
const NO_FREELIST = 2n ** 64n - 1n;
/** The second header is one page into the file. */
const HEADER_POSITIONS = [0, 4 << 10, 16 << 10, 64 << 10];
/** Bounds the work on a large or damaged file. */
const MAX_BYTES = 16 << 20;

class LimitError extends RangeError {}

interface Entry {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isBucket: boolean;
}

const fnv1a = (bytes: Buffer) =>
  bytes.reduce((hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n), 0xcbf29ce484222325n);

/** Commits alternate between two headers, and the newest intact one counts. */
function readHeader(fd: number) {
  const headers = HEADER_POSITIONS.flatMap((position) => {
    const meta = Buffer.alloc(64);
    readSync(fd, meta, 0, meta.length, position + STRUCT_BYTES);
    const at = (offset: number) => meta.readBigUInt64LE(offset);
    const pageSize = meta.readUInt32LE(8);
    const isIntact = meta.readUInt32LE(0) === MAGIC && at(56) === fnv1a(meta.subarray(0, 56));
    return isIntact && position <= pageSize ? { pageSize, root: at(16), freelist: at(32), transaction: at(48) } : [];
  });
  return headers.sort((a, b) => Number(b.transaction - a.transaction))[0];
}

/** The file as of one commit. Its methods throw a RangeError for damage. */
class Tree {
  readonly #fd: number;
  readonly #header: NonNullable<ReturnType<typeof readHeader>>;
  readonly #size: number;
  #budget = MAX_BYTES;

  constructor(fd: number, header = readHeader(fd)) {
    if (!header) throw new RangeError('it has no valid header');
    this.#fd = fd;
    this.#header = header;
    this.#size = fstatSync(fd).size;
  }

  /** Without a bucket, those of the top level. */
  entries(bucket?: Buffer): Iterable<Entry> {
    const root = bucket?.readBigUInt64LE(0) ?? this.#header.root;
    // A small bucket has no root page: its page follows its header.
    return this.#entriesOf(bucket && root === 0n ? bucket.subarray(STRUCT_BYTES) : this.#page(root));
  }

  verify(bucket?: Buffer): void {
    const { freelist } = this.#header;
    if (!bucket && freelist !== NO_FREELIST && this.#page(freelist).readUInt16LE(8) !== FREELIST_PAGE)
      throw new RangeError('its list of free pages is invalid');
    for (const { isBucket, value } of this.entries(bucket)) if (isBucket) this.verify(value);
  }

  *#entriesOf(page: Buffer): Iterable<Entry> {
    const [type, count] = [page.readUInt16LE(8), page.readUInt16LE(10)];
    if (type !== BRANCH_PAGE && type !== LEAF_PAGE) throw new RangeError('a page has no keys');
    for (let at = STRUCT_BYTES; at <= count * STRUCT_BYTES; at += STRUCT_BYTES) {
      if (type === BRANCH_PAGE) {
        yield* this.#entriesOf(this.#page(page.readBigUInt64LE(at + 8)));
        continue;
      }
      const key = at + page.readUInt32LE(at + 4);
      const value = key + page.readUInt32LE(at + 8);
      const end = value + page.readUInt32LE(at + 12);
      if (end > page.length) throw new RangeError('a value is outside its page');
      yield { key: page.subarray(key, value), value: page.subarray(value, end), isBucket: page.readUInt32LE(at) === 1 };
    }
  }

  #page(id: bigint): Buffer {
    const { pageSize } = this.#header;
    const position = Number(id) * pageSize;
    const first = this.#read(position, pageSize);
    if (first.readBigUInt64LE(0) !== id) throw new RangeError(`page ${id} is overwritten`);
    const overflow = first.readUInt32LE(12);
    return overflow === 0 ? first : this.#read(position, (overflow + 1) * pageSize);
  }

  #read(position: number, length: number): Buffer {
    if (position + length > this.#size) throw new RangeError('it is cut short');
    this.#budget -= length;
    if (this.#budget < 0) throw new LimitError('it is too large');
    const bytes = Buffer.alloc(length);
    readSync(this.#fd, bytes, 0, length, position);
    return bytes;
  }
}

function withFile<T>(file: string, read: (fd: number) => T): T {
  const fd = openSync(file, 'r');
  try {
    return read(fd);
  } finally {
    closeSync(fd);
  }
}

interface Bucket {
  readonly entries: Map<string, Buffer>;
  /** A nested bucket, which is empty if it is absent. */
  open(...path: readonly string[]): Bucket;
}

function bucketOf(tree: Tree, found: Iterable<Entry>): Bucket {
  const entries = new Map([...found].map(({ key, value }) => [key.toString('latin1'), value]));
  const bucket: Bucket = {
    entries,
    open: (name, ...rest) =>
      name === undefined
        ? bucket
        : bucketOf(tree, entries.has(name) ? tree.entries(entries.get(name)) : []).open(...rest),
  };
  return bucket;
}

/** Lets `read` walk the small buckets of one commit. Throws a RangeError for damage. */
export const readBolt = <T>(file: string, read: (root: Bucket) => T): T =>
  withFile(file, (fd) => {
    const tree = new Tree(fd);
    return read(bucketOf(tree, tree.entries()));
  });

/** The keys and values of a small, perhaps nested bucket; none if it is absent. Throws a RangeError for damage. */
export const readBucket = (file: string, ...path: readonly string[]): Map<string, Buffer> =>
  readBolt(file, (root) => root.open(...path).entries);

/** What is wrong with the first 16 MiB of the file's structure. Values have no checksums. The file may be in use. */
export const boltDamage = (file: string): string | undefined =>
  withFile(file, (fd) => {
    const header = readHeader(fd);
    try {
      new Tree(fd, header).verify();
      return undefined;
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      // Later commits reuse the pages.
      const isCertain = !(error instanceof LimitError) && readHeader(fd)?.transaction === header?.transaction;
      return isCertain ? error.message : undefined;
    }
  });
