import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Batch } from '../api/batch.ts';
import { Journal } from '../storage/journal.ts';
import { BatchRun, batchPaths } from './batch-run.ts';
import { resultPage } from './results.ts';

const uid = '00000000-0000-4000-8000-000000000001';
const batch: Batch = {
  apiVersion: 'grid.skiff.dev/v1',
  kind: 'Batch',
  metadata: {
    uid,
    namespace: 'default',
    name: 'test',
    resourceVersion: '1',
    creationTimestamp: '2026-01-01T00:00:00Z',
  },
  spec: {
    ...{ platforms: ['any'], inputs: 2, args: [], cpus: 1, memory: '1Mi', disk: '1Mi', maxOutput: '1Mi' },
    ...{ estimatedSeconds: 1, deadlineSeconds: 60, quorum: 1, relativeTolerance: 0, absoluteTolerance: 0 },
    ...{ maxFailures: 5, pods: 0, cancelled: false },
  },
};
let dir = '';
let paths = batchPaths(dir, uid);
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'skiff-grid-'));
  paths = batchPaths(dir, uid);
});
afterEach(() => rmSync(dir, { recursive: true }));

async function* body(text: string) {
  yield Buffer.from(text);
}

async function finishedBatch(): Promise<void> {
  const run = await BatchRun.open(dir, batch);
  const part = (role: 'program' | 'input', name: string) => ({
    role,
    name,
    size: 1,
    offset: 0,
    bytes: Buffer.from('x'),
  });
  await run.addFiles([part('program', 'any'), part('input', 'a'), part('input', 'b')]);
  for (let task = run.dispatcher.next('ada', 1, 0); task; task = run.dispatcher.next('ada', 1, 0)) {
    await run.storeOutput(task, 5, body(`out-${task.unit}`));
    await run.complete(task);
    await run.flush();
  }
  await run.close();
}

async function storedResults(): Promise<string[]> {
  const run = await BatchRun.open(dir, batch);
  const { parts } = await resultPage(run, { input: 0, offset: 0 });
  await run.close();
  return parts.map(({ data }) => Buffer.from(data, 'base64').toString());
}

test('a journal truncated at any offset recovers the commits before it', async () => {
  await finishedBatch();
  const journal = readFileSync(paths.journal);
  const seen = new Set<string>();
  for (let size = journal.length; size >= 0; size -= 7) {
    // A power failure can also leave zeros where the last commit should be.
    writeFileSync(paths.journal, Buffer.concat([journal.subarray(0, size), Buffer.alloc(size % 3)]));
    seen.add((await storedResults()).join());
    expect(journal.toString().startsWith(readFileSync(paths.journal, 'utf8'))).toBe(true);
  }
  expect([...seen]).toEqual(['out-0,out-1', 'out-0', '']);
});

test('damage before the last commit, or a truncated data file, is an error that changes nothing', async () => {
  await finishedBatch();
  const journal = readFileSync(paths.journal, 'utf8');
  const damaged = journal.replace('"ada"', '"eve"');
  writeFileSync(paths.journal, damaged);
  await expect(storedResults()).rejects.toThrow('is damaged at byte');
  expect(readFileSync(paths.journal, 'utf8')).toBe(damaged);
  writeFileSync(paths.journal, journal);
  truncateSync(paths.data, 10);
  await expect(storedResults()).rejects.toThrow('is truncated');
});

test('reads the first version of the journal and data file format', async () => {
  writeFileSync(paths.data, 'pabyes');
  writeFileSync(
    paths.journal,
    '37474da9[["file","program","any",0,1,"m"],["file","input","a",1,1,"m"],["file","input","b",2,1,"m"],["assign",0,"ada",1,9],["upload",0,0,3,3,"sum"],["return",0,0,[]],["validate",0,0],["assign",1,"ada",1,9],["fail",1,0,"error","crashed"],["abandon",1,"crashed"]]\n',
  );
  const run = await BatchRun.open(dir, batch);
  expect(await resultPage(run, { input: 0, offset: 0 })).toEqual({
    parts: [{ name: 'a', size: 3, offset: 0, data: btoa('yes'), sha256: 'sum' }],
    failures: [{ name: 'b', message: 'crashed' }],
  });
  expect(run.ledger.participants.get('ada')).toMatchObject({ credit: 1, errors: 1 });
  await run.close();
});

test('events of a failed commit are written by the next', async () => {
  let full = true;
  const sync = async () => {
    if (full) throw new Error('ENOSPC');
  };
  const journal = await Journal.open(paths.journal, () => {}, sync);
  journal.append(['validate', 0, 0]);
  await expect(journal.flush()).rejects.toThrow('ENOSPC');
  full = false;
  journal.append(['validate', 1, 0]);
  await journal.close();
  const units: unknown[] = [];
  await (await Journal.open(paths.journal, (event) => units.push(event[1]), sync)).close();
  expect(units).toEqual([0, 1]);
});
