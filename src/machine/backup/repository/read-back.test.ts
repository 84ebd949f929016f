import { expect, test } from 'vitest';
import { fakeTarget } from '../../../../test/support/fake-restic.ts';
import { volumeNamed } from '../../../../test/support/served-cluster.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { backupAt, entryOf } from './catalog.testing.ts';
import { isDamaged, readBack } from './read-back.ts';

const entry = entryOf(volumeNamed(1), { claim: 'n/data', changes: 'cc' });

/** `errors` are by restic's subcommand. */
const contextWith = (errors: Record<string, string | undefined>, snapshots = 'ff1\ncc1\n') =>
  fakeTarget((_, command) => {
    const error = errors[command.replace(/ .*/, '')];
    if (error) throw new Error(error);
    return snapshots;
  }).context;

test.each([
  [{}, undefined, false],
  [{}, 'ff1\n', true],
  [{ check: 'repository contains errors' }, undefined, true],
  [{ check: 'config file does not exist' }, undefined, true],
  [{ check: 'timeout' }, undefined, 'restic: timeout'],
  [{ check: 'repository contains errors', cat: 'timeout' }, undefined, 'cannot read /repo: restic: timeout'],
  [{ check: 'damaged', cat: 'config file does not exist' }, undefined, expect.stringContaining('mount that')],
])('with the errors %j and the snapshots %j, a volume is damaged: %s', async (errors, snapshots, result) => {
  expect(await isDamaged(contextWith(errors, snapshots), entry).catch(messageOf)).toEqual(result);
});

test.each([
  [{}, {}, '', { lastVerified: '2026-01-01T00:00:00Z' }],
  [{ check: 'damaged', dump: 'invalid data' }, {}, '', { damaged: ['cluster', entry.directory] }],
  [{ check: 'damaged' }, { isManual: true }, 'node is down', {}],
  [{ check: 'damaged' }, { isManual: true }, 'loading tree', { damaged: [entry.directory] }],
  [{ check: 'damaged' }, { isManual: true }, '"during":"archival"', { damaged: [entry.directory] }],
] as const)('reading back with %j, of a backup with %j and the gap %j', async (errors, more, gap, expected) => {
  const backup = backupAt('t', { volumes: [entry], archive: 'a'.repeat(8), objects: 'b'.repeat(8), ...more });
  const { verification, problems } = await readBack(contextWith(errors), backup, {}, new Map([[entry.directory, gap]]));
  expect([verification, problems.length]).toEqual([expected, Number('damaged' in expected)]);
});
