import { expect, onTestFinished, test } from 'vitest';
import { memoryServer } from '../../../test/support/memory-server.ts';
import { SERVER_GONE } from '../../kube/api/contracts/backup-status.ts';
import {
  declareBackupSchedule,
  endBackupSchedule,
  readBackupStatuses,
  recordBackupResult,
} from '../../kube/client/backup-status.ts';
import { FakeClock } from '../../lib/async/clock.ts';
import { silent as log } from '../../lib/log.ts';
import { metricsText, Registry } from '../../lib/metrics.ts';
import { keepBackupHealth } from './backup-health.ts';
import { keepIdentityLease } from './identity-lease.ts';

const MINUTE = 60_000;

async function setUp(server: { shared: boolean }) {
  const [clock, registry] = [new FakeClock(), new Registry()];
  const { client } = await memoryServer({ clock, namespaces: ['kube-system'] });
  const keeper = keepBackupHealth({ ...server, client, hostname: 'one', clock, log, registry });
  onTestFinished(() => keeper.stop());
  const declare = (name: string) =>
    declareBackupSchedule(client, name, { target: '/b', maxAgeSeconds: 60 }, clock.now());
  const failures = async () => [...(await readBackupStatuses(client))].map(([name, { failure }]) => [name, failure]);
  return { clock, client, declare, failures, metrics: () => metricsText(registry) };
}

test('the metrics show the last good backup, and when it is overdue', async () => {
  const { clock, client, declare, metrics } = await setUp({ shared: false });
  await declare('archive-one');
  await recordBackupResult(client, 'archive-one', {}, clock.now());
  await expect.poll(metrics).toContain(`success_timestamp_seconds{schedule="archive-one"} ${clock.now() / 1000}\n`);
  expect(metrics()).toContain('skiff_backup_failing{schedule="archive-one"} 0\n');
  await clock.advance(2 * MINUTE);
  expect(metrics()).toContain('skiff_backup_failing{schedule="archive-one"} 1\n');
});

test('a schedule that has ended is reported until another replaces it', async () => {
  const { client, declare, failures, metrics } = await setUp({ shared: false });
  await declare('archive-one');
  await endBackupSchedule(client, 'archive-one', { count: 2, names: ['a/b'] });
  await expect.poll(metrics).toContain('skiff_backup_unprotected_volumes{schedule="archive-one"} 2\n');
  expect(metrics()).toContain('skiff_backup_failing{schedule="archive-one"} 1\n');
  await declare('repository');
  await expect.poll(failures).toEqual([['repository', undefined]]);
});

test("a server reports the end of another host's schedule", async () => {
  const { declare, failures } = await setUp({ shared: false });
  await declare('archive-old');
  await expect.poll(failures).toEqual([['archive-old', SERVER_GONE]]);
});

test('the last schedule fails an hour after its server has gone, until another replaces it', async () => {
  const { clock, client, declare, failures } = await setUp({ shared: true });
  const lease = keepIdentityLease({ client, hostname: 'two', instance: 'a', shared: true, clock, log });
  await declare('archive-two');
  await clock.advance(70 * MINUTE);
  await lease.stop();
  await clock.advance(55 * MINUTE);
  expect(await failures()).toEqual([['archive-two', undefined]]);
  await clock.advance(15 * MINUTE);
  await expect.poll(failures).toEqual([['archive-two', SERVER_GONE]]);
  await declare('repository');
  await expect.poll(failures).toEqual([['repository', undefined]]);
});
