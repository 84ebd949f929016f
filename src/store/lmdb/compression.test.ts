import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { open } from 'lmdb';
import { expect, onTestFinished, test, vi } from 'vitest';
import { scratchDirectory } from '../../../test/support/backup-fixture.ts';
import { FakeClock } from '../../utils/async/clock.ts';
import { Slab } from '../../utils/collections/slab.ts';
import { silent } from '../../utils/log.ts';
import { importFile } from './build.ts';
import { dataFile } from './environment.ts';
import { LmdbStore } from './lmdb-store.ts';
import { type BaseChanges, COMPRESS_AFTER_MS, COMPRESS_FROM_BYTES, LogEncoder } from './log-encoder.ts';
import { purgeHistory } from './purge.ts';
import { encodeLog, UNCOMPRESSED_FORMAT } from './records.ts';
import { openSnapshot } from './snapshot.ts';
import { Writer } from './writer.ts';

const digest = (text: string) => createHash('sha512').update(text).digest('hex');
const shared = Array.from({ length: 30 }, (_, i) => digest(`${i}`));
const object = (name: string) => Buffer.from(JSON.stringify({ name, shared, uid: digest(name) }));
const keys = (resource: string, count: number) =>
  Array.from({ length: count }, (_, i) => `/registry/${resource}/default/${1000 + i}`);
const putAll = (store: LmdbStore, all: string[], version = '') =>
  Promise.all(all.map((key) => store.txn([{ type: 'put', key, value: object(key + version) }])));

async function expectValues(store: LmdbStore, all: string[], version = '', revision = 0) {
  const { items } = await store.range('/registry/', '/registry0', { revision });
  expect(items.map(({ value }) => `${value}`)).toEqual(all.map((key) => `${object(key + version)}`));
}

async function openStore(path = scratchDirectory()) {
  const options = { path, clock: new FakeClock(), log: silent };
  const store = await LmdbStore.open(options);
  onTestFinished(() => store.close());
  return { store, options, path };
}

/** Reads the meta table of a closed store, after removing the rows that `remove` matches. */
async function metaOf(path: string, remove?: RegExp) {
  const env = open({ path, noSubdir: false, overlappingSync: false });
  const meta = env.openDB<Buffer, Buffer>({ name: 'meta', encoding: 'binary', keyEncoding: 'binary' });
  const names = [...meta.getKeys({ start: Buffer.alloc(1) })].map(String);
  for (const name of names) if (remove?.test(name)) await meta.remove(Buffer.from(name));
  const format = meta.get(Buffer.from('format'))?.readUInt32LE(0);
  await env.close();
  return { format, names };
}

async function compact(store: LmdbStore) {
  await store.compact(await store.revision());
  await store.idle();
}

test('similar objects take a fraction of their size, in history, after a restart and in a backup', async () => {
  const { store, path } = await openStore();
  const pods = keys('pods', 400);
  await putAll(store, pods);
  const revision = await store.revision();
  await putAll(store, pods, 'b');
  await store.close();
  expect(statSync(dataFile(path)).size).toBeLessThan((800 * object('').length) / 4);

  const { store: again } = await openStore(path);
  await expectValues(again, pods, '', revision);
  await compact(again);
  await expectValues(again, pods, 'b');
  await again.close();
  const snapshot = await openSnapshot(path);
  const records = await Array.fromAsync(snapshot.records('/'));
  await snapshot.close();
  expect(records.map(({ value }) => `${value}`)).toEqual(pods.map((key) => `${object(`${key}b`)}`));
});

test('a base is removed with its last record, and later writes do not refer to it', async () => {
  const { store, path } = await openStore();
  const pods = keys('pods', 40);
  for (let round = 0; round < 2; round++) {
    await putAll(store, pods);
    await expectValues(store, pods);
    await store.txn(pods.map((key) => ({ type: 'delete', key })));
    await compact(store);
  }
  await store.close();
  expect((await metaOf(path)).names).toEqual(['format', 'state']);
});

