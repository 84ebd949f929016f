import { readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { finished } from 'node:stream/promises';
import { crc32 } from 'node:zlib';
import { describe, expect, test, vi } from 'vitest';
import type { BatchStatus } from '../../src/addons/grid/api/batch.ts';
import { gridChecks } from '../../src/addons/grid/commands/status-checks.ts';
import { batchPaths } from '../../src/addons/grid/project/batch-run.ts';
import { messageOf } from '../../src/lib/errors/message-of.ts';
import { gridProject } from '../support/grid-project.ts';
import { httpCall, type SentTask, uploadHeader, Volunteer } from '../support/grid-volunteer.ts';

type Grid = Awaited<ReturnType<typeof gridProject>>;

const upper = (input: Buffer) => input.toString().toUpperCase();
const DAY = 86_400;

async function takeOne(volunteer: Volunteer) {
  const [task] = await volunteer.rpc({ seconds: 1 });
  if (!task) throw new Error(`no task: ${volunteer.lastReply}`);
  return task;
}

/** Resolves when the reply begins. `text` is what has arrived of it. */
const beginUpload = (task: SentTask, output: string, size = output.length) =>
  new Promise<{ readonly response: IncomingMessage; text: string }>((resolve, reject) => {
    request(task.uploadUrl, { method: 'POST' }, (response) => {
      const reply = { response, text: '' };
      response.on('data', (chunk) => {
        reply.text += chunk;
      });
      resolve(reply);
    })
      .on('error', reject)
      .end(uploadHeader(task.name, size) + output);
  });

async function expectFinishedWithoutCharge(grid: Grid, volunteer: Volunteer): Promise<BatchStatus> {
  await volunteer.work(upper);
  expect(await grid.results()).toEqual({ a: 'ONE', b: 'TWO' });
  const status = await grid.status();
  expect(status.accounts?.filter(({ errors, timeouts, invalid }) => errors + timeouts + invalid > 0)).toEqual([]);
  return status;
}

function statusLine({ run: { spec } }: Grid, status: BatchStatus) {
  const metadata = { uid: '', namespace: 'default', name: 'test', resourceVersion: '', creationTimestamp: '' };
  return gridChecks([{ apiVersion: '', kind: '', metadata, spec, status }])[0];
}

describe('a full disk', () => {
  test('stops new tasks and deadlines, is named, and holds an upload until there is room', async () => {
    const grid = await gridProject({ deadlineSeconds: 100 });
    const ada = grid.invite('ada');
    const task = await takeOne(ada);
    grid.disk.free = 2 ** 28;
    const status = await grid.status(DAY);
    expect(status).toMatchObject({
      phase: 'Running',
      running: 1,
      message: expect.stringContaining('disk is nearly full'),
    });
    expect(statusLine(grid, status)).toMatchObject({ healthy: false, message: expect.stringContaining('disk') });
    expect(await ada.rpc({ seconds: 600 })).toEqual([]);
    expect(ada.lastReply).toContain('disk is nearly full');
    const upload = ada.upload(task, 'ONE');
    await expect.poll(() => grid.run.awaitedBytes).toBe(3);
    grid.disk.free = 2 ** 40;
    await grid.status(2);
    expect(await upload).toContain('<status>0<');
    await ada.rpc({ reports: [task] });
    const end = await expectFinishedWithoutCharge(grid, ada);
    expect(statusLine(grid, end)).toEqual({ name: 'grid', healthy: true, message: 'batches: 1 succeeded' });
  });

  test('keeps an upload alive beyond the timeout of the client, and ends its reply once it is stored', async () => {
    const grid = await gridProject({ deadlineSeconds: DAY });
    const ada = grid.invite('ada');
    const task = await takeOne(ada);
    grid.disk.free = 0;
    await grid.status(2);
    const reply = await beginUpload(task, 'ONE');
    for (let minute = 1; minute <= 12; minute++) {
      await grid.status(60);
      await expect.poll(() => reply.text.length).toBeGreaterThan(minute * 60 * 10);
    }
    expect(reply.response.complete).toBe(false);
    grid.disk.free = 2 ** 40;
    await grid.status(2);
    await expect.poll(() => reply.response.complete).toBe(true);
    expect(reply.text.slice(0, 4095)).toContain('<status>0<');
    await ada.rpc({ reports: [task] });
    expect(await grid.status()).toMatchObject({ validated: 1, accounts: [{ errors: 0 }] });
  });

  test('withdraws the reply of a waiting upload that turns out to be incomplete', async () => {
    const grid = await gridProject();
    const task = await takeOne(grid.invite('ada'));
    grid.disk.free = 0;
    await grid.status(2);
    const { response } = await beginUpload(task, 'ON', 3);
    const ended = finished(response).catch(messageOf);
    grid.disk.free = 2 ** 40;
    await grid.status(2);
    expect(await ended).toBe('aborted');
  });

  test('that has room only for small outputs reissues a task whose client has backed off', async () => {
    const grid = await gridProject({ deadlineSeconds: DAY });
    const ada = grid.invite('ada');
    const task = await takeOne(ada);
    grid.disk.free = 2 ** 29 + 2;
    expect((await grid.status(2)).conditions).toHaveLength(2);
    const { response } = await beginUpload(task, 'ONE');
    response.destroy();
    await expect.poll(() => grid.clock.advance(1000).then(grid.openRequests)).toBe(0);
    expect((await grid.status(300)).conditions?.at(-1)).toMatchObject({ type: 'Stalled', reason: 'DiskFull' });
    grid.disk.free = 2 ** 40;
    expect(await grid.status(599)).toMatchObject({ running: 1 });
    expect((await grid.status(2)).released).toEqual([{ reason: "the server's disk was full", tasks: 1 }]);
    await ada.rpc({});
    expect(ada.lastReply).toContain(`<result_abort>\n<name>${task.name}<`);
    await expectFinishedWithoutCharge(grid, ada);
  });

  test('that fails commits gets clients a fixed delay, and acknowledges nothing', async () => {
    const grid = await gridProject();
    const ada = grid.invite('ada');
    const task = await takeOne(ada);
    await ada.upload(task, 'ONE');
    const sync = vi.spyOn(grid.run.data, 'sync').mockRejectedValue(new Error('ENOSPC'));
    expect(await ada.rpc({ seconds: 1, reports: [task] })).toEqual([]);
    expect(ada.lastReply).toContain('<request_delay>60<');
    expect(ada.lastReply).not.toContain('result_ack');
    expect((await grid.status(DAY)).message).toContain('cannot write to its disk: ENOSPC');
    sync.mockRestore();
    await ada.rpc({ reports: [task] });
    await expectFinishedWithoutCharge(grid, ada);
  });

  test('does not excuse a task that was sent after it', async () => {
    const grid = await gridProject();
    grid.disk.free = 0;
    await grid.status(2);
    grid.disk.free = 2 ** 40;
    await grid.status(2);
    await takeOne(grid.invite('ada'));
    expect((await grid.status(DAY)).accounts).toMatchObject([{ timeouts: 1 }]);
  });
});

describe('a restore', () => {
  test('is named, and charges nobody for an output that it discarded', async () => {
    const grid = await gridProject();
    const ada = grid.invite('ada');
    const task = await takeOne(ada);
    const backup = grid.backup();
    await ada.upload(task, 'ONE');
    await grid.restart(10, backup);
    await ada.rpc({ reports: [task] });
    expect(statusLine(grid, await grid.status())?.message).toContain('restored from a backup at 2026-01-01T00:00:10Z');
    const { released } = await expectFinishedWithoutCharge(grid, ada);
    expect(released).toEqual([{ reason: 'the server was restored from a backup', tasks: 1 }]);
  });

  test('that the journal does not show is not charged either', async () => {
    const grid = await gridProject();
    const ada = grid.invite('ada');
    const task = await takeOne(ada);
    await ada.upload(task, 'ONE');
    for (const one of grid.run.ledger.running) one.output = undefined;
    await ada.rpc({ reports: [task] });
    const { released } = await expectFinishedWithoutCharge(grid, ada);
    expect(released).toEqual([{ reason: 'the server lacked an output that the host had uploaded', tasks: 1 }]);
  });

  test('charges no timeout to a host that had finished and left, even after another restart', async () => {
    const grid = await gridProject();
    const [ada, bob] = [grid.invite('ada'), grid.invite('bob')];
    await takeOne(ada);
    await grid.restart(10, grid.backup());
    await grid.restart(10);
    await grid.status(DAY);
    await expectFinishedWithoutCharge(grid, bob);
  });

  test('gives a returning host a new deadline, and fails no transfer of a task that it forgot', async () => {
    const grid = await gridProject();
    const ada = grid.invite('ada');
    const first = await takeOne(ada);
    const backup = grid.backup();
    const second = await takeOne(ada);
    await grid.restart(DAY, backup);
    const download = httpCall(second.inputUrl);
    expect(await ada.upload(second, 'discarded')).toContain('<status>0<');
    ada.held.delete(first.name);
    expect(await ada.rpc({ reports: [second] })).toEqual([]);
    expect(await ada.rpc({ seconds: 600 })).toHaveLength(2);
    await grid.clock.advance(1000);
    expect((await download).body.toString()).toBe('two');
    ada.held.clear();
    await expectFinishedWithoutCharge(grid, ada);
  });
});

describe('a journal of release 0.2.0', () => {
  /** Opens a copy of the batch without the records that the release lacks. */
  async function upgraded(prepare: (journal: string) => void = () => {}) {
    const grid = await gridProject();
    const dir = grid.backup();
    const { journal } = batchPaths(dir, grid.run.uid);
    const records = () =>
      readFileSync(journal, 'utf8')
        .split('\n')
        .flatMap((line) => (line ? JSON.parse(line.slice(8)) : []));
    const json = JSON.stringify(records().filter(([kind]) => kind === 'file'));
    writeFileSync(journal, `${crc32(json).toString(16).padStart(8, '0')}${json}\n`);
    prepare(journal);
    await grid.restart(10, dir);
    const kinds = () => new Set(records().map((event) => (event[0] === 'fail' ? event[3] : event[0])));
    return { grid, kinds };
  }

  test('gets no record that the release cannot read until an hour after the start', async () => {
    const { grid, kinds } = await upgraded();
    const ada = grid.invite('ada');
    ada.extra.host = '<host_cpid>c</host_cpid>';
    await ada.rpc({ reports: [{ ...(await takeOne(ada)), status: 202 }] });
    await grid.restart();
    await takeOne(ada);
    const status = await grid.status(3599);
    expect(status.released).toEqual([{ reason: 'the server had told the host to drop the task', tasks: 1 }]);
    expect(status.conditions).toHaveLength(2);
    await grid.run.flush();
    expect(kinds()).toEqual(new Set(['file', 'assign', 'revoked']));
    await grid.status(1);
    await grid.run.flush();
    expect(kinds()).toEqual(new Set(['file', 'assign', 'revoked', 'origin', 'host']));
  });

  test('that a restore has written is named as restored, also after a restart', async () => {
    const { grid } = await upgraded((journal) => utimesSync(journal, 0, 0));
    await grid.restart(10);
    expect(statusLine(grid, await grid.status())?.message).toContain('restored from a backup at 2026-01-01T00:00:10Z');
  });
});

test.each([
  ['a deadline that passed while the server was down is not charged', DAY, 0],
  ['a short restart does not excuse a host that has vanished', 5, 1],
])('%s', async (_, seconds, timeouts) => {
  const grid = await gridProject();
  await takeOne(grid.invite('ada'));
  await grid.restart(seconds);
  const status = await grid.status(DAY);
  expect(status).toMatchObject({ running: 0, accounts: [{ timeouts }] });
  expect(status.conditions).toHaveLength(2);
});

test.each(['cancelled', 'deleted'])('uploads for a %s batch succeed, and downloads wait for the abort', async (how) => {
  const grid = await gridProject();
  const ada = grid.invite('ada');
  const task = await takeOne(ada);
  if (how === 'deleted') await grid.project.deleteBatch(grid.run.uid);
  else grid.run.cancelled = true;
  expect(await ada.upload(task, 'ONE')).toContain('<status>0<');
  expect((await httpCall(task.inputUrl.replace('_0?', '_1?'))).status).toBe(404);
  expect(statusLine(grid, await grid.status())?.message).toBe('batches: 1 cancelled');
  const sleep = vi.spyOn(grid.clock, 'sleep');
  // More than an account's limit of open requests.
  const downloads = Array.from({ length: 70 }, () => httpCall(task.inputUrl));
  await expect.poll(() => sleep.mock.calls.length).toBe(70);
  await ada.rpc({});
  expect(ada.lastReply).toContain(`<result_abort>\n<name>${task.name}<`);
  await grid.clock.advance(241_000);
  expect(new Set((await Promise.all(downloads)).map(({ status }) => status))).toEqual(new Set([503]));
});

describe('a host', () => {
  const traits = (name: string, cpid: string) =>
    `<domain_name>${name}</domain_name><ip_addr>127.0.0.1</ip_addr><host_cpid>${cpid}</host_cpid><os_name>Linux</os_name><p_model>x</p_model>`;
  const machine = ({ url, key }: Volunteer, name: string, cpid: string, request = '') =>
    Object.assign(new Volunteer(url, key), { extra: { host: traits(name, cpid), request } });

  test.each([
    ['another machine', 'lab-2', ''],
    ['a machine that runs several clients', 'lab-1', '<allow_multiple_clients>1</allow_multiple_clients>'],
  ])('that is copied to %s gets an ID and tasks of its own', async (_, name, request) => {
    const grid = await gridProject();
    const original = machine(grid.invite('lab'), 'lab-1', 'c', request);
    await original.rpc({});
    const clone = Object.assign(machine(original, name, 'c', request), { hostId: original.hostId });
    const [first, second] = [await takeOne(original), await takeOne(clone)];
    expect(second.name).not.toBe(first.name);
    expect(clone.hostId).not.toBe(original.hostId);
    for (const host of [original, clone]) expect(await host.rpc({ seconds: 1 })).toEqual([]);
    expect((await grid.status()).released).toBeUndefined();
  });

  test.each([
    ['its cross-project ID', 'renamed', 'c'],
    ['its name and hardware', 'lab-1', 'reinstalled'],
  ])(
    'that attaches again is known by %s after a restart, and its tasks are reissued at once',
    async (_, name, cpid) => {
      const grid = await gridProject();
      const before = machine(grid.invite('lab'), 'lab-1', 'c');
      await takeOne(before);
      await grid.restart();
      await machine(grid.invite('stranger'), name, cpid).rpc({});
      expect((await grid.status()).running).toBe(1);
      const after = machine(before, name, cpid);
      const { released } = await expectFinishedWithoutCharge(grid, after);
      expect(after.hostId).toBe(before.hostId);
      expect(released).toEqual([{ reason: 'the host was detached or lost its state', tasks: 1 }]);
    },
  );

  test('that returns to an earlier state keeps the tasks that it lists, and gives up the others', async () => {
    const grid = await gridProject();
    const host = machine(grid.invite('lab'), 'lab-1', 'c');
    const kept = await takeOne(host);
    host.held.delete((await takeOne(host)).name);
    host.sequence = 0;
    await host.rpc({});
    expect(await grid.status()).toMatchObject({ running: 1, released: [{ tasks: 1 }] });
    await host.upload(kept, 'ONE');
    await host.rpc({ reports: [kept] });
    await expectFinishedWithoutCharge(grid, host);
  });

  test('cannot drop the same input for ever', async () => {
    const grid = await gridProject({ inputs: 1 }, [
      ['program', 'any', 'x'],
      ['input', 'a', 'x'],
    ]);
    const ada = grid.invite('ada');
    for (let i = 0; i < 11; i++) await ada.rpc({ reports: [{ ...(await takeOne(ada)), status: 202 }] });
    expect(await grid.status()).toMatchObject({
      phase: 'Failed',
      released: [{ tasks: 10 }],
      accounts: [{ errors: 1 }],
    });
  });
});

test("a revoked account does not block another's retry, before or after a restart", async () => {
  const grid = await gridProject({ maxFailures: 5 });
  const [ada, gone] = [grid.invite('ada'), grid.invite('gone')];
  const tasks = await ada.rpc({ seconds: 600 });
  await gone.rpc({ seconds: 1 });
  await ada.rpc({ reports: tasks.map(({ name }) => ({ name, error: 'once' })) });
  await takeOne(gone);
  expect(await ada.rpc({ seconds: 1 })).toEqual([]);
  for (const account of grid.project.accounts.list()) if (account.name === 'gone') await grid.project.revoke(account);
  await takeOne(ada);
  await grid.restart();
  await takeOne(ada);
  expect((await grid.status()).running).toBe(2);
});
