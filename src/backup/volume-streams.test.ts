import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { TestDataDir } from '../../test/support/backup-fixture.ts';
import { serveNodeVolumes } from '../../test/support/node-volumes.ts';
import { HOLD_ANNOTATION, HOLD_FOR_RESTORE, MOVED_FROM_ANNOTATION } from '../api/helpers/local-volumes.ts';
import { SIZED_DRIVER } from '../api/helpers/sized-volumes.ts';
import { writeLaunch } from '../supervisor/launch-record.ts';
import { fileEntry } from './archive.ts';
import { withRestoreHold } from './stored-volumes.ts';
import { StreamIndex } from './volume-streams.ts';

const IMAGE = 'sized-00000000-0000-0000-0000-000000000001';
const KEY = '/registry/persistentvolumes/pv';
const volume = (annotations = {}) =>
  JSON.stringify({
    metadata: { name: 'pv', annotations },
    spec: {
      csi: { driver: SIZED_DRIVER, volumeHandle: IMAGE },
      nodeAffinity: {
        required: { nodeSelectorTerms: [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['far'] }] }] },
      },
    },
  });

test('a sized volume of this machine is stored without its zeros, and restored with all of its space', async () => {
  const [source, target] = [await TestDataDir.create(), new TestDataDir()];
  const [path, data] = [`volumes/${IMAGE}/ext4.img`, Buffer.alloc(8 << 20).fill(7, 5 << 20, (5 << 20) + 100)];
  mkdirSync(source.path(`volumes/${IMAGE}`), { recursive: true });
  writeFileSync(source.path(path), data);
  const file = await source.backup({ volumes: true });
  await expect(source.backup({ file })).rejects.toThrow('contains volumes');
  await target.restore(file);
  expect(readFileSync(target.path(path)).equals(data)).toBe(true);
  expect(statSync(target.path(path)).blocks * 512).toBeGreaterThanOrEqual(data.length);
});

test('a node that cannot be reached fails the backup, unless it may be partial', async () => {
  const dir = await TestDataDir.create({ [KEY]: volume(), '/registry/minions/far': '{"metadata":{"name":"far"}}' });
  const file = dir.path('backup.tar.gz');
  await expect(dir.backup({ file, volumes: true })).rejects.toThrow(/node far: .*--allow-partial/);
  expect(existsSync(file)).toBe(false);
  await dir.backup({ file, volumes: true, allowPartial: true });
  expect(dir.output.join()).toMatch(/the backup is partial: .*node far/);
  await dir.restore(file);
  expect(dir.output.join()).toContain('PersistentVolume pv has no data in the backup');
});

test('a volume that its node lacks fails the backup, and the older backup stays', async () => {
  const dir = await TestDataDir.create({ [KEY]: volume(), '/registry/minions/far': '{"metadata":{"name":"far"}}' });
  const { server } = await serveNodeVolumes('far');
  writeFileSync(
    dir.paths.adminKubeconfig,
    readFileSync(dir.paths.adminKubeconfig, 'utf8').replace(/https:\/\/[^\s"]+/, server),
  );
  const file = await dir.backup();
  const before = readFileSync(file);
  await expect(dir.backup({ file, volumes: true })).rejects.toThrow(/node far has no data .*--allow-partial/);
  expect(readFileSync(file).equals(before)).toBe(true);
});

test('a missing directory of this machine is a warning, and needs no running server', async () => {
  const name = IMAGE.replace('sized', 'pvc');
  const { nodeAffinity } = JSON.parse(volume()).spec;
  const dir = await TestDataDir.create({
    [`/registry/persistentvolumes/${name}`]: JSON.stringify({
      metadata: { name, annotations: { 'pv.kubernetes.io/provisioned-by': 'skiff.dev/local-path' } },
      spec: { local: { path: `/volumes/${name}` }, nodeAffinity },
    }),
    '/registry/minions/far': '{"metadata":{"name":"far"}}',
  });
  writeLaunch(dir.paths.dataDir, 'agent', { args: ['agent', '--node-name', 'far'], cwd: '/' });
  await dir.backup({ volumes: true });
  expect(dir.output.join()).toContain(`node far has no data for the volume ${name}`);
});

test('a restore holds exactly the volumes whose data is still to be sent', () => {
  const restored = (annotations: object, ...pending: string[]) =>
    withRestoreHold({ key: KEY, value: Buffer.from(volume(annotations)) }, new Set(pending)).toString();
  expect(restored({}, IMAGE)).toBe(volume({ [HOLD_ANNOTATION]: HOLD_FOR_RESTORE }));
  expect(restored({ [HOLD_ANNOTATION]: 'being moved to node b' })).toBe(volume());
  expect(restored({ [MOVED_FROM_ANNOTATION]: 'b' })).toBe(volume());
});

test.each([
  [[`a/${IMAGE}/000000001`]],
  [[`a/${IMAGE}/000000000`, `b/${IMAGE}/000000000`]],
  [[`a/${IMAGE}/000000000`, `a/${IMAGE}/000000002`]],
  [['a/../000000000']],
  [[`_local/${IMAGE.replace('sized', 'pvc')}/000000000`]],
])('rejects the stream entries %j', (names) => {
  const index = new StreamIndex();
  const enterAll = () => names.map((name) => index.enter(fileEntry(`streams/${name}`, Buffer.alloc(0), 0)));
  expect(enterAll).toThrow(/is unexpected|out of order/);
});
