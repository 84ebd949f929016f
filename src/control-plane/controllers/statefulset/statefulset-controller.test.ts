import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  NAMESPACE,
  type TestCluster,
  testCluster,
  testClusterAt,
} from '../../../../test/support/controller-cluster.ts';
import { controllerrevisions, type StatefulSet, statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { persistentvolumeclaims, pods } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { featuresOf } from '../../../kube/component-base/features.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { startStatefulSetController } from './statefulset-controller.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(startStatefulSetController);
  await cluster.node('n');
});
afterEach(() => cluster.stop());

const web = (replicas: number, more: Draft<StatefulSet['spec']> = {}): Draft<StatefulSet> => ({
  metadata: { name: 'web' },
  spec: {
    replicas,
    serviceName: 'web',
    selector: { matchLabels: { app: 'web' } },
    // Bound to a node, so that deletion is graceful.
    template: {
      metadata: { labels: { app: 'web' } },
      spec: { nodeName: 'n', containers: [{ name: 'c', image: 'one' }] },
    },
    ...more,
  },
});
const data = (more: Draft<StatefulSet['spec']> = {}) =>
  web(2, {
    volumeClaimTemplates: [
      {
        metadata: { name: 'data' },
        spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
      },
    ],
    podManagementPolicy: 'Parallel',
    ...more,
  });
const change = (spec: Partial<StatefulSet['spec']>) =>
  cluster.update(statefulsets, 'web', (set) => ({ ...set, spec: { ...set.spec, ...spec } }));
const useImage = async (image: string) => {
  const { template } = (await cluster.get(statefulsets, 'web')).spec;
  const containers = template.spec.containers.map((container) => ({ ...container, image }));
  await change({ template: { ...template, spec: { ...template.spec, containers } } });
};
/** "web-0:one", with a trailing "-" for terminating pods. */
const state = async () =>
  (await cluster.list(pods))
    .map(
      ({ metadata, spec }) => `${metadata.name}:${spec.containers[0]?.image}${metadata.deletionTimestamp ? '-' : ''}`,
    )
    .sort();
const claims = async () => (await cluster.list(persistentvolumeclaims)).map(({ metadata }) => metadata.name).sort();
const status = async () => (await cluster.get(statefulsets, 'web')).status;

test('creates pods in order, each after its predecessors are ready', async () => {
  const set = await cluster.create(statefulsets, web(3));
  expect(await state()).toEqual(['web-0:one']);
  await cluster.ready();
  expect(await state()).toEqual(['web-0:one', 'web-1:one']);
  await cluster.ready();
  await cluster.ready();
  expect(await state()).toEqual(['web-0:one', 'web-1:one', 'web-2:one']);
  const revision = (await status()).updateRevision;
  expect(await status()).toMatchObject({
    observedGeneration: 1,
    replicas: 3,
    readyReplicas: 3,
    availableReplicas: 3,
    currentReplicas: 3,
    updatedReplicas: 3,
    currentRevision: revision,
    collisionCount: 0,
  });
  const pod = await cluster.get(pods, 'web-1');
  expect(pod.metadata.labels).toEqual({
    app: 'web',
    'apps.kubernetes.io/pod-index': '1',
    'controller-revision-hash': revision,
    'statefulset.kubernetes.io/pod-name': 'web-1',
  });
  expect(pod.spec).toMatchObject({ hostname: 'web-1', subdomain: 'web' });
  expect(pod.metadata.ownerReferences).toEqual([
    expect.objectContaining({ kind: 'StatefulSet', name: 'web', uid: set.metadata.uid, controller: true }),
  ]);
  expect(await cluster.events()).toEqual(
    [0, 1, 2].map((i) => `SuccessfulCreate: create Pod web-${i} in StatefulSet web successful`),
  );
});

test('deletes pods in reverse order, one at a time', async () => {
  await cluster.create(statefulsets, web(3, { podManagementPolicy: 'OrderedReady' }));
  for (let i = 0; i < 3; i++) await cluster.ready();
  await change({ replicas: 1 });
  expect(await state()).toEqual(['web-0:one', 'web-1:one', 'web-2:one-']);
  await cluster.reap();
  expect(await state()).toEqual(['web-0:one', 'web-1:one-']);
  await cluster.reap();
  expect(await state()).toEqual(['web-0:one']);
});

