import { describe, expect, onTestFinished, test } from 'vitest';
import type { FakeClock } from '../../lib/async/clock.ts';
import { seededRandom } from '../../lib/seeded-random.ts';
import { compareKeys, inRange } from './keys.ts';
import {
  type Change,
  CompactedError,
  FutureRevisionError,
  type KeyValue,
  type Operation,
  prefixEnd,
  type Store,
  type TxnResult,
  ValueTooLargeError,
} from './store.ts';

const v = (text: string): Buffer => Buffer.from(text);
const put = (key: string, text: string, expect?: number): Operation => ({
  type: 'put',
  key,
  value: v(text),
  ...(expect !== undefined && { expect }),
});
const del = (key: string, expect?: number): Operation => ({
  type: 'delete',
  key,
  ...(expect !== undefined && { expect }),
});
const show = (kv: KeyValue | undefined): string =>
  kv ? `${kv.key}=${kv.value} ${kv.createRevision}/${kv.modRevision}/${kv.version}` : 'none';
const describeChange = (c: Change): string =>
  `${c.revision} ${c.type} ${c.key}${c.current ? `=${c.current.value}` : ''}${c.previous ? ` was ${c.previous.value}` : ''}`;

function ok(result: TxnResult): number {
  if (!result.ok) throw new Error(`condition failed: ${result.failed.map((f) => f.key).join()}`);
  return result.revision;
}

/** Records a watch's events, and lets a test wait for a number of changes. */
class Recorder {
  readonly seen: string[] = [];
  readonly progress: number[] = [];
  error: Error | undefined;
  #wake: (() => void)[] = [];
  readonly sink = {
    changes: (changes: readonly Change[]) => {
      this.seen.push(...changes.map(describeChange));
      this.#run();
    },
    progress: (revision: number) => {
      this.progress.push(revision);
      this.#run();
    },
    ended: (error: Error) => {
      this.error = error;
      this.#run();
    },
  };

  async until(done: () => boolean): Promise<void> {
    while (!done()) await new Promise<void>((resolve) => this.#wake.push(resolve));
  }

  #run(): void {
    const wake = this.#wake;
    this.#wake = [];
    for (const one of wake) one();
  }
}

/** Seeded random integers below a bound. */
export function random(seed: number): (below: number) => number {
  const next = seededRandom(seed);
  return (below) => Math.floor(next() * below);
}

export interface Remote {
  /** The driver talks to another process: concurrent calls are unordered, and TTLs follow that process's clock. */
  readonly remote?: boolean;
}

