import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { CommitLock } from './commit-lock.ts';
import { dataFile } from './environment.ts';
import { LmdbStore } from './lmdb-store.ts';

const warnings: string[] = [];
const log = { ...silent, warn: (fields: unknown) => void warnings.push(String(Object(fields).err)) };
const MIB = 2 ** 20;
const put = (store: LmdbStore, key: string, value: Buffer, ttlSeconds?: number) =>
  store.txn([{ type: 'put', key, value, ttlSeconds }]);

/** A store of 20 MiB whose values have been deleted, but not compacted. */
async function afterDeletion() {
  const options = { path: scratchDirectory(), clock: new FakeClock(), log };
  const store = await LmdbStore.open(options);
  onTestFinished(() => store.close());
  const keys = Array.from({ length: 20 }, (_, i) => `/large/${i}`);
  await Promise.all(keys.map((key) => put(store, key, Buffer.alloc(MIB))));
  await put(store, '/kept/event', Buffer.from('event'), 3600);
  await store.txn(keys.map((key) => ({ type: 'delete', key })));
  return { ...options, store, size: () => statSync(dataFile(options.path)).size };
}

test('the file shrinks under writes, but not while a backup reads it, and keeps every write and TTL', async () => {
  const { store, size, ...options } = await afterDeletion();
  const { clock, path } = options;
  await store.compact(await store.revision());
  const refused = () =>
    expect.poll(() => clock.advance(10_000).then(() => `${warnings}`), { interval: 5 }).toContain('a backup');
  const snapshot = store.snapshot();
  await refused();
  await snapshot.close();
  const marker = join(path, `reader-${process.ppid}`);
  writeFileSync(marker, '');
  await clock.advance(130_000);
  rmSync(marker);
  expect(size()).toBeGreaterThan(20 * MIB);

  const seen: string[] = [];
  store.watch('/kept/', '/kept0', await store.revision(), {
    changes: (all) => seen.push(...all.map(({ key }) => key)),
  });
  const written: string[] = [];
  const write = async () => {
    const key = `/kept/${written.length}`;
    written.push(key);
    await put(store, key, Buffer.from(key));
  };
  while (size() > 10 * MIB) await Promise.all([clock.advance(5000), write(), write()]);
  await write();
  expect(seen).toEqual(written);
  const before = await store.range('/', '0');
  expect(before.count).toBe(written.length + 1);
  await store.close();
  expect(readdirSync(path).sort()).toEqual(['data.mdb', 'lock.mdb']);

  const reopened = await LmdbStore.open(options);
  onTestFinished(() => reopened.close());
  expect(await reopened.range('/', '0')).toEqual(before);
  await clock.advance(3_600_000);
  await expect.poll(() => reopened.get('/kept/event')).toBeUndefined();
});

test.runIf(process.platform === 'linux')('the files are not replaced while a second server opens them', async () => {
  const { store, size, clock, path } = await afterDeletion();
  await store.compact(await store.revision());
  {
    using _ = await CommitLock.of(path)?.excludeOpeners();
    await expect.poll(() => clock.advance(10_000).then(() => `${warnings}`)).toContain('has held it');
    expect(size()).toBeGreaterThan(20 * MIB);
  }
  await expect.poll(() => clock.advance(60_000).then(size)).toBeLessThan(2 * MIB);
});

test('a restart drops the history of a large deletion', async () => {
  const { store, size, ...options } = await afterDeletion();
  await store.close();
  const reopened = await LmdbStore.open(options);
  onTestFinished(() => reopened.close());
  await expect.poll(() => options.clock.advance(10_000).then(size)).toBeLessThan(2 * MIB);
  expect((await reopened.get('/kept/event'))?.value.toString()).toBe('event');
});

test('TTLs and history that a clock wrote while it was ahead still end', async () => {
  const path = scratchDirectory();
  const ahead = await LmdbStore.open({ path, clock: new FakeClock(Date.UTC(2030, 0, 1)), log: silent });
  await put(ahead, '/misdated', Buffer.from('a'), 60);
  await ahead.close();
  const clock = new FakeClock();
  const store = await LmdbStore.open({ path, clock, log: silent });
  onTestFinished(() => store.close());
  const { revision } = await put(store, '/new', Buffer.from('b'), 60);
  await expect
    .poll(() => clock.advance(60_000).then(() => store.compactedRevision), { interval: 5 })
    .toBeGreaterThanOrEqual(revision);
  // The deletions commit apart from the compaction.
  await expect.poll(async () => (await store.range('/', '0')).count).toBe(0);
});
