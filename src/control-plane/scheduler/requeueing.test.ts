import { expect, test } from 'vitest';
import { NAMESPACE } from '../../../test/support/controller-cluster.ts';
import { podDraft } from '../../../test/support/pods.ts';
import { testScheduler } from '../../../test/support/test-scheduler.ts';
import {
  namespaces,
  nodes,
  type PersistentVolume,
  persistentvolumeclaims,
  persistentvolumes,
  pods,
  services,
} from '../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../kube/api/machinery/resource.ts';
import { csinodes, storageclasses } from '../../kube/api/storage/v1.gen.ts';
import { withPlugins } from './fixtures.testing.ts';

type Cluster = Awaited<ReturnType<typeof testScheduler>>;

const label = (labels: object) => ({ type: 'merge' as const, body: { metadata: { labels } } });
const accessModes = ['ReadWriteOnce' as const];
const resources = { requests: { storage: '1Gi' } };
const mounting = (claimName: string) => ({ volumes: [{ name: 'v', persistentVolumeClaim: { claimName } }] });

async function addPodWithVolume(cluster: Cluster, spec: Draft<PersistentVolume['spec']>, labels = {}) {
  await cluster.create(persistentvolumes, {
    metadata: { name: 'pv', labels },
    spec: { accessModes, capacity: resources.requests, ...spec },
  });
  const metadata = { name: 'data', annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } };
  await cluster.create(persistentvolumeclaims, { metadata, spec: { accessModes, resources, volumeName: 'pv' } });
  await cluster.addPod('p', mounting('data'));
}

/** Asserts that the pod "p" is pending, and is bound within one backoff of the change. */
async function expectRequeued(cluster: Cluster, reason: string, change: () => Promise<unknown>, node = 'a') {
  expect(await cluster.outcome('p')).toMatch(reason);
  await change();
  await cluster.quiet();
  await cluster.advance(1000);
  expect(await cluster.outcome('p')).toBe(node);
}

test('deleting a CSINode requeues a pod that its volume limit kept out', async () => {
  await using cluster = await testScheduler({}, { a: 1 });
  const drivers = [{ name: 'disk.test', nodeID: 'a', allocatable: { count: 0 } }];
  await cluster.create(csinodes, { metadata: { name: 'a' }, spec: { drivers } });
  await addPodWithVolume(cluster, { csi: { driver: 'disk.test', volumeHandle: 'h' } });
  await expectRequeued(cluster, 'exceed max volume count', () => cluster.client.resource(csinodes).delete('', 'a'));
});

test.each([
  ['kubernetes.io/aws-ebs', 'topology.ebs.csi.aws.com/zone', { awsElasticBlockStore: { volumeID: 'vol-1' } }],
  ['kubernetes.io/gce-pd', 'topology.gke.io/zone', { gcePersistentDisk: { pdName: 'd' } }],
  ['kubernetes.io/cinder', 'topology.cinder.csi.openstack.org/zone', { cinder: { volumeID: 'd' } }],
])('a %s volume with the old zone key fits a node once that has migrated to CSI', async (plugin, zoneKey, source) => {
  await using cluster = await testScheduler({}, { a: 1, b: 100 });
  for (const name of ['a', 'b']) await cluster.client.resource(nodes).patch('', name, label({ [zoneKey]: name }));
  const matchExpressions = [{ key: 'failure-domain.beta.kubernetes.io/zone', operator: 'In' as const, values: ['a'] }];
  await addPodWithVolume(cluster, {
    ...source,
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  });
  const annotations = { 'storage.alpha.kubernetes.io/migrated-plugins': `other,${plugin}` };
  await expectRequeued(cluster, "2 node(s) didn't match PersistentVolume's node affinity", async () => {
    for (const name of ['b', 'a'])
      await cluster.create(csinodes, { metadata: { name, annotations }, spec: { drivers: [] } });
  });
});