test('Parallel creates and deletes all pods at once', async () => {
  await cluster.create(statefulsets, web(3, { podManagementPolicy: 'Parallel', ordinals: { start: 5 } }));
  expect(await state()).toEqual(['web-5:one', 'web-6:one', 'web-7:one']);
  await change({ replicas: 0 });
  expect(await state()).toEqual(['web-5:one-', 'web-6:one-', 'web-7:one-']);
});

test('updates from the highest ordinal down, down to the partition', async () => {
  await cluster.create(statefulsets, web(3, { podManagementPolicy: 'Parallel' }));
  await cluster.ready();
  const before = (await status()).currentRevision;
  await change({ updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 1 } } });
  await useImage('two');
  expect(await state()).toEqual(['web-0:one', 'web-1:one', 'web-2:one-']);
  await cluster.reap();
  expect(await state()).toEqual(['web-0:one', 'web-1:one', 'web-2:two']);
  await cluster.ready();
  await cluster.reap();
  await cluster.ready();
  expect(await state()).toEqual(['web-0:one', 'web-1:two', 'web-2:two']);
  expect(await status()).toMatchObject({ currentRevision: before, currentReplicas: 1, updatedReplicas: 2 });
  // A pod below the partition is recreated with the old revision.
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-0');
  await cluster.reap();
  expect(await state()).toEqual(['web-0:one', 'web-1:two', 'web-2:two']);
  await cluster.ready();
  await change({ updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } } });
  await cluster.reap();
  await cluster.ready();
  expect(await state()).toEqual(['web-0:two', 'web-1:two', 'web-2:two']);
  const { currentRevision, updateRevision, currentReplicas } = await status();
  expect({ same: currentRevision === updateRevision, currentReplicas }).toEqual({ same: true, currentReplicas: 3 });
});

test('an update waits for a pod that does not become ready', async () => {
  await cluster.create(statefulsets, web(2, { podManagementPolicy: 'Parallel' }));
  await cluster.ready();
  await useImage('broken');
  await cluster.reap();
  expect(await state()).toEqual(['web-0:one', 'web-1:broken']);
  await useImage('three');
  expect(await state()).toEqual(['web-0:one', 'web-1:broken-']);
});

test('OnDelete updates a pod only when it is deleted', async () => {
  await cluster.create(statefulsets, web(2, { podManagementPolicy: 'Parallel', updateStrategy: { type: 'OnDelete' } }));
  await cluster.ready();
  await useImage('two');
  expect(await state()).toEqual(['web-0:one', 'web-1:one']);
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-0');
  await cluster.reap();
  expect(await state()).toEqual(['web-0:two', 'web-1:one']);
});

test('replaces terminal pods', async () => {
  await cluster.create(statefulsets, web(1));
  const { uid } = (await cluster.get(pods, 'web-0')).metadata;
  await cluster.finish('Failed', 'web-0');
  await cluster.reap();
  expect((await cluster.get(pods, 'web-0')).metadata.uid).not.toBe(uid);
});

test('gives each pod claims of its own, which outlive it', async () => {
  await cluster.create(statefulsets, data());
  expect(await claims()).toEqual(['data-web-0', 'data-web-1']);
  expect((await cluster.get(persistentvolumeclaims, 'data-web-1')).metadata.labels).toEqual({ app: 'web' });
  expect((await cluster.get(pods, 'web-1')).spec.volumes).toContainEqual(
    expect.objectContaining({ name: 'data', persistentVolumeClaim: { claimName: 'data-web-1' } }),
  );
  expect(await cluster.events()).toContain(
    'SuccessfulCreate: create Claim data-web-0 Pod web-0 in StatefulSet web success',
  );
  await change({ replicas: 0 });
  await cluster.reap();
  expect(await claims()).toEqual(['data-web-0', 'data-web-1']);
});

