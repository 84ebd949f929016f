import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { PROVISIONER } from '../../../kube/api/helpers/local-path-orders.ts';
import { objectOf, ownedBy } from '../objects/objects.testing.ts';
import { HELPER_LABEL } from './helper-pod.ts';
import { Survey } from './survey.ts';

async function surveyOf(objects: Record<string, string>, isStopping = false) {
  const survey = new Survey();
  const read = await Readable.from(
    survey.read(Readable.from(Object.entries(objects).map(([title, fields]) => objectOf(title, fields))), isStopping),
  ).toArray();
  return Object.assign(survey, { objects: read });
}

const CLAIM = { namespace: 'n', name: 'data' };
const user = (node: string) =>
  `spec: { nodeName: "${node}", volumes: [{ name: v, persistentVolumeClaim: { claimName: data } }] }`;

test('finds the namespaces that the source needs, and the users of each claim', async () => {
  const survey = await surveyOf({
    'DaemonSet.apps kube-flannel/x': '',
    'Secret kube-flannel/x': '',
    'Pod kube-flannel/x': `${ownedBy('DaemonSet')}, spec: {}`,
    'Secret calico-system/x': '',
    'DaemonSet.apps network/x': 'spec: { template: { spec: { hostNetwork: true } } }',
    'DaemonSet.apps storage/x': 'spec: { template: { spec: { volumes: [{ hostPath: {} }] } } }',
    'DaemonSet.apps plain/x': '',
    'ReplicaSet.apps n/x': `${ownedBy('Deployment')}, spec: { service: { namespace: n }, template: { spec: { hostNetwork: true } } }`,
    Webhooks: 'webhooks: [{ clientConfig: { service: { namespace: hook } } }]',
    APIService: 'spec: { service: { namespace: api } }',
    Definition: 'spec: { conversion: { webhook: { clientConfig: { service: { namespace: convert } } } } }',
    'Pod n/done': `${user('a')}, status: { phase: Succeeded }`,
    'Pod n/db': `${user('b')}, status: {}, ${ownedBy('StatefulSet')}`,
    'Pod n/pending': user(''),
    'Pod n/helper': `${user('a')}, metadata: { labels: { ${HELPER_LABEL}: x } }`,
  });
  expect([...survey.infrastructure].join(' ')).toBe('kube-system kube-flannel network storage hook api convert');
  expect([[...survey.components.values()], survey.workloads.length, survey.manifests.size]).toEqual([[2, 1], 3, 0]);
  expect(survey.usersOf(CLAIM)).toEqual([
    { pod: 'db', node: 'b', isRunning: true, controller: 'StatefulSet' },
    { pod: 'done', node: 'a', isRunning: false },
  ]);
});

test.each([
  ['', { 'PersistentVolumeClaim n/data': 'spec: {}' }, false, 'no volume'],
  ['', { 'PersistentVolumeClaim n/data': 'spec: { volumeName: x, volumeMode: Block }' }, false, 'block'],
  ['nfs: {}', {}, false, 'NFS'],
  ['nfs: {}', {}, true, ''],
  ['hostPath: {}', {}, false, ''],
  ['hostPath: {}', { 'Node b': '' }, false, 'names no node'],
  ['hostPath: {}, nodeAffinity: {}', { 'Node b': '' }, false, ''],
  ['csi: {}', { 'Node b': '' }, false, ''],
  ['hostPath: {}', { 'Node b': '', 'Pod n/db': `${user('a')}, status: {}` }, false, ''],
])('why the volume {%s} is not copied, with %j', async (spec, more, isCopy, why) => {
  const survey = await surveyOf({
    'Node a': '',
    PersistentVolume: `spec: { ${spec} }`,
    'PersistentVolumeClaim n/data': 'spec: { volumeName: x }',
    ...more,
  });
  expect(survey.whyNotCopied(CLAIM, isCopy)).toEqual(why ? expect.stringContaining(why) : undefined);
});

test.each([
  ['CronJob.batch', '', false, /suspended here/, { spec: { suspend: true } }],
  ['CronJob.batch', '', true, /^$/, {}],
  ['CronJob.batch', 'spec: { suspend: true }', false, /^$/, {}],
  ['Job.batch', '', true, /has not finished/, { spec: { suspend: true } }],
  ['Job.batch', 'spec: { suspend: true }', false, /^$/, {}],
  ['Pod', 'spec: {}', false, /runs twice/, {}],
  ['StorageClass.storage.k8s.io', 'provisioner: nas', false, /^$/, {}],
  [
    'StorageClass.storage.k8s.io',
    'provisioner: rancher.io/local-path, parameters: { a: b }',
    false,
    /which has no a\.$/,
    { provisioner: PROVISIONER, parameters: undefined, allowVolumeExpansion: true },
  ],
])('translates %s {%s}, with --stop-source=%s', async (title, fields, isStopping, note, changes) => {
  const { objects, notes } = await surveyOf({ [title]: fields }, isStopping);
  expect([objects, [...notes.values()].join()]).toEqual([
    [{ ...objectOf(title, fields), ...changes }],
    expect.stringMatching(note),
  ]);
});