/** Tests that every driver must pass. `open` returns an empty store and its fake clock. */
export function storeConformance(
  name: string,
  open: () => Promise<{ store: Store; clock: FakeClock }>,
  { remote = false }: Remote = {},
): void {
  const fresh = async () => {
    const { store, clock } = await open();
    onTestFinished(() => store.close());
    return { store, clock };
  };

  describe(`${name}: the store contract`, () => {
    test('a write is read back with its revisions', async () => {
      const { store } = await fresh();
      const first = ok(await store.txn([put('/a', '1', 0)]));
      expect(first).toBe((await store.revision()) - 0);
      const second = ok(await store.txn([put('/a', '2')]));
      expect(second).toBe(first + 1);
      expect(show(await store.get('/a'))).toBe(`/a=2 ${first}/${second}/2`);
      expect(await store.get('/b')).toBeUndefined();
      ok(await store.txn([del('/a', second)]));
      expect(await store.get('/a')).toBeUndefined();
      const again = ok(await store.txn([put('/a', '3', 0)]));
      expect(show(await store.get('/a'))).toBe(`/a=3 ${again}/${again}/1`);
    });

    test('a value over its size limit fails the whole transaction', async () => {
      const { store } = await fresh();
      const before = await store.revision();
      const large = store.txn([put('/a', '1'), { type: 'put', key: '/b', value: Buffer.alloc(1001), maxBytes: 1000 }]);
      await expect(large).rejects.toThrow(ValueTooLargeError);
      expect(ok(await store.txn([put('/a', '1', 0)]))).toBe(before + 1);
    });

    test('an empty value, a binary value and a large value survive', async () => {
      const { store } = await fresh();
      const large = Buffer.alloc(1_500_000, 'x');
      const bytes = Buffer.from([0, 255, 1, 254]);
      ok(
        await store.txn([
          { type: 'put', key: '/empty', value: Buffer.alloc(0) },
          { type: 'put', key: '/large', value: large },
          { type: 'put', key: '/bytes', value: bytes },
        ]),
      );
      expect((await store.get('/empty'))?.value.length).toBe(0);
      expect((await store.get('/large'))?.value.equals(large)).toBe(true);
      expect((await store.get('/bytes'))?.value.equals(bytes)).toBe(true);
    });

    test('a failed condition changes nothing and returns the current value', async () => {
      const { store } = await fresh();
      const first = ok(await store.txn([put('/a', '1')]));
      const result = await store.txn([
        put('/b', 'x'),
        put('/a', '2', 0),
        { type: 'check', key: '/c', expect: 7 },
        del('/d'),
      ]);
      expect(result.ok).toBe(false);
      expect(result.revision).toBe(first);
      if (!result.ok) {
        expect(result.failed.map((f) => `${f.key}: ${show(f.current)}`)).toEqual([
          `/a: /a=1 ${first}/${first}/1`,
          '/c: none',
        ]);
      }
      expect(await store.get('/b')).toBeUndefined();
      expect(await store.revision()).toBe(first);
    });

    test('a transaction has one revision for all of its keys', async () => {
      const { store } = await fresh();
      const first = ok(await store.txn([put('/a', '1'), put('/b', '1')]));
      const second = ok(
        await store.txn([
          { type: 'check', key: '/a', expect: first },
          put('/b', '2', first),
          put('/c', '1', 0),
          del('/x'),
        ]),
      );
      expect(second).toBe(first + 1);
      expect((await store.range('/', '0')).items.map(show)).toEqual([
        `/a=1 ${first}/${first}/1`,
        `/b=2 ${first}/${second}/2`,
        `/c=1 ${second}/${second}/1`,
      ]);
    });

    test('a no-op transaction creates no revision', async () => {
      const { store } = await fresh();
      const first = ok(await store.txn([put('/a', '1')]));
      expect(ok(await store.txn([del('/none')]))).toBe(first);
      expect(ok(await store.txn([del('/none', 0), { type: 'check', key: '/a', expect: first }]))).toBe(first);
      expect(ok(await store.txn([]))).toBe(first);
    });

    test('rejects duplicate, empty and oversized keys', async () => {
      const { store } = await fresh();
      await expect(store.txn([put('/a', '1'), del('/a')])).rejects.toThrow('twice');
      await expect(store.txn([put('', '1')])).rejects.toThrow('empty');
      await expect(store.txn([put('x'.repeat(2000), '1')])).rejects.toThrow('bytes');
      expect(await store.get('x'.repeat(5000))).toBeUndefined();
      expect((await store.range('x'.repeat(5000), 'y')).count).toBe(0);
    });

    test('a page ends with the value that reaches its bytes, and still counts all keys', async () => {
      const { store } = await fresh();
      for (let i = 100; i < 160; i++) ok(await store.txn([put(`/p/${i}`, 'x'.repeat(1000))]));
      for (const partialCount of [false, true]) {
        for (const maxBytes of [1, 3000, 9500]) {
          const { items, count } = await store.range('/p/', prefixEnd('/p/'), { limit: 100, maxBytes, partialCount });
          expect(items[0]?.key).toBe('/p/100');
          expect(items).toHaveLength(Math.ceil(maxBytes / 1000));
          expect(count).toBeGreaterThan(partialCount ? items.length : 59);
        }
      }
    });

    test('ranges are in byte order, exclude their end, and count all keys', async () => {
      const { store } = await fresh();
      const keys = ['/p/a', '/p/b', '/p/b/c', '/p/ä', '/p/\u{ffff}', '/p/\u{1f600}', '/q'];
      for (const key of [...keys].reverse()) ok(await store.txn([put(key, key)]));
      const all = await store.range('/p/', prefixEnd('/p/'));
      expect(all.items.map((i) => i.key)).toEqual(keys.slice(0, 6));
      expect(all.count).toBe(6);
      const two = await store.range('/p/b', prefixEnd('/p/'), { limit: 2 });
      expect(two.items.map((i) => i.key)).toEqual(['/p/b', '/p/b/c']);
      expect(two.count).toBe(5);
      const counted = await store.range('/', '0', { countOnly: true });
      expect(counted.items).toEqual([]);
      expect(counted.count).toBe(7);
      const names = await store.range('/p/', prefixEnd('/p/'), { keysOnly: true, limit: 1 });
      expect(names.items.map((i) => [i.key, i.value.length, i.version])).toEqual([['/p/a', 0, 1]]);
      expect((await store.range('/x', '/y')).count).toBe(0);
    });

    test('the pages of one revision and their counts are exact while keys change', async () => {
      const { store } = await fresh();
      const random = seededRandom(3);
      const keys = Array.from({ length: 60 }, (_, i) => `/k${i + 10}`);
      const original = keys.filter((_, i) => i % 3 > 0);
      const revision = ok(await store.txn(original.map((key) => put(key, 'old'))));
      for (let at = 0, start = '/'; at < original.length; at += 4) {
        const changed = keys.filter(() => random() < 0.2);
        ok(await store.txn(changed.map((key) => (random() < 0.5 ? del(key) : put(key, 'new')))));
        const options = { revision, limit: 4 };
        const [page, partial] = await Promise.all([
          store.range(start, '0', options),
          store.range(start, '0', { ...options, partialCount: true }),
        ]);
        expect(page.items.map(({ key, value }) => `${key}=${value}`)).toEqual(
          original.slice(at, at + 4).map((key) => `${key}=old`),
        );
        expect(page.count).toBe(original.length - at);
        expect(partial.items.map(show)).toEqual(page.items.map(show));
        expect(partial.count > 4).toBe(page.count > 4);
        start = `${page.items.at(-1)?.key}\0`;
      }
    });

    test('old revisions can be read until they are compacted', async () => {
      const { store } = await fresh();
      const one = ok(await store.txn([put('/a', '1'), put('/b', '1'), put('/d', '1')]));
      const two = ok(await store.txn([put('/a', '2'), del('/b'), put('/c', '1')]));
      const three = ok(await store.txn([put('/b', '2'), del('/c')]));
      const at = async (revision: number) =>
        (await store.range('/', '0', { revision })).items.map((i) => `${i.key}=${i.value}@${i.modRevision}`);
      expect(await at(one)).toEqual([`/a=1@${one}`, `/b=1@${one}`, `/d=1@${one}`]);
      expect(await at(two)).toEqual([`/a=2@${two}`, `/c=1@${two}`, `/d=1@${one}`]);
      expect(await at(three)).toEqual([`/a=2@${two}`, `/b=2@${three}`, `/d=1@${one}`]);
      const page = await store.range('/b', '0', { revision: one, limit: 1 });
      expect(page.items.map((i) => i.key)).toEqual(['/b']);
      expect([page.count, page.revision]).toEqual([2, one]);
      expect((await store.range('/', '0', { revision: two, countOnly: true })).count).toBe(3);
      expect(show(await store.get('/b', one))).toBe(`/b=1 ${one}/${one}/1`);
      expect(await store.get('/b', two)).toBeUndefined();
      await expect(store.get('/a', three + 1)).rejects.toThrow(FutureRevisionError);

      await store.compact(two);
      expect(store.compactedRevision).toBe(two);
      expect(await at(two)).toEqual([`/a=2@${two}`, `/c=1@${two}`, `/d=1@${one}`]);
      await expect(at(one)).rejects.toThrow(CompactedError);
      await expect(store.get('/a', one)).rejects.toThrow(CompactedError);
      await expect(store.compact(two)).rejects.toThrow(CompactedError);
      await expect(store.compact(three + 1)).rejects.toThrow(FutureRevisionError);
      await store.compact(three);
      expect(await at(three)).toEqual([`/a=2@${two}`, `/b=2@${three}`, `/d=1@${one}`]);
    });

    test('a live watch gets each change, with its decoded object, before the write resolves', async () => {
      const { store } = await fresh();
      const one = ok(await store.txn([put('/w/a', '1')]));
      const seen: Change[] = [];
      const watch = store.watch('/w/', prefixEnd('/w/'), 0, { changes: (c) => seen.push(...c) });
      const decoded = { hello: 'world' };
      const two = ok(await store.txn([{ type: 'put', key: '/w/a', value: v('2'), decoded }, put('/x', '1')]));
      expect(seen.map(describeChange)).toEqual([`${two} put /w/a=2 was 1`]);
      expect(seen[0]?.current?.decoded).toBe(decoded);
      expect([seen[0]?.current?.createRevision, seen[0]?.previous?.modRevision]).toEqual([one, one]);
      const three = ok(await store.txn([del('/w/a')]));
      expect(seen.map(describeChange)[1]).toBe(`${three} delete /w/a was 2`);
      watch.stop();
      ok(await store.txn([put('/w/a', '3')]));
      expect(seen.length).toBe(2);
    });

    test('a watch from an old revision replays every change once, in order, then continues live', async () => {
      const { store } = await fresh();
      const revisions: number[] = [];
      for (let i = 0; i < 30; i++)
        revisions.push(ok(await store.txn([put(`/w/${i % 3}`, `${i}`), put('/other', `${i}`)])));
      const recorder = new Recorder();
      const watch = store.watch('/w/', prefixEnd('/w/'), revisions[9] ?? 0, recorder.sink);
      expect(recorder.seen).toEqual([]);
      const late = async (i: number) => ok(await store.txn([put('/w/0', `${i}`)]));
      const more = remote
        ? [await late(30), await late(31), await late(32)]
        : await Promise.all([30, 31, 32].map(late));
      await recorder.until(() => recorder.seen.length >= 23);
      const expected = [...revisions.slice(10).map((r, i) => `${r} put /w/${(i + 10) % 3}=${i + 10} was ${i + 7}`)];
      expected.push(`${more[0]} put /w/0=30 was 27`, `${more[1]} put /w/0=31 was 30`, `${more[2]} put /w/0=32 was 31`);
      expect(recorder.seen).toEqual(expected);
      watch.stop();
    });

    test('a watch from a compacted revision is refused', async () => {
      const { store } = await fresh();
      const one = ok(await store.txn([put('/a', '1')]));
      const two = ok(await store.txn([put('/a', '2')]));
      const three = ok(await store.txn([del('/a')]));
      await store.compact(two);
      const recorder = new Recorder();
      expect(() => store.watch('/', '0', one, recorder.sink)).toThrow(CompactedError);
      store.watch('/', '0', two, recorder.sink);
      await recorder.until(() => recorder.seen.length > 0);
      expect(recorder.seen).toEqual([`${three} delete /a was 2`]);
    });

    test('an idle watcher gets progress notifications', async () => {
      const { store } = await fresh();
      const recorder = new Recorder();
      store.watch('/w/', prefixEnd('/w/'), 0, recorder.sink);
      const revision = ok(await store.txn([put('/x', '1')]));
      expect(recorder.progress).toEqual([revision]);
      expect(recorder.seen).toEqual([]);
    });

    test('a watcher that throws ends only its own watch', async () => {
      const { store } = await fresh();
      let ended: Error | undefined;
      store.watch('/', '0', 0, {
        changes: () => {
          throw new Error('broken sink');
        },
        ended: (error) => {
          ended = error;
        },
      });
      const recorder = new Recorder();
      store.watch('/', '0', 0, recorder.sink);
      const revision = ok(await store.txn([put('/a', '1')]));
      expect(ended?.message).toBe('broken sink');
      expect(recorder.seen).toEqual([`${revision} put /a=1`]);
    });

    test('close ends watches and refuses everything after', async () => {
      const { store } = await open();
      const recorder = new Recorder();
      store.watch('/', '0', 0, recorder.sink);
      const write = store.txn([put('/a', '1')]);
      await store.close();
      expect((await write).ok).toBe(true);
      expect(recorder.error?.name).toBe('StoreUnavailableError');
      await expect(store.txn([put('/a', '2')])).rejects.toThrow('closed');
      await expect(store.get('/a')).rejects.toThrow('closed');
      expect(() => store.watch('/', '0', 0, recorder.sink)).toThrow('closed');
    });

    // A remote store has its own clock, and orders concurrent calls as they arrive.
    if (!remote)
      test('an expired key is deleted in its own revision', async () => {
        const { store, clock } = await fresh();
        const recorder = new Recorder();
        store.watch('/', '0', 0, recorder.sink);
        const ttl = (key: string, text: string, ttlSeconds: number): Operation => ({
          type: 'put',
          key,
          value: v(text),
          ttlSeconds,
        });
        const first = ok(await store.txn([ttl('/short', '1', 10), ttl('/renewed', '1', 10), ttl('/kept', '1', 10)]));
        await clock.advance(5_000);
        ok(await store.txn([ttl('/renewed', '2', 10)]));
        ok(await store.txn([put('/kept', '2')]));
        await clock.advance(4_999);
        expect(await store.revision()).toBe(first + 2);
        await clock.advance(1);
        await recorder.until(() => recorder.seen.length >= 6);
        expect(recorder.seen.slice(5)).toEqual([`${first + 3} delete /short was 1`]);
        await clock.advance(5_000);
        await recorder.until(() => recorder.seen.length >= 7);
        expect(recorder.seen.slice(6)).toEqual([`${first + 4} delete /renewed was 2`]);
        await clock.advance(3_600_000);
        expect((await store.range('/', '0')).items.map((i) => i.key)).toEqual(['/kept']);
      });

    test('one of several racing writers wins, and the others get its value', async () => {
      const { store } = await fresh();
      const results = await Promise.all(Array.from({ length: 50 }, (_, i) => store.txn([put('/a', `${i}`, 0)])));
      const won = results.findIndex((r) => r.ok);
      expect(results.filter((r) => r.ok)).toHaveLength(1);
      for (const result of results) {
        if (!result.ok) expect(result.failed[0]?.current?.value.toString()).toBe(`${won}`);
      }
    });

    if (!remote)
      test('revisions come in the order of the calls', async () => {
        const { store } = await fresh();
        const start = await store.revision();
        const results = await Promise.all(Array.from({ length: 50 }, (_, i) => store.txn([put('/a', `${i}`, 0)])));
        expect(results.map((r) => r.ok)).toEqual([true, ...new Array(49).fill(false)]);
        for (const result of results) {
          if (!result.ok) expect(show(result.failed[0]?.current)).toBe(`/a=0 ${start + 1}/${start + 1}/1`);
        }
        const writes = await Promise.all(Array.from({ length: 50 }, (_, i) => store.txn([put(`/b/${i}`, 'x')])));
        expect(writes.map(ok)).toEqual(writes.map((_, i) => start + 2 + i));
        const chain = await Promise.all(
          Array.from({ length: 20 }, (_, i) => store.txn([put('/c', `${i}`, i === 0 ? 0 : start + 51 + i)])),
        );
        expect(chain.every((r) => r.ok)).toBe(true);
        expect((await store.get('/c'))?.version).toBe(20);
      });

    test('a read sees every acknowledged write', async () => {
      const { store } = await fresh();
      const revision = ok(await store.txn([put('/a', '1')]));
      const read = await store.range('/', '0');
      expect([read.revision, read.items.length]).toEqual([revision, 1]);
    });

    for (const seed of [1, 2, 3]) {
      test(`random transactions match a model (seed ${seed})`, () => modelCheck(seed, fresh, remote));
    }
  });
}

