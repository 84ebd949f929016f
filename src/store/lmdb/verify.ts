import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { ConfigurationError } from '../../utils/errors/configuration-error.ts';
import { hasValidChecksum, StoreDamagedError } from './checksum.ts';
import { PageReader, type Tree } from './pages.ts';
import { decodeHeader, FORMAT, TABLE_NAMES } from './records.ts';

/** Covers both header pages at the largest page size. */
const HEADER_BYTES = 2 ** 17;

/**
 * - `full`: every page in use, every checksum and the free list; needed before writing.
 * - `structure`: only what LMDB needs to read without crashing. Rows are still checked when they are read, so a store
 *   whose damage is confined to history or the free list can be backed up.
 */
export type Depth = 'full' | 'structure';

/** Checks a store file without mapping it. Throws StoreDamagedError. The caller must keep writers from reusing pages. */
export function verifyFile(file: string, depth: Depth): void {
  const fd = openSync(file, 'r');
  try {
    verify(file, fd, depth);
  } finally {
    closeSync(fd);
  }
}

/** Like `verifyFile`, but returns false where the check failed while another process was committing. */
export function verifyFileIfIdle(file: string, depth: Depth): boolean {
  const fd = openSync(file, 'r');
  try {
    if (!fstatSync(fd).isFile()) throw new StoreDamagedError(file, 'it is not a regular file');
    const before = readHeader(fd);
    try {
      verify(file, fd, depth);
      return true;
    } catch (error) {
      if (readHeader(fd).equals(before)) throw error;
      return false;
    }
  } finally {
    closeSync(fd);
  }
}

function readHeader(fd: number): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  readSync(fd, header, 0, HEADER_BYTES, 0);
  return header;
}

function verify(file: string, fd: number, depth: Depth): void {
  const pages = new PageReader(file, fd);
  const tables = pages.tables();
  // Format 1 created its tables in place, so an interrupted first start left some or all of them, empty.
  if ([...tables.values()].every(({ entries, root }) => entries === 0 && root === -1)) return;
  const table = (name: string): Tree => {
    const tree = tables.get(name);
    if (!tree) throw new StoreDamagedError(file, `the table "${name}" is missing`);
    return tree;
  };
  const checksums = verifyMeta(file, pages, table('meta')) > 1 && depth === 'full';
  for (const name of TABLE_NAMES) {
    if (name === 'meta') continue;
    pages.rows(table(name), (key, row) => {
      if (!checksums || hasValidChecksum(key, row)) return;
      const where =
        name === 'log' ? `a record of ${JSON.stringify(decodeHeader(row).key.slice(0, 200))}` : `the table "${name}"`;
      throw new StoreDamagedError(file, `checksum mismatch in ${where}`);
    });
  }
  if (depth === 'full') pages.checkFreeList();
}

/** Returns the file's format. */
function verifyMeta(file: string, pages: PageReader, meta: Tree): number {
  const rows = new Map<string, Buffer>();
  pages.rows(meta, (key, row) => rows.set(key.toString(), Buffer.from(row)));
  const format = rows.get('format');
  if (format?.length === 4 && format.readUInt32LE(0) === 1 && rows.has('state')) return 1;
  if (!format || [...rows].some(([key, row]) => !hasValidChecksum(Buffer.from(key), row))) {
    throw new StoreDamagedError(file, 'checksum mismatch in the table "meta"');
  }
  if (format.readUInt32LE(0) !== FORMAT) {
    throw new ConfigurationError(
      `${file} has format ${format.readUInt32LE(0)} and this version of Skiff reads formats up to ${FORMAT}: upgrade Skiff`,
    );
  }
  return FORMAT;
}
