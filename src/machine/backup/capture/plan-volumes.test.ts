import { expect, test } from 'vitest';
import { storedPod } from '../../../../test/support/pods.ts';
import { memoryCluster, volumeNamed } from '../../../../test/support/served-cluster.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { persistentvolumeclaims } from '../../../kube/api/core/v1.gen.ts';
import { listClusterVolumes } from '../../../node/volumes/cluster-volumes.ts';
import { BACKUP_ANNOTATION, PAUSE_ANNOTATION } from './annotations.ts';
import { listClusterState } from './capture.ts';
import { groupByPods, lateClaim, planVolumes, usersOf } from './plan-volumes.ts';

test('groups the volumes that pods connect', () => {
  const users = { data: ['db'], idle: [], archive: ['shipper'], other: ['web'], wal: ['db', 'shipper'], unused: [] };
  expect(groupByPods(new Map(Object.entries(users)))).toEqual([
    ['idle'],
    ['other'],
    ['data', 'archive', 'wal'],
    ['unused'],
  ]);
});

test('notices a started pod with a claim outside its group', () => {
  const volumes = ['data', 'wal'].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
  const pod = (phase: string) =>
    ({ metadata: { namespace: 'shop', name: 'db' }, spec: { volumes }, status: { phase } }) as unknown as Pod;
  expect(lateClaim([pod('Running')], new Set(['shop/data']))).toBe('shop/wal');
  expect(lateClaim([pod('Running')], new Set(['shop/data', 'shop/wal']))).toBeUndefined();
  expect(lateClaim([pod('Pending')], new Set(['shop/data']))).toBeUndefined();
});

const annotated = (name: string, value: string) => ({ metadata: { annotations: { [name]: value } } });
const FOREIGN = annotated('pv.kubernetes.io/provisioned-by', 'other');
const SAVED = 'saves default/data in 15000';

test.each([
  [{}, annotated(PAUSE_ANNOTATION, '0s'), 'saves default/data in 0'],
  [{}, annotated(PAUSE_ANNOTATION, '30m'), 'saves default/data in 1800000'],
  [{}, annotated(PAUSE_ANNOTATION, '31m'), `warns, ${SAVED}`],
  [{}, annotated(BACKUP_ANNOTATION, 'no'), `warns, ${SAVED}`],
  [{}, { metadata: { labels: { [BACKUP_ANNOTATION]: 'false' } } }, 'leaves out default/data, other'],
  [annotated(BACKUP_ANNOTATION, 'false'), {}, 'leaves out default/data, other'],
  [{ spec: { claimRef: { uid: 'earlier' } } }, {}, 'saves  in 15000, other'],
  [{ status: { phase: 'Released' } }, {}, SAVED],
  [{ spec: { persistentVolumeReclaimPolicy: 'Delete' } }, {}, SAVED],
  [{ status: { phase: 'Released' }, spec: { persistentVolumeReclaimPolicy: 'Delete' } }, {}, 'other'],
  [FOREIGN, {}, 'warns, other'],
  [FOREIGN, annotated(BACKUP_ANNOTATION, 'false'), 'other'],
  [{ ...FOREIGN, spec: { claimRef: null } }, {}, 'other'],
])('the plan for the volume %j with the claim %j', async (volume, body, expected) => {
  const [{ client, addVolume }, warnings] = [await memoryCluster(), [] as string[]];
  await addVolume(volumeNamed(1), 'data', 'a', volume);
  await client.resource(persistentvolumeclaims).patch('default', 'data', { type: 'merge', body });
  const { planned, leftOut, otherClaims } = planVolumes(await listClusterState(client), () => warnings.push('warns'));
  const lines = [
    warnings,
    planned.map(({ claim, pauseMs }) => `saves ${claim} in ${pauseMs}`),
    leftOut.map(({ claim }) => `leaves out ${claim}`),
    [...otherClaims].fill('other'),
  ];
  expect(lines.flat().join(', ')).toBe(expected);
});

test('a snapshot is saved without a pause, unless it opts out', async () => {
  const { client, addVolume } = await memoryCluster();
  await addVolume(volumeNamed(1), 'a', 'a');
  await addVolume(volumeNamed(2), 'b', 'a', annotated(BACKUP_ANNOTATION, 'false'));
  const volumes = (await listClusterVolumes(client)).map((one) => ({ ...one, kind: 'snapshot' as const }));
  const { planned, leftOut } = planVolumes(
    { volumes, persistentVolumes: [], claims: [], nodes: [] },
    expect.unreachable,
  );
  expect([planned, leftOut]).toEqual(volumes.map((volume) => [{ volume, claim: '', pauseMs: 0 }]));
});

test('a pod uses its claims from its scheduling to its end, and may write from its first init container on', () => {
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
  const pod = (nodeName: string, status: object) => storedPod('p', { nodeName, volumes }, { namespace: 'n' }, status);
  const pending = [{ waiting: {} }, { running: {} }].map((state) =>
    pod('a', { phase: 'Pending', initContainerStatuses: [{ state }] }),
  );
  expect(usersOf([pod('', {}), pod('a', { phase: 'Succeeded' }), ...pending], ['n/data'])).toEqual(pending);
  expect(pending.map((one) => lateClaim([one], new Set()))).toEqual([undefined, 'n/data']);
});
