// Each test fails once the lmdb package no longer needs a workaround. See docs/internals/dependencies.md.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from 'lmdb';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { dataFile, lockFile } from './environment.ts';

const lmdb = createRequire(import.meta.url).resolve('lmdb');
const source = readFileSync(join(lmdb, '../../dependencies/lmdb/libraries/liblmdb/mdb.c'), 'utf8');
let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'skiff-lmdb-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

/** The signal that ends a process that reads `dir` with lmdb alone; null if it only throws. */
function signalOfRead(): NodeJS.Signals | null {
  const script = `require(process.argv[1]).open({ path: process.argv[2], noSubdir: false }).get('key')`;
  return spawnSync('sh', ['-c', 'ulimit -c 0; exec "$@"', 'sh', process.execPath, '-e', script, lmdb, dir]).signal;
}

test.skipIf(process.platform !== 'linux')('requireAccess is needed: lmdb crashes if it cannot open a file', () => {
  mkdirSync(lockFile(dir));
  expect(signalOfRead()).not.toBeNull();
});

test.skipIf(process.platform !== 'linux')('pages.ts is needed: lmdb crashes on a truncated file', async () => {
  const db = open({ path: dir, noSubdir: false });
  await db.put('key', 'x'.repeat(1 << 18));
  await db.close();
  expect(signalOfRead()).toBeNull();
  truncateSync(dataFile(dir), 1 << 17);
  expect(signalOfRead()).not.toBeNull();
});

// Whether the overflow ends the process depends on the heap, so this reads the source.
test('requireSpace is needed: lmdb formats a failed write into a buffer that is too short', () => {
  const overflow = /malloc\(100\);\s+sprintf\(last_error, "Attempting to write page at position %u, size %u/;
  expect(overflow.test(source)).toBe(true);
});

test('CommitLock is needed: every process that opens a store resets its shared transaction ID', () => {
  expect(/if \(env->me_txns\)\s+env->me_txns->mti_txnid = meta\.mm_txnid;/.test(source)).toBe(true);
});