test('a base from a failed commit is not used again', async () => {
  const { store } = await openStore();
  const pods = keys('pods', 12);
  const apply = vi.spyOn(Writer.prototype, 'apply').mockRejectedValueOnce(new Error('disk full'));
  onTestFinished(() => apply.mockRestore());
  await expect(putAll(store, pods)).rejects.toThrow('disk full');
  expect(apply.mock.calls[0]?.[0][0]?.bases).toHaveLength(1);
  await putAll(store, pods);
  await expectValues(store, pods);
});

test('a purge leaves no bytes of deleted Secrets, and keeps the bases of other objects', async () => {
  const { store, options, path } = await openStore();
  const [pods, secrets] = [keys('pods', 40), keys('secrets', 40)];
  await putAll(store, pods);
  await putAll(store, secrets);
  await store.txn(secrets.slice(0, -1).map((key) => ({ type: 'delete', key })));
  await store.close();
  await purgeHistory(options);
  const file = readFileSync(dataFile(path));
  expect(secrets.filter((key) => file.includes(digest(key)))).toEqual(secrets.slice(-1));
  await expectValues((await openStore(path)).store, [...pods, ...secrets.slice(-1)]);
});

test.each([/^base/, /^uses/])('a store without its %s rows is reported as damaged', async (rows) => {
  const { store, path } = await openStore();
  await putAll(store, keys('pods', 40));
  await store.close();
  await metaOf(path, rows);
  await expect(openStore(path)).rejects.toThrow('is damaged: the compression base');
});

test('a shrunk file keeps its bases', async () => {
  const { store, options, path } = await openStore();
  const pods = keys('pods', 40);
  await putAll(store, pods);
  await store.txn([{ type: 'put', key: '/large', value: Buffer.alloc(20 * 2 ** 20) }]);
  await store.txn([{ type: 'delete', key: '/large' }]);
  await compact(store);
  while (statSync(dataFile(path)).size > 10 * 2 ** 20)
    await Promise.all([options.clock.advance(5000), putAll(store, pods.slice(0, 2))]);
  await store.close();
  await expectValues((await openStore(path)).store, pods);
});

async function imported(...padding: Buffer[]) {
  const path = scratchDirectory();
  async function* records() {
    for (const [i, value] of padding.entries()) yield { key: `/padding/${i}`, value };
    for (const key of keys('pods', 40)) yield { key, value: object(key) };
  }
  await importFile(path, records(), { after: 1, now: 0 });
  return path;
}

test('a small store of format 2 keeps that format', async () => {
  const { store, options, path } = await openStore(await imported());
  await options.clock.advance(3 * COMPRESS_AFTER_MS);
  await putAll(store, keys('pods', 40));
  await store.close();
  expect(await metaOf(path)).toEqual({ format: 2, names: ['format', 'state'] });
});

test('a large store of format 2 is compressed only once an upgrade can no longer be undone', async () => {
  const clock = new FakeClock();
  const encoder = new LogEncoder(UNCOMPRESSED_FORMAT);
  encoder.compressWhenLarge(() => COMPRESS_FROM_BYTES, clock, silent);
  const uncompressed = () =>
    keys('pods', 20).filter((key, i) => {
      const header = { createRevision: 1, version: 1, previousPosition: 0, previousBytes: 0 };
      const record = { type: 'put', key, value: object(key), ...header } as const;
      const bases: BaseChanges = new Map();
      return encoder.encode(1 + i, record, bases).length === encodeLog(record, new Slab()).length;
    }).length;
  await clock.advance(COMPRESS_AFTER_MS - 1);
  expect(uncompressed()).toBe(20);
  await clock.advance(1);
  expect(uncompressed()).toBeLessThan(6);
});

test('a large restore is compressed', async () => {
  const path = await imported(...new Array<Buffer>(COMPRESS_FROM_BYTES / 2 ** 22).fill(Buffer.alloc(2 ** 22)));
  expect((await metaOf(path)).format).toBe(3);
  await expectValues((await openStore(path)).store, keys('pods', 40));
});
