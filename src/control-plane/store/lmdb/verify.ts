import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { CHECKSUM_BYTES, hasValidChecksum, hasValidChecksumAt, StoreDamagedError } from './checksum.ts';
import { PageReader, type Row, type Tree } from './pages.ts';
import { baseKey, baseOf, decodeHeader, decodeUses, FORMAT, TABLE_NAMES, usesKey } from './records.ts';

/** Covers both header pages at the largest page size. */
const HEADER_BYTES = 2 ** 17;
/** Enough for every row but the bases. */
const META_ROW_BYTES = 64;

/**
 * - `full`: every page in use, every checksum and the free list; needed before writing.
 * - `structure`: only what LMDB needs to read without crashing. Rows are still checked when they are read, so a store
 *   whose damage is confined to history or the free list can be backed up.
 * - `header`: only the header pages and the list of tables, which takes no time.
 */
export type Depth = 'full' | 'structure' | 'header';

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
  if (depth === 'header') return;
  // Format 1 created its tables in place, so an interrupted first start left some or all of them, empty.
  if ([...tables.values()].every(({ entries, root }) => entries === 0 && root === -1)) return;
  const table = (name: string): Tree => {
    const tree = tables.get(name);
    if (!tree) throw new StoreDamagedError(file, `the table "${name}" is missing`);
    return tree;
  };
  const meta = readMeta(file, pages, table('meta'));
  const checksums = meta !== undefined && depth === 'full';
  const uses = new Map<number, number>();
  for (const name of TABLE_NAMES) {
    if (name === 'meta') continue;
    pages.rows(table(name), (row) => {
      if (!checksums) return;
      if (!isIntact(row)) {
        const where =
          name === 'log'
            ? `a record of ${JSON.stringify(decodeHeader(row.value).key.slice(0, 200))}`
            : `the table "${name}"`;
        throw new StoreDamagedError(file, `checksum mismatch in ${where}`);
      }
      const base = name === 'log' ? baseOf(row.data, row.start) : 0;
      if (base !== 0) uses.set(base, (uses.get(base) ?? 0) + 1);
    });
  }
  for (const [id, count] of uses) {
    // With too low a count, compaction would remove a base that is still needed.
    if (!meta?.has(baseKey(id)) || decodeUses(meta.get(usesKey(id))) < count)
      throw new StoreDamagedError(file, `the compression base of ${count} records is missing or miscounted`);
  }
  if (depth === 'full') pages.checkFreeList();
}

const isIntact = (row: Row): boolean =>
  row.data === row.page
    ? row.end - row.start >= CHECKSUM_BYTES && hasValidChecksumAt(row.page, row.keyStart, row.end)
    : hasValidChecksum(row.key, row.value);

/** Returns the start of each verified row, or undefined for format 1, which has no checksums. */
function readMeta(file: string, pages: PageReader, meta: Tree): Map<string, Buffer> | undefined {
  const rows = new Map<string, Buffer>();
  let isFormat1 = false;
  let isDamaged = false;
  pages.rows(meta, (row) => {
    const [key, { value }] = [row.key.toString(), row];
    isFormat1 ||= key === 'format' && value.length === 4 && value.readUInt32LE(0) === 1;
    isDamaged ||= !isIntact(row);
    rows.set(key, Buffer.from(value.subarray(0, -CHECKSUM_BYTES).subarray(0, META_ROW_BYTES)));
  });
  if (isFormat1 && rows.has('state')) return undefined;
  const format = isDamaged ? undefined : rows.get('format')?.readUInt32LE(0);
  if (format === undefined) throw new StoreDamagedError(file, 'checksum mismatch in the table "meta"');
  if (format > FORMAT) {
    throw new ConfigurationError(
      `${file} has format ${format} and this version of Skiff reads formats up to ${FORMAT}: upgrade Skiff`,
    );
  }
  return rows;
}