/** Compares random, partly concurrent transactions with a model that keeps every revision. */
async function modelCheck(seed: number, fresh: () => Promise<{ store: Store }>, inTurn: boolean): Promise<void> {
  const { store } = await fresh();
  const below = random(seed);
  const keys = Array.from({ length: 25 }, (_, i) => `/k/${'abc'[i % 3]}/${i}`);
  const key = () => keys[below(keys.length)] ?? '';
  let model = new Map<string, KeyValue>();
  const states = new Map<number, Map<string, KeyValue>>();
  const history: string[] = [];
  let revision = await store.revision();
  let compacted = revision;
  states.set(revision, model);
  const live = new Recorder();
  store.watch('/k/', prefixEnd('/k/'), 0, live.sink);
  const lines = (state: Map<string, KeyValue>, start: string, end: string) =>
    [...state.values()]
      .filter((kv) => inRange(kv.key, start, end))
      .sort((a, b) => compareKeys(a.key, b.key))
      .map(show);

  for (let round = 0; round < 150; round++) {
    const calls = Array.from({ length: inTurn ? 1 : 1 + below(6) }, () => {
      const chosen = [...new Set(Array.from({ length: 1 + below(3) }, key))];
      const operations = chosen.map((k): Operation => {
        const right = model.get(k)?.modRevision ?? 0;
        const expect = [undefined, right, right, 0][below(4)];
        const kind = below(10);
        if (kind === 0 && expect !== undefined) return { type: 'check', key: k, expect };
        return kind < 3 ? del(k, expect) : put(k, `${seed}-${round}-${below(1000)}-${'x'.repeat(below(3000))}`, expect);
      });
      // The model applies transactions in call order, as the store must.
      const holds = operations.every(
        (o) => o.expect === undefined || o.expect === (model.get(o.key)?.modRevision ?? 0),
      );
      const effective = operations.filter((o) => o.type === 'put' || (o.type === 'delete' && model.has(o.key)));
      if (holds && effective.length > 0) {
        revision++;
        const next = new Map(model);
        for (const o of effective) {
          const was = model.get(o.key);
          if (o.type === 'put') {
            const createRevision = was?.createRevision ?? revision;
            const version = (was?.version ?? 0) + 1;
            next.set(o.key, { key: o.key, value: o.value, createRevision, modRevision: revision, version });
            history.push(`${revision} put ${o.key}=${o.value}${was ? ` was ${was.value}` : ''}`);
          } else {
            next.delete(o.key);
            history.push(`${revision} delete ${o.key} was ${was?.value}`);
          }
        }
        model = next;
        states.set(revision, model);
      }
      return { holds, result: store.txn(operations) };
    });
    for (const { holds, result } of calls) expect((await result).ok).toBe(holds);
    expect(await store.revision()).toBe(revision);

    if (below(20) === 0 && revision > compacted) {
      compacted = revision - below(Math.min(revision - compacted, 20));
      await store.compact(compacted);
    }
    const at = below(3) === 0 ? 0 : revision - below(Math.min(revision - compacted + 1, 60));
    const state = states.get(at || revision) ?? model;
    const [start, end] = below(2) ? ['/k/', '/k0'] : ['/k/b/', '/k/c/2'];
    const limit = below(2) * (1 + below(8));
    const all = lines(state, start, end);
    const read = await store.range(start, end, { revision: at, limit });
    expect(read.items.map(show)).toEqual(limit ? all.slice(0, limit) : all);
    expect([read.count, read.revision]).toEqual([all.length, at || revision]);
    const k = key();
    expect(show(await store.get(k, at))).toBe(show(state.get(k)));
  }
  expect(live.seen).toEqual(history);

  const from = Math.max(compacted, revision - 40);
  const late = new Recorder();
  store.watch('/k/', prefixEnd('/k/'), from, late.sink);
  const expected = history.filter((line) => Number.parseInt(line, 10) > from);
  await late.until(() => late.seen.length >= expected.length);
  expect(late.seen).toEqual(expected);
}
