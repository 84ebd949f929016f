import { expect, it } from 'vitest';
import { HistoryDatabase } from './database.ts';
import { STEP_MS } from './series.ts';
import { decodeSnapshot, encodeSnapshot } from './snapshot.ts';

const START = Date.UTC(2026, 0, 1);
const original = new HistoryDatabase(() => 'uid');
for (const name of ['a', 'b', 'c'])
  for (const i of [1, 3])
    original
      .open('shop')
      ?.open('pod', name)
      .series.add(START + i * STEP_MS, { memoryBytes: i });
const file = Buffer.concat([...encodeSnapshot(original)]);

const contents = (database: HistoryDatabase) =>
  [...(database.find('shop')?.entries() ?? [])].map(({ name, series }) => ({
    name,
    recent: series.read(START + 60_000, 60_000),
    coarse: series.read(START + 60_000, 7200_000),
  }));

function load(bytes: Buffer, uid = 'uid') {
  const database = new HistoryDatabase(() => uid);
  return { problem: decodeSnapshot(bytes, database), found: contents(database) };
}

it('decoding a snapshot restores the original contents', () => {
  expect(load(file)).toEqual({ problem: undefined, found: contents(original) });
});

it('reports a flipped bit at any offset, and loses at most one series', () => {
  for (let at = 0; at < file.length; at++) {
    const damaged = Buffer.from(file);
    damaged.writeUInt8(file.readUInt8(at) ^ 0x40, at);
    const { problem, found } = load(damaged);
    expect(problem).toBeDefined();
    expect(found.length).toBeGreaterThanOrEqual(2);
    expect(contents(original)).toEqual(expect.arrayContaining(found));
  }
});

it('reports truncation at any offset, and keeps what precedes it', () => {
  for (let length = 0; length < file.length; length++) {
    const { problem, found } = load(file.subarray(0, length));
    expect(problem).toBe('the file is truncated');
    expect(found).toEqual(contents(original).slice(0, found.length));
  }
  expect(load(file.subarray(0, -1)).found).toHaveLength(3);
});

it('skips the history of an earlier namespace with the same name', () => {
  expect(load(file, 'other')).toEqual({ problem: undefined, found: [] });
});

it('reports an unsupported format version', () => {
  expect(load(Buffer.from('skiff metrics history 2\n')).problem).toBe('format version 2 is not supported');
});