test('the PVC retention policy makes the set or a condemned pod own the claims', async () => {
  const policy = { whenDeleted: 'Delete', whenScaled: 'Delete' };
  await cluster.create(statefulsets, data({ persistentVolumeClaimRetentionPolicy: policy }));
  const owners = async () =>
    (await cluster.list(persistentvolumeclaims)).map(
      ({ metadata }) =>
        `${metadata.name} ${metadata.ownerReferences?.map(({ kind, name }) => `${kind}/${name}`).join()}`,
    );
  expect(await owners()).toEqual(['data-web-0 StatefulSet/web', 'data-web-1 StatefulSet/web']);
  await change({ replicas: 1 });
  expect(await owners()).toEqual(['data-web-0 StatefulSet/web', 'data-web-1 Pod/web-1']);
});

test('prunes revisions to the limit, and reuses an old one on rollback', async () => {
  await cluster.create(statefulsets, web(1, { podManagementPolicy: 'Parallel', revisionHistoryLimit: 1 }));
  for (const image of ['two', 'three', 'four', 'three']) {
    await cluster.ready();
    await useImage(image);
    await cluster.reap();
  }
  await cluster.ready();
  const revisions = (await cluster.list(controllerrevisions)).map(({ revision }) => revision).sort();
  expect(revisions).toEqual([4, 5]);
  expect(await state()).toEqual(['web-0:three']);
});

test('converges despite failed writes and a restart', async () => {
  cluster.failures = 0.4;
  await cluster.create(statefulsets, data({ replicas: 4 }));
  await cluster.restart();
  await cluster.advance(60_000);
  expect(await state()).toEqual([0, 1, 2, 3].map((i) => `web-${i}:one`));
  expect(await claims()).toHaveLength(4);
});

test('without a partition, a pod that the update has not reached is recreated with the old revision', async () => {
  await cluster.create(statefulsets, web(3, { updateStrategy: { type: 'RollingUpdate' } }));
  for (let i = 0; i < 3; i++) await cluster.ready();
  await useImage('two');
  await cluster.reap();
  expect(await state()).toEqual(['web-0:one', 'web-1:one', 'web-2:two']);
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-0');
  await cluster.reap();
  expect(await state()).toEqual(['web-0:one', 'web-1:one', 'web-2:two']);
});

test('a rollout of a broken template needs its pods deleted after the template is repaired', async () => {
  await cluster.create(statefulsets, web(2));
  for (let i = 0; i < 2; i++) await cluster.ready();
  await useImage('broken');
  await cluster.reap();
  await useImage('one');
  await cluster.advance(600_000);
  // https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#forced-rollback
  expect(await state()).toEqual(['web-0:one', 'web-1:broken']);
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-1');
  await cluster.reap();
  await cluster.ready();
  expect(await state()).toEqual(['web-0:one', 'web-1:one']);
  const { currentRevision, updateRevision } = await status();
  expect(currentRevision).toBe(updateRevision);
});

test('waits for a claim that is being deleted', async () => {
  await cluster.create(statefulsets, data({ replicas: 1 }));
  await cluster.ready();
  const hold = (finalizers: readonly string[] | null) => {
    const body = { metadata: { finalizers } };
    return cluster.client
      .resource(persistentvolumeclaims)
      .patch(NAMESPACE, 'data-web-0', { type: 'merge', body })
      .then(() => cluster.quiet());
  };
  await hold(['test/hold']);
  await cluster.client.resource(persistentvolumeclaims).delete(NAMESPACE, 'data-web-0');
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-0');
  await cluster.reap();
  expect(await state()).toEqual([]);
  expect(await cluster.events()).toContain(
    'FailedCreate: create Pod web-0 in StatefulSet web failed error: pvc data-web-0 is being deleted',
  );
  await hold(null);
  await cluster.advance(60_000);
  expect(await state()).toEqual(['web-0:one']);
  expect(await claims()).toEqual(['data-web-0']);
});

test('adopts pods with an ordinal name and gives them identity labels', async () => {
  for (const name of ['web-0', 'web-other', 'web-00']) {
    const containers = [{ name: 'c', image: 'one' }];
    await cluster.create(pods, { metadata: { name, labels: { app: 'web' } }, spec: { nodeName: 'n', containers } });
  }
  await cluster.ready();
  const set = await cluster.create(statefulsets, web(1));
  const { labels, ownerReferences } = (await cluster.get(pods, 'web-0')).metadata;
  expect(ownerReferences?.[0]?.uid).toBe(set.metadata.uid);
  expect(labels).toMatchObject({ 'statefulset.kubernetes.io/pod-name': 'web-0', 'apps.kubernetes.io/pod-index': '0' });
  expect(await cluster.events()).toContain('SuccessfulUpdate: update Pod web-0 in StatefulSet web successful');
  expect((await cluster.get(pods, 'web-other')).metadata.ownerReferences).toBeUndefined();
  expect((await cluster.get(pods, 'web-00')).metadata.ownerReferences).toBeUndefined();
});

