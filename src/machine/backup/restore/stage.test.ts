import { expect, test, vi } from 'vitest';
import { replace } from '../../../../test/support/fake-host.ts';
import { claimWith, clusterWith, linesWith, READY } from '../../../../test/support/restore-fixture.ts';
import { volumeNamed } from '../../../../test/support/served-cluster.ts';
import { CAPACITY_ANNOTATION, SIZED_DRIVER } from '../../../kube/api/helpers/sized-volumes.ts';
import { fieldOf } from '../../../kube/schema/json/fields.ts';
import { NodeVolumes } from '../../../node/volumes/transfer/node-volumes.ts';

const VOLUME = `PersistentVolume ${volumeNamed(1)}`;
const IMAGE = { layout: 'image' };
const NODE = { 'Node a': [READY, `metadata: { annotations: { ${CAPACITY_ANNOTATION}: "1" } }`] };
const sized = (size: string) => ({
  ...claimWith('spec: { resources: { requests: { storage: 1Mi } } }', null),
  [VOLUME]: [
    `metadata: { annotations: { pv.kubernetes.io/provisioned-by: ${SIZED_DRIVER} } }, status: { phase: Bound }`,
    `spec: { accessModes: [ReadWriteOnce], capacity: { storage: ${size} }, mountOptions: [noatime], claimRef: { namespace: default, name: data } }`,
    `spec: { csi: { driver: ${SIZED_DRIVER}, volumeHandle: ${volumeNamed(1).replace('pvc', 'sized')}, fsType: xfs } }`,
    'spec: { nodeAffinity: { required: { nodeSelectorTerms: [{ matchFields: [{ key: metadata.name, operator: In, values: [a] }] }] } } }',
  ],
});

test.each([
  ['as large', sized('1Gi'), sized('1Gi'), IMAGE, [], 2 ** 30],
  ['larger', sized('1Gi'), sized('1Mi'), IMAGE, [], 2 ** 30],
  ['smaller', sized('1Mi'), sized('1Gi'), IMAGE, ['has its earlier size, 1Gi'], 2 ** 20],
  ['too large for its node', sized('2Gi'), sized('1Mi'), IMAGE, ['it needs 2Gi and has 1Gi'], undefined],
  ['a directory', claimWith(), sized('1Gi'), IMAGE, ['has another kind of volume'], undefined],
  ['an image, unlike its copy', sized('1Gi'), claimWith(), {}, ['has another kind of volume'], undefined],
])('the restore of a sized volume that is now %s', async (_, live, source, data, problems, bytes) => {
  const [{ restore }, grow] = [await clusterWith({ ...NODE, ...live }), vi.fn()];
  replace(NodeVolumes.prototype, 'grow', grow);
  expect((await restore(source, { data })).filter((line) => /^(Note|Error)/.test(line))).toEqual(linesWith(problems));
  expect(grow.mock.calls).toEqual(bytes ? [[expect.stringMatching(/^sized-/), 'w', bytes]] : []);
});

test('a new sized volume has the size, file system and mount options of its source', async () => {
  const { restore, get } = await clusterWith(NODE);
  await restore(sized('1Gi'), { data: IMAGE });
  const name = String(fieldOf(await get('PersistentVolumeClaim data'), 'spec', 'volumeName'));
  expect(await get(`PersistentVolume ${name}`)).toMatchObject({
    metadata: { annotations: { 'pv.kubernetes.io/provisioned-by': SIZED_DRIVER } },
    spec: {
      capacity: { storage: '1Gi' },
      mountOptions: ['noatime'],
      csi: { driver: SIZED_DRIVER, volumeHandle: name.replace('pvc', 'sized'), fsType: 'xfs' },
    },
  });
});

test.each([
  [undefined, 'cannot fetch the data of the claim default/data: upgrade Skiff on node a'],
  [{ id: 'w', isOpen: () => false, [Symbol.asyncDispose]: async () => {} }, 'node a lost its connection'],
])('nothing changes without a workspace that stays open: %j', async (workspace, why) => {
  const { restore, agent } = await clusterWith(claimWith());
  replace(NodeVolumes.prototype, 'openWorkspace', async () => workspace);
  expect((await restore(claimWith())).join()).toContain(`Error: nothing was changed: ${why}`);
  expect(agent.switchTo).not.toHaveBeenCalled();
});
