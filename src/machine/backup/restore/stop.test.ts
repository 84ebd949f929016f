import { expect, test } from 'vitest';
import { storedPod } from '../../../../test/support/pods.ts';
import { claimWith, clusterWith, podSpec } from '../../../../test/support/restore-fixture.ts';
import { listClusterVolumes } from '../../../node/volumes/cluster-volumes.ts';
import { objectOf } from '../objects/objects.testing.ts';
import { hasStopped, isOwnPod } from './stop.ts';

test('a workload has stopped once its controller has seen that, and only pods that cannot start again are left', async () => {
  const held = await listClusterVolumes((await clusterWith(claimWith())).client);
  const spec = { nodeName: 'a', volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] };
  const [living, ending] = [{ namespace: 'default' }, { namespace: 'default', deletionTimestamp: 'x' }];
  const [done, left] = [storedPod('done', {}, living, { phase: 'Failed' }), storedPod('left', spec, ending)];
  const seen = (generation: number) =>
    objectOf('StatefulSet.apps', `metadata: { generation: 2 }, status: { observedGeneration: ${generation} }`);
  const cases = [[], [done, left], [done, storedPod('runs', spec, living)], [storedPod('other', {}, ending)]];
  expect([hasStopped(seen(1), [], held), ...cases.map((pods) => hasStopped(seen(2), pods, held))]).toEqual([
    false,
    true,
    true,
    false,
    false,
  ]);
});

test.each([
  ['Deployment', 'x-h', 'other', true],
  ['Deployment', 'x-y-h', 'u', false],
  ['StatefulSet', 'x', 'u', true],
  ['StatefulSet', 'x-h', 'other', false],
])('the %s x has a pod whose controller is %s with the UID %s: %s', (kind, name, uid, isOwn) => {
  const ownerReferences = [{ apiVersion: '', kind: '', name, uid, controller: true }];
  const pod = storedPod('p', {}, { ownerReferences, labels: { 'pod-template-hash': 'h' } });
  expect(isOwnPod(objectOf(`${kind}.apps`, 'metadata: { uid: u }'), pod)).toBe(isOwn);
});

const cronJob = (claim: string, restartPolicy: string) =>
  `spec: { schedule: "@yearly", jobTemplate: { spec: { template: { spec: { restartPolicy: ${restartPolicy}, ${podSpec(claim)} } } } } }`;
const set = (app: string) =>
  `spec: { selector: { matchLabels: { a: b } }, template: { metadata: { labels: { a: b, app: ${app} } }, spec: { ${podSpec('data')} } } }`;

test.each([
  [
    'CronJob',
    (policy: string) => ({ 'CronJob x': cronJob('data', policy), 'CronJob other': cronJob('wal', policy) }),
    /^Stopping CronJob default\/x until its spec is restored.\n> switch$/,
  ],
  [
    'StatefulSet',
    (app: string) => ({ 'StatefulSet x': set(app) }),
    /^Stopping StatefulSet default\/x until its spec is restored.\nError: StatefulSet default\/x does not stop.*$/,
  ],
])('a changed %s that uses a restored claim is stopped before the switch', async (_, workloads, said) => {
  const { restore } = await clusterWith({ ...claimWith(), ...workloads('Never') });
  const lines = await restore({ ...claimWith(), ...workloads('OnFailure') });
  expect(lines.filter((line) => /^(Stopping|> switch|Error)/.test(line)).join('\n')).toMatch(said);
});
