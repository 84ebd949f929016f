import { expect, test } from 'vitest';
import { fakeTarget } from '../../../../test/support/fake-restic.ts';
import { volumeNamed } from '../../../../test/support/served-cluster.ts';
import { backupAt, entryOf } from './catalog.testing.ts';
import type { Contents } from './catalog.ts';
import { clusterTag, EXPIRED_TAG, tagsOf } from './catalog.ts';
import type { Sweep } from './prune.ts';
import { deleteBackups } from './prune.ts';

const VOLUME = volumeNamed(1);
const SWEEP = { writer: { cluster: 'own' }, volumes: [] };

/** The backups "old" and "new", and what runs without a catalogue have left two days ago and just now. */
function setUp(newest: Partial<Contents> = {}, oldest: Partial<Contents> = {}) {
  const at = (id: string, tags = [clusterTag('own')], time = '2025-12-31T23:00:00Z') => ({ id, tags, time });
  const catalog = (id: string, more: object) =>
    at(
      id,
      tagsOf(
        backupAt(id, {
          archive: `a-${id}`,
          objects: `o-${id}`,
          volumes: [entryOf(VOLUME, { snapshot: `v-${id}` })],
          ...more,
        }),
      ),
    );
  const [old, leftovers] = [
    catalog('old', oldest),
    [at('stale', undefined, '2025-12-30'), at('fresh', undefined, '2025-12-31T23:30:00Z')],
  ];
  const cluster = [
    old,
    catalog('new', newest),
    ...['a-old', 'o-old', 'a-new', 'o-new'].map((id) => at(id)),
    ...leftovers,
    at('foreign', [], '2020'),
  ];
  const state = { isWritable: true, warning: '', volumeError: '' };
  const { host, context } = fakeTarget((repository, command, warn) => {
    const isVolume = repository.startsWith('volumes');
    if (isVolume && state.volumeError) throw new Error(state.volumeError);
    warn(state.warning);
    if (command === 'snapshots') return JSON.stringify(isVolume ? [at('v-old'), at('v-new'), ...leftovers] : cluster);
    if (command !== 'tag --add=expired old') host.log.add(`${repository.replace(/s\/pvc[\d-]+/, '')}: ${command}`);
    else if (state.isWritable) old.tags.push(EXPIRED_TAG);
    return '';
  });
  return {
    state,
    remove: async (ids = ['old'], sweep?: Sweep) => (await host.log.of(deleteBackups(context, ids, sweep))).split('\n'),
  };
}

const LAST = 'cluster: forget --prune a-old o-old stale old';

test.each([
  [{}, ['volume: forget --prune v-old stale', LAST]],
  [{ isWritable: false }, ['Error: cannot write to /repo']],
  [{ warning: 'Ignoring "x"' }, ['volume: forget --prune v-old', 'cluster: forget --prune a-old o-old old']],
  [{ volumeError: 'config file does not exist' }, [LAST]],
  [
    { volumeError: '<snapshot/ab> invalid data' },
    ['cluster: forget --prune a-old o-old stale', expect.stringContaining('remove the file snapshots/ab*')],
  ],
])('a catalogue is deleted only after its data, with %j', async (faults, done) => {
  const { state, remove } = setUp();
  Object.assign(state, faults);
  expect(await remove()).toEqual(done);
});

test.each([
  [{}, ' fresh'],
  [{ cluster: 'other' }, ' fresh'],
  [{ restore: 'drill' }, ''],
])('a full target loses recent leftovers only if no copy of the cluster writes to it: %j', async (newest, more) => {
  expect(await setUp(newest).remove([], SWEEP)).toEqual(
    ['volume', 'cluster'].map((name) => `${name}: forget --prune --max-repack-size=0 stale${more}`),
  );
});

test('a damaged repository is not repacked while a backup needs it', async () => {
  const volumes = [entryOf(VOLUME, { snapshot: 'v-new' }), entryOf(VOLUME, { generation: 1 })];
  expect(await setUp({ volumes, generation: 2 }, { generation: 1 }).remove()).toEqual([
    'volume: forget v-old stale',
    'cluster.1: forget --prune a-old o-old stale',
    LAST,
  ]);
});