test('with its gate, maxUnavailable replaces several pods at a time, down to the partition', async () => {
  await cluster.stop();
  const features = featuresOf(new Set(['MaxUnavailableStatefulSet']));
  cluster = await testCluster((context) => startStatefulSetController({ ...context, features }));
  const updateStrategy = { rollingUpdate: { maxUnavailable: '50%', partition: 1 } };
  await cluster.create(statefulsets, web(5, { podManagementPolicy: 'Parallel', updateStrategy }));
  const images = async () => (await state()).map((pod) => pod.split(':')[1]).join(' ');
  await cluster.ready();
  await useImage('broken');
  expect(await images()).toBe('one one one one- one-');
  await cluster.reap();
  expect(await images()).toBe('one one one broken broken');
  await useImage('two');
  await cluster.reap();
  await cluster.ready('web-3');
  expect(await images()).toBe('one one one- two two');
  for (let round = 0; round < 3; round++) {
    await cluster.reap();
    await cluster.ready();
  }
  expect(await images()).toBe('one two two two two');
});

test('the next pod waits until the last one has been ready for minReadySeconds', async () => {
  await cluster.create(statefulsets, web(2, { minReadySeconds: 10 }));
  await cluster.ready();
  await cluster.advance(9000);
  expect(await state()).toEqual(['web-0:one']);
  await cluster.advance(2000);
  expect(await state()).toEqual(['web-0:one', 'web-1:one']);
});

test('a forged ControllerRevision cannot create a pod in another namespace', async () => {
  const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { partition: 5 } } as const;
  await cluster.create(statefulsets, web(1, { updateStrategy }));
  await cluster.ready();
  await useImage('two');
  const labels = { app: 'web' };
  const elsewhere = { namespace: 'kube-system', labels };
  const template = { metadata: elsewhere, spec: { containers: [{ name: 'c', image: 'forged' }] } };
  await cluster.create(controllerrevisions, {
    metadata: { name: 'forged', labels },
    revision: 0,
    data: { metadata: elsewhere, spec: { template } },
  });
  const set = await cluster.get(statefulsets, 'web');
  await cluster.client
    .resource(statefulsets)
    .updateStatus({ ...set, status: { ...set.status, currentRevision: 'forged' } });
  await change({ replicas: 2 });
  const all = (await cluster.client.resource(pods).list('')).items;
  expect(all.map(({ metadata, spec }) => [metadata.namespace, spec.containers[0]?.image])).toEqual([
    [NAMESPACE, 'one'],
    [NAMESPACE, 'forged'],
  ]);
});

test.each([
  [true, ['operator']],
  [false, ['operator', 'web']],
])("claims get their template's finalizers and owners (controller: %s)", async (controller, owners) => {
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'operator', uid: 'o', controller }];
  const template = {
    metadata: { name: 'data', generateName: 'data-', finalizers: ['example.com/back-up'], ownerReferences },
    spec: { accessModes: ['ReadWriteOnce' as const], resources: { requests: { storage: '1Gi' } } },
  };
  const persistentVolumeClaimRetentionPolicy = { whenDeleted: 'Delete' };
  await cluster.create(statefulsets, data({ volumeClaimTemplates: [template], persistentVolumeClaimRetentionPolicy }));
  const { metadata } = await cluster.get(persistentvolumeclaims, 'data-web-0');
  expect(metadata.generateName).toBe('data-');
  expect(metadata.finalizers).toContain('example.com/back-up');
  expect(metadata.ownerReferences?.map(({ name }) => name)).toEqual(owners);
});

