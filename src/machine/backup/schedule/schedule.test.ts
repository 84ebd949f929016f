import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { manyValues, TestDataDir } from '../../../../test/support/backup-fixture.ts';
import { memoryServer } from '../../../../test/support/memory-server.ts';
import { backupProblem } from '../../../kube/api/contracts/backup-status.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { silent } from '../../../lib/log.ts';
import { writeLaunch } from '../../supervisor/launch-record.ts';
import { fileTimestamp } from '../archive/writer.ts';
import type { BackupDirectory } from './directory.ts';
import { runSchedule, type ScheduleRecord } from './schedule.ts';
import { recordOf } from './start-schedule.ts';

const MINUTE = 60_000;

class MemoryDirectory implements BackupDirectory {
  readonly path = '/backups';
  names: string[] = [];
  failing = false;
  wasMissing = false;

  async list() {
    return { names: [...this.names], wasMissing: this.wasMissing };
  }
  async write(name: string) {
    if (this.failing) throw new Error('full');
    this.names = [...this.names, name].sort();
  }
  async remove(names: readonly string[]) {
    this.names = this.names.filter((name) => !names.includes(name));
  }
}

function start(directory: BackupDirectory, clock: FakeClock, record?: ScheduleRecord) {
  const stopped = new AbortController();
  const settings = { prefix: 'a', intervalMs: 60 * MINUTE, retention: 2, produce: async () => {} };
  const running = runSchedule({ ...settings, directory, record, signal: stopped.signal, clock, log: silent });
  return {
    stop() {
      stopped.abort();
      return running;
    },
  };
}

test('backups follow the interval across restarts, and only a successful one prunes', async () => {
  const [dir, clock] = [new MemoryDirectory(), new FakeClock()];
  const began = clock.now();
  const others = ['a-b-20000101T000000Z.tar.gz', 'manual.tar.gz'];
  dir.names = others;
  const expectAfter = async (minutes: number, kept: number[]) => {
    await clock.advance(0);
    await clock.advance(minutes * MINUTE);
    expect(dir.names).toEqual([...kept.map((at) => `a-${fileTimestamp(began + at * MINUTE)}.tar.gz`), ...others]);
  };
  let schedule = start(dir, clock);
  await expectAfter(90, [0, 60]);
  await schedule.stop();
  schedule = start(dir, clock);
  await expectAfter(30, [60, 120]);
  dir.failing = true;
  await expectAfter(60, [60, 120]);
  dir.failing = false;
  await expectAfter(5, [120, 185]);
  await schedule.stop();
  expect(clock.pending).toBe(0);
});

test('backups that a wrong clock dated in the future do not displace new ones', async () => {
  const [dir, clock] = [new MemoryDirectory(), new FakeClock()];
  const name = (minutes: number) => `a-${fileTimestamp(clock.now() + minutes * MINUTE)}.tar.gz`;
  dir.names = [-70, 1e6, 2e6].map(name);
  const schedule = start(dir, clock);
  await clock.advance(0);
  await schedule.stop();
  expect(dir.names).toEqual([name(-70), name(0)]);
});

test('each result is recorded, also after an outage of the API', async () => {
  const [dir, clock] = [new MemoryDirectory(), new FakeClock()];
  const { client } = await memoryServer({ clock: new FakeClock(), namespaces: ['kube-system'] });
  const real = recordOf(client, 'a', clock);
  let isDown = false;
  const declare: ScheduleRecord['declare'] = (one) => (isDown ? Promise.reject(new Error('down')) : real.declare(one));
  const schedule = start(dir, clock, { ...real, declare });
  const problemAfter = async (minutes: number) => {
    await clock.advance(minutes * MINUTE);
    return backupProblem((await real.read()) ?? expect.unreachable(), clock.now());
  };
  await expect.poll(real.read).toHaveProperty('lastSuccess');
  [dir.failing, isDown] = [true, true];
  expect(await problemAfter(61)).toBeUndefined();
  isDown = false;
  expect(await problemAfter(5)).toBe('the last attempt failed: full');
  [dir.failing, dir.wasMissing] = [false, true];
  expect(await problemAfter(5)).toContain('the directory was missing');
  dir.wasMissing = false;
  expect(await problemAfter(60)).toBeUndefined();
  await schedule.stop();
});

test('a record that cannot be written holds up neither a backup nor a stop', async () => {
  const [dir, clock] = [new MemoryDirectory(), new FakeClock()];
  const hang = () => new Promise<never>(() => {});
  const schedule = start(dir, clock, { read: hang, declare: hang, record: hang });
  await clock.advance(61 * MINUTE);
  expect(dir.names).toHaveLength(2);
  await schedule.stop();
});

test('a directory that cannot be written is refused only while it is new', async () => {
  const source = await TestDataDir.create();
  const flags = { backupInterval: 60 * MINUTE, backupDir: source.path('pki/ca.crt/below') };
  await expect(source.values(flags)).rejects.toThrow(/ENOTDIR.*choose another --backup-dir/);
  writeLaunch(source.paths.dataDir, 'server', { args: ['--backup-dir', 'ca.crt/below'], cwd: source.path('pki') });
  expect(await source.values(flags)).toEqual(await source.values());
});

test('a server with --backup-interval writes a backup that restores', async () => {
  const source = await TestDataDir.create(manyValues(5));
  const written = () => readdirSync(source.paths.backups).filter((name) => name.endsWith('.tar.gz'));
  await source.run(async () => await expect.poll(written).toHaveLength(1), { backupInterval: 60 * MINUTE });
  const target = new TestDataDir();
  await target.restore(join(source.paths.backups, `${written()}`));
  expect(await target.values()).toEqual(await source.values());
  await expect(source.values({ backupRetention: 3 })).rejects.toThrow('need --backup-interval');
});