test('a volume that another pod gives up requeues a pod that waits for one', async () => {
  const { promise, reject } = Promise.withResolvers<void>();
  const slow = { name: 'Slow', preBind: () => promise };
  const configuration = withPlugins({ Slow: () => slow }, { preBind: { enabled: [{ name: 'Slow' }] } });
  await using cluster = await testScheduler({}, { a: 2 }, { configuration });
  const storageClassName = 'late';
  await cluster.create(storageclasses, {
    metadata: { name: storageClassName },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const spec = { storageClassName, accessModes, capacity: resources.requests, hostPath: { path: '/data' } };
  const volume = await cluster.create(persistentvolumes, { metadata: { name: 'pv' }, spec });
  await cluster.client.resource(persistentvolumes).updateStatus({ ...volume, status: { phase: 'Available' } });
  for (const name of ['first', 'p']) {
    await cluster.create(persistentvolumeclaims, {
      metadata: { name },
      spec: { storageClassName, accessModes, resources },
    });
    await cluster.addPod(name, mounting(name));
  }
  expect(await cluster.outcome('p')).toMatch("didn't find available persistent volumes");
  await cluster.client.resource(pods).delete(NAMESPACE, 'first');
  await cluster.quiet();
  slow.preBind = async () => {};
  reject(new Error('aborted'));
  await cluster.quiet();
  await cluster.advance(1000);
  expect((await cluster.get(persistentvolumes, 'pv')).spec.claimRef?.name).toBe('p');
});

test("a change of a namespace's labels requeues a pod whose affinity selects namespaces", async () => {
  await using cluster = await testScheduler({}, { a: 2 });
  await cluster.client.resource(nodes).patch('', 'a', label({ zone: 'z' }));
  await cluster.addPod('other');
  const term = { topologyKey: 'zone', labelSelector: {}, namespaceSelector: { matchLabels: { team: 'x' } } };
  await cluster.addPod('p', { affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } });
  const change = () => cluster.client.resource(namespaces).patch('', NAMESPACE, label({ team: 'x' }));
  await expectRequeued(cluster, "didn't match pod affinity rules", change);
});

test('a preemptor whose nominated node is deleted preempts elsewhere without waiting for its victims', async () => {
  await using cluster = await testScheduler({}, { a: 1, b: 1 });
  await cluster.addPod('lowest', { nodeName: 'a' });
  await cluster.addPod('low', { nodeName: 'b', priority: 1, terminationGracePeriodSeconds: 0 });
  await cluster.addPod('p', { priority: 9 });
  expect((await cluster.get(pods, 'p')).status.nominatedNodeName).toBe('a');
  await expectRequeued(cluster, 'Insufficient cpu', () => cluster.client.resource(nodes).delete('', 'a'), 'b');
});

test('an assigned pod with too many affinity terms gets a warning, and its required anti-affinity still applies', async () => {
  await using cluster = await testScheduler({}, { a: 2 });
  await cluster.client.resource(nodes).patch('', 'a', label({ zone: 'z' }));
  const term = { topologyKey: 'zone', labelSelector: {} };
  const podAntiAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: [term],
    preferredDuringSchedulingIgnoredDuringExecution: Array.from({ length: 64 }, () => ({
      weight: 1,
      podAffinityTerm: term,
    })),
  };
  await cluster.addPod('large', { nodeName: 'a', affinity: { podAntiAffinity } });
  await cluster.addPod('p');
  expect(await cluster.events()).toContainEqual(expect.stringMatching(/^AffinityTermsIgnored: the pod has 65 /));
  const change = () => cluster.client.resource(pods).delete(NAMESPACE, 'large', { gracePeriodSeconds: 0 });
  await expectRequeued(cluster, 'existing pods anti-affinity rules', change);
});

const inZone = (cluster: Cluster, node: string, zone: string) =>
  cluster.client.resource(nodes).patch('', node, label({ zone }));

async function addWebPod(cluster: Cluster, name: string, spec: Parameters<Cluster['addPod']>[1] = {}) {
  const containers = [{ name: 'c', image: 'i', resources: { limits: { cpu: '1' } } }];
  await cluster.create(pods, podDraft(name, { containers, ...spec }, { labels: { app: 'web' } }));
}

/** Node "a" has room and a pod of the app. Node "b", in another zone, has neither. */
async function unevenCluster(fields: object) {
  const cluster = await testScheduler(fields, { a: 2, b: 0 });
  for (const name of ['a', 'b']) await inZone(cluster, name, name);
  await addWebPod(cluster, 'old', { nodeName: 'a' });
  return cluster;
}
const constraint = { topologyKey: 'zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' as const };

test.each([30, 0])(
  'deleting a pod with %d s of grace requeues one that spread kept out',
  async (gracePeriodSeconds) => {
    await using cluster = await unevenCluster({});
    const labelSelector = { matchLabels: { app: 'web' } };
    await addWebPod(cluster, 'p', { topologySpreadConstraints: [{ ...constraint, labelSelector }] });
    const change = () => cluster.client.resource(pods).delete(NAMESPACE, 'old', { gracePeriodSeconds });
    await expectRequeued(cluster, 'topology spread', change);
  },
);