test('a revision in the form of an earlier version is taken over without a restart', async () => {
  const labels = { app: 'web' };
  // It lacks defaults, and has the null that versions before 1.34 wrote.
  const template = { ...web(1).spec?.template, metadata: { creationTimestamp: null, labels } };
  const data = { spec: { template: { $patch: 'replace', ...template } } };
  await cluster.create(controllerrevisions, { metadata: { name: 'web-old', labels }, revision: 3, data });
  const metadata = { name: 'web-0', labels: { ...labels, 'controller-revision-hash': 'web-old' } };
  await cluster.create(pods, { metadata, spec: template.spec });
  await cluster.ready();
  await cluster.create(statefulsets, web(1));
  expect(await state()).toEqual(['web-0:one']);
  expect(await status()).toMatchObject({ currentRevision: 'web-old', updateRevision: 'web-old', updatedReplicas: 1 });
  expect(await cluster.list(controllerrevisions)).toHaveLength(1);
});

test("a deleted revision comes back under Kubernetes' name without a restart, but not for another template", async () => {
  const metadata = { name: 'web-old', labels: { app: 'web' } };
  await cluster.create(controllerrevisions, {
    metadata,
    revision: 1,
    data: { spec: { template: web(1).spec?.template } },
  });
  await cluster.create(statefulsets, web(1));
  await cluster.ready();
  const remove = () => cluster.client.resource(controllerrevisions).delete(NAMESPACE, metadata.name);
  await remove();
  await cluster.quiet();
  await change({ revisionHistoryLimit: 5 });
  expect(await state()).toEqual(['web-0:one']);
  expect(await cluster.list(controllerrevisions)).toMatchObject([{ metadata }]);
  await remove();
  await useImage('two');
  expect(await state()).toEqual(['web-0:one-']);
});

test.for([{}, { spec: { template: { spec: 'text' } } }])(
  'an adopted revision with the data %j is history',
  async (data) => {
    await cluster.create(controllerrevisions, {
      metadata: { name: 'web-old', labels: { app: 'web' } },
      revision: 3,
      data,
    });
    await cluster.create(statefulsets, web(1));
    expect(await state()).toEqual(['web-0:one']);
    expect((await status()).updateRevision).not.toBe('web-old');
  },
);

test('a terminating set counts its pods after its revisions are gone', async () => {
  const metadata = { name: 'web', finalizers: ['example.com/hold'] };
  await cluster.create(statefulsets, { ...web(2, { podManagementPolicy: 'Parallel' }), metadata });
  const { updateRevision = '' } = await status();
  await cluster.client.resource(statefulsets).delete(NAMESPACE, 'web');
  await cluster.client.resource(controllerrevisions).delete(NAMESPACE, updateRevision);
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-1', { gracePeriodSeconds: 0 });
  await cluster.quiet();
  expect(await status()).toMatchObject({ observedGeneration: 2, replicas: 1, updateRevision });
  expect(await cluster.list(controllerrevisions)).toEqual([]);
});

test("without a serviceName, pods do not get the template's subdomain", async () => {
  const { metadata, spec } = web(1).spec?.template ?? {};
  await cluster.create(
    statefulsets,
    web(1, { serviceName: '', template: { metadata, spec: { ...spec, subdomain: 'a' } } }),
  );
  expect((await cluster.get(pods, 'web-0')).spec).not.toHaveProperty('subdomain');
});

test('an ordered scale-down begins with the highest pod, even if the cache does not show it yet', async () => {
  const terminating = async () =>
    (await cluster.list(pods)).flatMap(({ metadata }) => (metadata.deletionTimestamp ? metadata.name : []));
  await cluster.create(statefulsets, web(2));
  for (let i = 0; i < 2; i++) await cluster.ready();
  cluster.lag = { pods: 1000 };
  await change({ replicas: 3 });
  await change({ replicas: 1 });
  expect(await terminating()).toEqual([]);
  await cluster.advance(1100);
  expect(await terminating()).toEqual(['web-2']);
});

test('an ordered scale-up waits for a pod whose deletion the cache does not show yet', async () => {
  await cluster.create(statefulsets, web(1));
  await cluster.ready();
  cluster.lag = { pods: 1000 };
  await change({ replicas: 0 });
  await change({ replicas: 2 });
  await cluster.advance(1100);
  expect((await cluster.list(pods)).map(({ metadata }) => metadata.name)).toEqual(['web-0']);
});

