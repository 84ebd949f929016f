import { fstatSync, readSync } from 'node:fs';
import { StoreDamagedError } from './checksum.ts';

/*
 * A bounds-checked reader of LMDB's file format (data version 2, 64-bit little endian, as bundled with lmdb 3.x).
 * LMDB maps the file and trusts every offset in it, so damage ends the process with SIGBUS or SIGSEGV.
 */
const MAGIC = 0xbeefc0de;
const DATA_VERSION = 2;
const META_BYTES = 160;
const META_PAGES = 2;
const PAGE_HEADER = 24;
const NODE_HEADER = 8;
const OVERFLOW_REFERENCE = 24;
const TREE_BYTES = 48;
const MAX_DEPTH = 32;
/** Pages that were allocated and freed without being written may lie past the end of the file. */
const MAX_UNWRITTEN_PAGES = 2 ** 18;
const pageFlags = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const;
const nodeFlags = { overflow: 1, table: 2 } as const;
/** The free list has integer keys. The other bits of its flags belong to the environment. */
const INTEGER_KEYS = 0x08;
const NO_SUBDIR = 0x4000;

export interface Tree {
  readonly flags: number;
  readonly depth: number;
  readonly entries: number;
  /** -1 for an empty tree. */
  readonly root: number;
}

interface Meta {
  readonly pageSize: number;
  readonly freeList: Tree;
  readonly catalog: Tree;
  readonly lastPage: number;
  readonly transaction: number;
}

/** Both buffers are only valid during the call. */
type Visitor = (key: Buffer, value: Buffer) => void;

interface Walk {
  readonly visit: Visitor;
  readonly compare: (a: Buffer, b: Buffer) => number;
  readonly leafFlags: number;
}

const int64 = (b: Buffer, at: number): number => b.readInt32LE(at + 4) * 2 ** 32 + b.readUInt32LE(at);
const compareIntegers = (a: Buffer, b: Buffer): number => int64(a, 0) - int64(b, 0);

const decodeTree = (b: Buffer, at: number): Tree => ({
  flags: b.readUInt16LE(at + 4),
  depth: b.readUInt16LE(at + 6),
  entries: int64(b, at + 32),
  root: int64(b, at + 40),
});

/** Every method throws StoreDamagedError at the first inconsistency. Each tree can be walked once. */
export class PageReader {
  readonly #file: string;
  readonly #fd: number;
  readonly #meta: Meta;
  readonly #used: Uint8Array;
  /** One reusable buffer for each tree level; level 0 holds overflow pages. */
  readonly #buffers: Buffer[] = [];

  constructor(file: string, fd: number) {
    this.#file = file;
    this.#fd = fd;
    const first = this.#readMeta(0);
    const second = this.#readMeta(first.pageSize);
    const [newest, older] = first.transaction >= second.transaction ? [first, second] : [second, first];
    this.#meta = newest;
    const consistent =
      first.pageSize === second.pageSize &&
      newest.transaction % 2 === (newest === first ? 0 : 1) &&
      older.transaction === Math.max(newest.transaction - 1, 0) &&
      newest.lastPage >= 1 &&
      // A damaged transaction ID would otherwise roll back the last commit unnoticed.
      this.#rootTransaction(newest) >= this.#rootTransaction(older);
    if (!consistent) this.#fail('its two header pages contradict each other');
    if (newest.lastPage > fstatSync(fd).size / newest.pageSize + MAX_UNWRITTEN_PAGES) this.#truncated();
    this.#used = new Uint8Array(newest.lastPage + 1);
  }

  tables(): Map<string, Tree> {
    const tables = new Map<string, Tree>();
    const visit: Visitor = (key, value) => {
      if (value.length !== TREE_BYTES || key.at(-1) !== 0) this.#fail('its list of tables is corrupt');
      tables.set(key.toString('latin1', 0, key.length - 1), decodeTree(value, 0));
    };
    this.#walk(this.#meta.catalog, 0, { visit, compare: Buffer.compare, leafFlags: nodeFlags.table });
    return tables;
  }