test('deleting a Service requeues a pod that the default constraints kept out', async () => {
  const args = { defaultingType: 'List', defaultConstraints: [constraint] };
  await using cluster = await unevenCluster({ profiles: [{ pluginConfig: [{ name: 'PodTopologySpread', args }] }] });
  await cluster.create(services, { metadata: { name: 'web' }, spec: { clusterIP: 'None', selector: { app: 'web' } } });
  await addWebPod(cluster, 'p');
  await expectRequeued(cluster, 'topology spread', () => cluster.client.resource(services).delete(NAMESPACE, 'web'));
});

test('deleting a node requeues a pod that avoids a pod on it', async () => {
  await using cluster = await testScheduler({}, { a: 1, b: 1 });
  for (const name of ['a', 'b']) await inZone(cluster, name, 'z');
  await cluster.addPod('other', { nodeName: 'b' });
  const terms = [{ topologyKey: 'zone', labelSelector: {} }];
  await cluster.addPod('p', {
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } },
  });
  await expectRequeued(cluster, 'anti-affinity', () => cluster.client.resource(nodes).delete('', 'b'));
});

test('relabelling a pod from one anti-affinity term to a narrower one requeues a pod that it kept out', async () => {
  await using cluster = await testScheduler({}, { a: 1, b: 1 });
  for (const host of ['a', 'b']) await cluster.client.resource(nodes).patch('', host, label({ zone: 'z', host }));
  await addWebPod(cluster, 'other', { nodeName: 'b' });
  const terms = [
    { topologyKey: 'zone', labelSelector: { matchLabels: { app: 'web' } } },
    { topologyKey: 'host', labelSelector: { matchLabels: { app: 'db' } } },
  ];
  await cluster.addPod('p', {
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: terms } },
  });
  const change = () => cluster.client.resource(pods).patch(NAMESPACE, 'other', label({ app: 'db' }));
  await expectRequeued(cluster, 'anti-affinity', change);
});

test('a pod whose bound volume is missing names it, and is requeued when it appears', async () => {
  await using cluster = await testScheduler({}, { a: 1 });
  const metadata = { name: 'data', annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } };
  await cluster.create(persistentvolumeclaims, { metadata, spec: { accessModes, resources, volumeName: 'pv' } });
  await cluster.addPod('p', mounting('data'));
  const spec = { accessModes, capacity: resources.requests, hostPath: { path: '/data' } };
  const change = () => cluster.create(persistentvolumes, { metadata: { name: 'pv' }, spec });
  await expectRequeued(cluster, '0/1 nodes are available: persistentvolume "pv" not found.', change);
});

test("binding a claim to another driver's volume requeues a pod that the class's driver had no room for", async () => {
  await using cluster = await testScheduler({}, { a: 1 });
  const drivers = [{ name: 'disk.test', nodeID: 'a', allocatable: { count: 0 } }];
  await cluster.create(csinodes, { metadata: { name: 'a' }, spec: { drivers } });
  const late = { metadata: { name: 'late' }, provisioner: 'disk.test' };
  await cluster.create(storageclasses, { ...late, volumeBindingMode: 'WaitForFirstConsumer' });
  const spec = { accessModes, capacity: resources.requests, hostPath: { path: '/data' } };
  await cluster.create(persistentvolumes, { metadata: { name: 'pv' }, spec });
  await cluster.create(persistentvolumeclaims, {
    metadata: { name: 'data' },
    spec: { storageClassName: 'late', accessModes, resources },
  });
  await cluster.addPod('p', mounting('data'));
  const body = { metadata: { annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } }, spec: { volumeName: 'pv' } };
  const change = () =>
    cluster.client.resource(persistentvolumeclaims).patch(NAMESPACE, 'data', { type: 'merge', body });
  await expectRequeued(cluster, 'exceed max volume count', change);
});

test('a pod that loses its nomination to a higher priority preempts elsewhere at once', async () => {
  await using cluster = await testScheduler({}, { a: 1, b: 1 });
  await inZone(cluster, 'a', 'z');
  await cluster.addPod('lowest', { nodeName: 'a' });
  await cluster.addPod('low', { nodeName: 'b', priority: 1, terminationGracePeriodSeconds: 0 });
  await cluster.addPod('p', { priority: 5 });
  expect((await cluster.get(pods, 'p')).status.nominatedNodeName).toBe('a');
  await expectRequeued(
    cluster,
    'Insufficient cpu',
    () => cluster.addPod('high', { priority: 9, nodeSelector: { zone: 'z' } }),
    'b',
  );
});

test('the first node requeues a pod without waiting for its backoff', async () => {
  await using cluster = await testScheduler({}, {});
  await cluster.addPod('p');
  expect(await cluster.outcome('p')).toMatch('no nodes available');
  await cluster.addNode('a', 1);
  expect(await cluster.outcome('p')).toBe('a');
});
