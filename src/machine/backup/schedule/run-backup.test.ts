import { expect, test } from 'vitest';
import { FakeHost } from '../../../../test/support/fake-host.ts';
import { serveCluster, volumeNamed } from '../../../../test/support/served-cluster.ts';
import { FakeClock } from '../../../lib/async/clock.ts';
import { isError } from '../../../lib/errors/is-error.ts';
import { backupAt, entryOf } from '../repository/catalog.testing.ts';
import type { Catalog } from '../repository/catalog.ts';
import type { Destination, ListedVolume, Written } from './destination.ts';
import { repositoryPlan } from './flags.ts';
import { runBackup } from './run-backup.ts';

const [NEW, OLD] = ['2025-01-02T00:00:00Z', '2025-01-01T00:00:00Z'];
const copy = (more: Partial<ListedVolume> = {}) => ({ volumes: [entryOf(volumeNamed(1), { takenAt: NEW, ...more })] });

async function setUp() {
  const { paths, progress } = new FakeHost();
  const cluster = await serveCluster(paths);
  await cluster.addVolume(volumeNamed(1), 'data', 'a');
  async function run(written: Partial<Written> | Error, newest: Partial<Catalog> = copy(), isManual = true) {
    const removed: unknown[] = [];
    const destination: Destination = {
      plan: repositoryPlan('/repo', { backupKeep: 'last=1' }),
      writer: async () => ({ cluster: 'own' }),
      list: async () => [backupAt(NEW, newest), backupAt(OLD, copy({ takenAt: OLD }))],
      partOf: () => '',
      write: async () =>
        isError(written)
          ? Promise.reject(written)
          : { id: NEW, gaps: [], problems: [], warnings: [], verification: {}, ...written },
      remove: async (_, ids, sweep = []) => void removed.push(...ids, ...sweep),
    };
    const result = await runBackup({ paths, progress, clock: new FakeClock() }, destination, isManual);
    return (
      result && [
        [result.failure ?? [], result.warnings ?? [], result.verification?.unprotected?.names ?? []].flat().join('; '),
        ...removed,
      ]
    );
  }
  return run;
}

test('old backups are deleted only after a new one was read back, or to make room', async () => {
  const run = await setUp();
  expect([await run({}, copy(), false), await run({}, copy(), false)]).toEqual([['', OLD], undefined]);
  expect(await run({ verification: undefined, problems: ['no space left'] })).toEqual(['no space left']);
  expect(await run(new Error('offline'))).toEqual(['offline']);
  expect(await run(new Error('no space left'))).toEqual(['no space left', OLD, volumeNamed(1)]);
  expect(await run({}, copy({ bytes: 0 }))).toEqual([
    'default/data has become empty; its last backup with data is kept',
  ]);
  expect(await run({}, copy({ isConsistent: false }))).toEqual(['default/data (not crash consistent)']);
  expect(await run({ gaps: ['x'] }, { gaps: 1 })).toEqual([
    `the backup ${NEW} lacks x; default/data (last saved ${OLD})`,
  ]);
});