  rows(table: Tree, visit: Visitor): void {
    this.#walk(table, 0, { visit, compare: Buffer.compare, leafFlags: 0 });
  }

  /** Call after all tables were walked: a page that is both free and in use would be overwritten by a later commit. */
  checkFreeList(): void {
    const visit: Visitor = (key, list) => {
      const count = key.length === 8 && list.length >= 8 ? int64(list, 0) : -1;
      if (count < 0 || (count + 1) * 8 > list.length) this.#fail('its list of free pages is corrupt');
      // An entry is 0 (unused), a page, or the negated length of a run that starts at the next entry.
      for (let i = 1; i <= count; i++) {
        const entry = int64(list, i * 8);
        if (entry > 0) this.#claim(entry, 1);
        else if (entry < 0) this.#claim(int64(list, ++i * 8), -entry);
      }
    };
    const { freeList } = this.#meta;
    this.#walk(freeList, freeList.flags, { visit, compare: compareIntegers, leafFlags: 0 });
  }

  #walk(tree: Tree, flags: number, walk: Walk): void {
    if (tree.flags !== flags || tree.depth > MAX_DEPTH || (tree.root === -1) !== (tree.depth === 0)) {
      this.#fail('the header of a table is corrupt');
    }
    try {
      const entries = tree.depth === 0 ? 0 : this.#walkPage(tree.root, tree.depth, walk);
      if (entries !== tree.entries) this.#fail(`a table has ${entries} rows instead of ${tree.entries}`);
    } catch (error) {
      if (error instanceof RangeError) this.#fail('a row points outside its page');
      throw error;
    }
  }

  /** Returns the number of rows below the page. Their keys must lie in [low, high). */
  #walkPage(number: number, level: number, walk: Walk, low?: Buffer, high?: Buffer): number {
    const isLeaf = level === 1;
    const page = this.#readPages(number, 1, level, isLeaf ? pageFlags.leaf : pageFlags.branch);
    const nodes = this.#nodes(number, page, isLeaf);
    let rows = 0;
    let previous = low;
    for (const [i, { at, key, data }] of nodes.entries()) {
      // The first key of a branch page is implicit.
      if (isLeaf || i > 0) {
        const ascending = !previous || walk.compare(previous, key) < (i === 0 ? 1 : 0);
        if (!ascending || (high && walk.compare(key, high) >= 0)) this.#fail(`page ${number} has keys out of order`);
        previous = key;
      }
      if (!isLeaf) {
        rows += this.#walkPage(page.readUIntLE(at, 6), level - 1, walk, previous, nodes[i + 1]?.key ?? high);
        continue;
      }
      const flags = page.readUInt16LE(at + 4);
      if ((flags & ~nodeFlags.overflow) !== walk.leafFlags) this.#corrupt(number);
      walk.visit(key, flags & nodeFlags.overflow ? this.#overflow(data, page.readUInt32LE(at)) : data);
      rows++;
    }
    return rows;
  }

  #nodes(number: number, page: Buffer, isLeaf: boolean): { at: number; key: Buffer; data: Buffer }[] {
    const pointersEnd = PAGE_HEADER + page.readUInt16LE(20);
    const nodesStart = PAGE_HEADER + page.readUInt16LE(22);
    if (pointersEnd === PAGE_HEADER || pointersEnd % 2 !== 0 || pointersEnd > nodesStart) this.#corrupt(number);
    const nodes = [];
    let filled = 0;
    for (let pointer = PAGE_HEADER; pointer < pointersEnd; pointer += 2) {
      const at = PAGE_HEADER + page.readUInt16LE(pointer);
      const keyEnd = at + NODE_HEADER + page.readUInt16LE(at + 6);
      let end = keyEnd;
      if (isLeaf) end += page.readUInt16LE(at + 4) & nodeFlags.overflow ? OVERFLOW_REFERENCE : page.readUInt32LE(at);
      if (at < nodesStart || end > page.length) this.#corrupt(number);
      filled += end - at + (end % 2);
      nodes.push({ at, key: page.subarray(at + NODE_HEADER, keyEnd), data: page.subarray(keyEnd, end) });
    }
    if (nodesStart + filled !== page.length) this.#corrupt(number);
    return nodes;
  }

  #overflow(reference: Buffer, bytes: number): Buffer {
    const number = int64(reference, 0);
    const count = int64(reference, 16);
    if (!this.#isCommitted(int64(reference, 8))) this.#corrupt(number);
    const pages = this.#readPages(number, count, 0, pageFlags.overflow);
    if (pages.readUInt32LE(20) !== count || PAGE_HEADER + bytes > pages.length) this.#corrupt(number);
    return pages.subarray(PAGE_HEADER, PAGE_HEADER + bytes);
  }

  #readPages(number: number, count: number, level: number, flags: number): Buffer {
    this.#claim(number, count);
    const { pageSize } = this.#meta;
    let buffer = this.#buffers[level];
    if (!buffer || buffer.length < count * pageSize) {
      buffer = Buffer.allocUnsafeSlow(count * pageSize);
      this.#buffers[level] = buffer;
    }
    const pages = this.#read(buffer.subarray(0, count * pageSize), number * pageSize);
    if (int64(pages, 0) !== number || pages.readUInt16LE(18) !== flags || !this.#isCommitted(int64(pages, 8))) {
      this.#corrupt(number);
    }
    return pages;
  }

  /** LMDB takes a page of a later transaction for one of its own copies, and writes into the read-only map. */
  #isCommitted(transaction: number): boolean {
    return transaction >= 0 && transaction <= this.#meta.transaction;
  }

  #claim(first: number, count: number): void {
    if (first < META_PAGES || count < 1 || first + count > this.#used.length) {
      this.#fail(`it refers to page ${first}, which does not exist`);
    }
    for (let page = first; page < first + count; page++) {
      if (this.#used[page]) this.#fail(`page ${page} is referenced twice`);
      this.#used[page] = 1;
    }
  }

  #readMeta(offset: number): Meta {
    const b = this.#read(Buffer.alloc(META_BYTES), offset);
    const pageSize = b.readUInt32LE(48);
    const freeList = decodeTree(b, 48);
    const valid =
      b.readUInt16LE(18) === pageFlags.meta &&
      b.readUInt32LE(24) === MAGIC &&
      b.readUInt16LE(28) === DATA_VERSION &&
      (freeList.flags & ~NO_SUBDIR) === INTEGER_KEYS &&
      [4096, 8192, 16384, 32768, 65536].includes(pageSize);
    if (!valid) this.#fail('its header is corrupt');
    return { pageSize, freeList, catalog: decodeTree(b, 96), lastPage: int64(b, 144), transaction: int64(b, 152) };
  }

  #rootTransaction({ catalog: { root }, pageSize }: Meta): number {
    if (root < 0) return 0;
    if (!Number.isSafeInteger(root * pageSize)) this.#fail('its header is corrupt');
    return int64(this.#read(Buffer.alloc(PAGE_HEADER), root * pageSize), 8);
  }

  #read(into: Buffer, offset: number): Buffer {
    if (readSync(this.#fd, into, 0, into.length, offset) < into.length) this.#truncated();
    return into;
  }

  #truncated(): never {
    const { size } = fstatSync(this.#fd);
    this.#fail(size === 0 ? 'it is empty' : `it is truncated at ${size} bytes`);
  }

  #corrupt(page: number): never {
    this.#fail(`page ${page} is corrupt`);
  }

  #fail(problem: string): never {
    throw new StoreDamagedError(this.#file, problem);
  }
}