async function restartAs(minor: Minor): Promise<void> {
  await cluster.stop();
  cluster = await testClusterAt(minor, startStatefulSetController);
  await cluster.node('n');
}
const progress = async () => (await status()).conditions?.map((one) => `${one.status} ${one.reason}: ${one.message}`);

test.each([
  ['OrderedReady', ['web-0:two']],
  ['Parallel', ['web-0:two', 'web-1:two']],
] as const)('Recreate with %s creates no pod until all old ones are gone', async (podManagementPolicy, first) => {
  await restartAs(38);
  await cluster.create(statefulsets, web(2, { podManagementPolicy, updateStrategy: { type: 'Recreate' } }));
  await cluster.ready();
  await cluster.ready();
  expect(await progress()).toBeUndefined();
  await useImage('two');
  expect(await state()).toEqual(['web-0:one-', 'web-1:one-']);
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-0', { gracePeriodSeconds: 0 });
  await cluster.advance(1000);
  expect(await state()).toEqual(['web-1:one-']);
  expect(await progress()).toEqual(['True RecreateInProgress: Deleting old revision pods']);
  await cluster.reap();
  expect(await state()).toEqual(first);
  expect(await progress()).toEqual(['True RecreateInProgress: Waiting for new-revision pods to be created']);
  await cluster.ready();
  await cluster.ready();
  expect(await progress()).toEqual(['False RecreateCompleted: All pods recreated successfully']);
  expect(await status()).toMatchObject({ currentReplicas: 2, currentRevision: (await status()).updateRevision });
});

test('Recreate replaces a pod that never became ready', async () => {
  await restartAs(38);
  await cluster.create(statefulsets, web(3, { updateStrategy: { type: 'Recreate' } }));
  await useImage('two');
  await cluster.reap();
  expect(await state()).toEqual(['web-0:two']);
});

test('Recreate needs 1.38, and takes no rollingUpdate', async () => {
  const create = (more = {}) => cluster.create(statefulsets, web(1, { updateStrategy: { type: 'Recreate', ...more } }));
  await restartAs(37);
  await expect(create()).rejects.toThrow("must be 'RollingUpdate' or 'OnDelete'");
  await restartAs(38);
  await expect(create({ rollingUpdate: {} })).rejects.toThrow("only allowed for updateStrategy 'RollingUpdate'");
  await expect(create({ type: 'Other' })).rejects.toThrow("must be 'RollingUpdate', 'OnDelete', or 'Recreate'");
});

test.each([
  [36, 'spec: Forbidden: updates to statefulset spec for fields other than'],
  [37, 'spec.serviceName: Invalid value: "other": field is immutable'],
] as const)('1.%i refuses a new serviceName', async (minor, message) => {
  await restartAs(minor);
  await cluster.create(statefulsets, web(0));
  await expect(change({ serviceName: 'other' })).rejects.toThrow(message);
});

test.each([
  [36, 0],
  [37, 1],
] as const)('in 1.%i, an update by OnDelete ends with %i current replicas', async (minor, currentReplicas) => {
  await restartAs(minor);
  await cluster.create(statefulsets, web(1, { updateStrategy: { type: 'OnDelete' } }));
  await useImage('two');
  await cluster.client.resource(pods).delete(NAMESPACE, 'web-0', { gracePeriodSeconds: 0 });
  await cluster.advance(1000);
  await cluster.ready();
  expect((await status()).currentReplicas ?? 0).toBe(currentReplicas);
});

test.each([
  [37, 'one one one one one- one-'],
  [38, 'one one one one one one-'],
] as const)('in 1.%i, the partition and unready pods below it give maxUnavailable %s', async (minor, expected) => {
  await restartAs(minor);
  const updateStrategy = { rollingUpdate: { maxUnavailable: '50%', partition: 3 } };
  await cluster.create(statefulsets, web(6, { podManagementPolicy: 'Parallel', updateStrategy }));
  for (let ordinal = 1; ordinal < 6; ordinal++) await cluster.ready(`web-${ordinal}`);
  await useImage('two');
  expect((await state()).map((pod) => pod.split(':')[1]).join(' ')).toBe(expected);
});
