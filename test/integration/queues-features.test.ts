import { afterAll, beforeAll, describe, test } from 'vitest';
import { queueconfigurations } from '../../src/addons/queues/api/configuration.ts';
import { jobsets } from '../../src/addons/queues/api/jobset.ts';
import * as names from '../../src/addons/queues/api/names.ts';
import { cohorts, localqueues, resourceflavors, topologies, workloads } from '../../src/addons/queues/api/resources.ts';
import { BLOCKED } from '../../src/addons/queues/model/waiting.ts';
import { events, pods } from '../../src/kube/api/core/v1.gen.ts';
import { newControllerRef } from '../../src/kube/api/machinery/owner-references.ts';
import { resourceclaims, resourceclaimtemplates } from '../../src/kube/api/resource/v1.gen.ts';
import { deployments, jobs, startCluster, statefulsets, type TestCluster } from '../../src/testing/cluster/index.ts';
import { defineJobSets } from '../support/queued-kinds.ts';
import { podSpec, quotaOf, Team } from '../support/queues.ts';

const cpu = (amount: number) => ({ cpu: String(amount) });
const queued = { [names.QUEUE_LABEL]: 'queue' };

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startCluster({
    addons: ['queues'],
    capacity: { cpu: '1000', pods: '500', 'example.com/fpga': '3' },
    labels: { rack: 'a' },
    simulation: { podStages: [{ run: '1h' }] },
  });
  const waitForPodsReady = { timeout: '1h' };
  await cluster.client
    .resource(queueconfigurations)
    .create('', { metadata: { name: 'default' }, spec: { waitForPodsReady } });
});
afterAll(() => cluster.stop());

const newTeam = async (...setup: Parameters<Team['setUp']>) =>
  new Team(cluster.client, await cluster.createNamespace()).setUp(...setup);
const submitWith = (team: Team, name: string, annotations: Record<string, string>, spec: object) =>
  team.client.resource(jobs).create(team.name, {
    metadata: { name, labels: queued, annotations },
    spec: { template: { spec: podSpec(cpu(1)) }, ...spec },
  });
const app = {
  selector: { matchLabels: { app: 'a' } },
  template: { metadata: { labels: { app: 'a' } }, spec: podSpec(cpu(1), { restartPolicy: 'Always' }) },
};
const why = async (team: Team, name: string) => (await team.condition(name, 'QuotaReserved'))?.message;

// First, because later tests leave workloads that never become ready.
test('blockAdmission admits nothing while a workload is not ready', async ({ expect }) => {
  const configure = (blockAdmission: boolean) =>
    cluster.client
      .resource(queueconfigurations)
      .patch('', 'default', { type: 'merge', body: { spec: { waitForPodsReady: { blockAdmission } } } });
  const team = await newTeam(cpu(2));
  await team.submit('stuck', cpu(1), { podSpec: { nodeSelector: { missing: 'label' } } });
  await expect.poll(() => team.condition('stuck', 'PodsReady')).toMatchObject({ status: 'False' });
  await configure(true);
  await team.submit('next', cpu(1));
  await expect.poll(() => why(team, 'next')).toBe(BLOCKED.message);
  await team.deleteJob('stuck');
  await expect.poll(team.running).toEqual(['next']);
  await configure(false);
});

describe.concurrent('queues', () => {
  test('reclaim their own GPU while they borrow CPUs', async ({ expect }) => {
    await cluster.client
      .resource(cohorts)
      .create('', { metadata: { name: 'lab' }, spec: { resourceGroups: quotaOf(cpu(100)) } });
    const spec = { cohortName: 'lab', preemption: { reclaimWithinCohort: 'Any' } } as const;
    const [owner, guest] = [
      await newTeam({ cpu: '0', 'a.io/gpu': '1' }, spec),
      await newTeam({ cpu: '0', 'a.io/gpu': '0' }, spec),
    ];
    for (const team of [guest, owner]) {
      const containers = [{ name: 'a', image: 'a', resources: { limits: { cpu: '1', 'a.io/gpu': '1' } } }];
      await team.submit('job', {}, { podSpec: { containers } });
      await expect.poll(() => team.condition('job', 'Admitted')).toMatchObject({ status: 'True' });
    }
    expect(await guest.condition('job', 'Preempted')).toMatchObject({ reason: 'InCohortReclamation' });
  });

  test('count the devices of ResourceClaimTemplates', async ({ expect }) => {
    const team = await newTeam({ cpu: '9', 'deviceclass.resource.kubernetes.io/gpu': '3' });
    const requests = [{ name: 'a', exactly: { deviceClassName: 'gpu', count: 2 } }];
    await team.client
      .resource(resourceclaimtemplates)
      .create(team.name, { metadata: { name: 'two' }, spec: { spec: { devices: { requests } } } });
    const options = { podSpec: { resourceClaims: [{ name: 'a', resourceClaimTemplateName: 'two' }] } };
    await team.submit('first', cpu(1), options);
    await expect.poll(() => why(team, 'first')).toContain('Admitted');
    await team.submit('second', cpu(1), options);
    await expect.poll(() => why(team, 'second')).toContain('insufficient deviceclass.resource.kubernetes.io/gpu');
  });

  test('evict a workload whose ResourceClaimTemplate is replaced by a larger one', async ({ expect }) => {
    const team = await newTeam({ cpu: '9', 'deviceclass.resource.kubernetes.io/gpu': '1' });
    const api = team.client.resource(resourceclaimtemplates);
    const spec = (count: number) => ({
      spec: { devices: { requests: [{ name: 'a', exactly: { deviceClassName: 'gpu', count } }] } },
    });
    const owner = await team.createPod('owner', cpu(1));
    await api.create(team.name, { metadata: { name: 'gpus' }, spec: spec(1) });
    await team.submit('job', cpu(1), {
      podSpec: { resourceClaims: [{ name: 'a', resourceClaimTemplateName: 'gpus' }] },
    });
    await expect.poll(() => why(team, 'job')).toContain('Admitted');
    await api.delete(team.name, 'gpus');
    // Generated claims have such an owner too.
    await api.create(team.name, {
      metadata: { name: 'gpus', ownerReferences: [newControllerRef(owner)] },
      spec: spec(8),
    });
    await expect.poll(() => team.condition('job', 'Evicted')).toMatchObject({ reason: 'DevicesChanged' });
  });

  test('keep a pod gated while it has a claim from a replaced ResourceClaimTemplate', async ({ expect }) => {
    const team = await newTeam({ cpu: '9', 'deviceclass.resource.kubernetes.io/gpu': '1' });
    const api = team.client.resource(resourceclaimtemplates);
    const create = (count: number) =>
      api.create(team.name, {
        metadata: { name: 'gpus' },
        spec: { spec: { devices: { requests: [{ name: 'a', exactly: { deviceClassName: 'gpu', count } }] } } },
      });
    const claims = async () => (await team.client.resource(resourceclaims).list(team.name)).items;
    const isGated = async () => Boolean((await team.pods())[0]?.spec.schedulingGates?.length);
    await create(8);
    const spec = podSpec(cpu(1), { resourceClaims: [{ name: 'a', resourceClaimTemplateName: 'gpus' }] });
    await team.client.resource(pods).create(team.name, { metadata: { name: 'pod', labels: queued }, spec });
    await expect.poll(claims).toHaveLength(1);
    await api.delete(team.name, 'gpus');
    await create(1);
    const reasons = async () => (await team.client.resource(events).list(team.name)).items.map(({ reason }) => reason);
    await expect.poll(reasons).toContain('ResourceClaimOutdated');
    await team.submit('later', cpu(1));
    await expect.poll(team.running).toEqual(['later']);
    await team.deleteJob('later');
    await expect.poll(() => team.pods()).toHaveLength(1);
    expect(await isGated()).toBe(true);
    for (const { metadata } of await claims())
      await team.client.resource(resourceclaims).delete(team.name, metadata.name);
    await expect.poll(isGated).toBe(false);
    await expect.poll(claims).toMatchObject([{ spec: { devices: { requests: [{ exactly: { count: 1 } }] } } }]);
  });

  test('gate the pods of an elastic Job whose template names a Workload', async ({ expect }) => {
    const team = await newTeam(cpu(0));
    const template = { metadata: { annotations: { [names.WORKLOAD_ANNOTATION]: 'any' } }, spec: podSpec(cpu(1)) };
    await submitWith(team, 'job', { [names.ELASTIC_ANNOTATION]: 'true' }, { template });
    await expect.poll(() => team.pods()).toHaveLength(1);
    expect((await team.pods())[0]?.spec.schedulingGates).toEqual([{ name: names.GATE }]);
  });

  test('evict a pod that only claims to be of an elastic Job', async ({ expect }) => {
    const team = await newTeam(cpu(1));
    await submitWith(team, 'job', { [names.ELASTIC_ANNOTATION]: 'true' }, { parallelism: 0 });
    const annotations = { [names.SCALED_BY_ANNOTATION]: 'elasticjob/job' };
    await team.client
      .resource(pods)
      .create(team.name, { metadata: { name: 'guest', labels: queued, annotations }, spec: podSpec(cpu(1)) });
    await expect.poll(team.running).toEqual(['guest']);
    for (const { metadata } of await team.workloads())
      await team.client.resource(workloads).delete(team.name, metadata.name);
    await expect.poll(team.running).toEqual([]);
  });

  test('admit a Job that needs fewer pods than its minimum parallelism', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    await submitWith(team, 'job', { [names.MIN_PARALLELISM_ANNOTATION]: '3' }, { parallelism: 5, completions: 2 });
    await expect.poll(team.running).toHaveLength(2);
  });

  test('admit a StatefulSet whole, and keep its pods while more wait', async ({ expect }) => {
    const team = await newTeam(cpu(3));
    const api = team.client.resource(statefulsets);
    const scale = (replicas: number) => api.patch(team.name, 'db', { type: 'merge', body: { spec: { replicas } } });
    await api.create(team.name, { metadata: { name: 'db', labels: queued }, spec: { ...app, replicas: 4 } });
    await expect.poll(async () => (await team.workloads())[0]?.spec.podSets[0]?.count).toBe(4);
    expect(await team.running()).toEqual([]);
    await scale(2);
    await expect.poll(team.running).toEqual(['db-0', 'db-1']);
    const uids = (await team.pods()).map(({ metadata }) => metadata.uid);
    await scale(3);
    await expect.poll(team.running).toHaveLength(3);
    expect((await team.pods()).slice(0, 2).map(({ metadata }) => metadata.uid)).toEqual(uids);
    await scale(0);
    await expect.poll(() => team.workloads()).toEqual([]);
  });

  test('roll a StatefulSet over to larger pods within its quota', async ({ expect }) => {
    const team = await newTeam(cpu(4));
    const api = team.client.resource(statefulsets);
    await api.create(team.name, { metadata: { name: 'db', labels: queued }, spec: { ...app, replicas: 2 } });
    await expect.poll(team.running).toHaveLength(2);
    const template = { spec: podSpec(cpu(2), { restartPolicy: 'Always' }) };
    await api.patch(team.name, 'db', { type: 'merge', body: { spec: { template } } });
    const requests = async () =>
      (await team.pods()).map(({ spec }) => spec.nodeName && spec.containers[0]?.resources?.requests?.cpu);
    await expect.poll(requests).toEqual(['2', '2']);
    await expect.poll(() => team.queueStatus()).toMatchObject({ admittedWorkloads: 2, pendingWorkloads: 0 });
  });

  test('let an elastic Job run on while its new pods wait, and suspend it when it is evicted', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    await submitWith(
      team,
      'job',
      { [names.ELASTIC_ANNOTATION]: 'true' },
      { parallelism: 1, completions: 9, backoffLimit: 0 },
    );
    await expect.poll(team.running).toHaveLength(1);
    expect((await team.editJob('job', { spec: { parallelism: 3 } })).spec.suspend).toBe(false);
    await expect.poll(() => team.queueStatus()).toMatchObject({ admittedWorkloads: 1, pendingWorkloads: 1 });
    expect(await team.running()).toHaveLength(1);
    await team.editQueue({ spec: { stopPolicy: 'HoldAndDrain' } });
    await expect.poll(team.running).toEqual([]);
    await team.editQueue({ spec: { stopPolicy: 'None', resourceGroups: quotaOf(cpu(3)) } });
    await expect.poll(team.running).toHaveLength(3);
  });

  test('admit a Job in part, and leave it alone when its manifest is applied again', async ({ expect }) => {
    const team = await newTeam(cpu(3));
    await submitWith(team, 'job', { [names.MIN_PARALLELISM_ANNOTATION]: '2' }, { parallelism: 5 });
    await expect.poll(team.running).toHaveLength(3);
    await expect.poll(() => team.condition('job', 'PodsReady')).toMatchObject({ status: 'True' });
    await team.submit('waits', cpu(1));
    const apply = (name: string, spec: object) =>
      team.client.resource(jobs).patch(team.name, name, { type: 'merge', body: { spec } }, { fieldManager: 'helm' });
    expect((await apply('job', { parallelism: 5, suspend: true })).spec).toMatchObject({
      parallelism: 3,
      suspend: false,
    });
    expect((await apply('waits', { suspend: false })).spec.suspend).toBe(true);
  });

  test('remove the label from the pod template of a Deployment that loses it', async ({ expect }) => {
    const team = await newTeam(cpu(0));
    const api = team.client.resource(deployments);
    await api.create(team.name, { metadata: { name: 'web', labels: queued }, spec: app });
    const { spec } = await api.patch(team.name, 'web', { type: 'merge', body: { metadata: { labels: null } } });
    expect(spec.template.metadata?.labels).toEqual({ app: 'a' });
  });

  test('suspend a JobSet until all its Jobs fit', async ({ expect }) => {
    await defineJobSets(cluster.client);
    const team = await newTeam(cpu(4));
    const api = team.client.resource(jobsets);
    const job = (name: string, replicas: number) => ({
      name,
      replicas,
      template: { spec: { parallelism: 2, template: { spec: podSpec(cpu(1)) } } },
    });
    await api.create(team.name, {
      metadata: { name: 'set', labels: queued },
      spec: { replicatedJobs: [job('a', 2), job('b', 1)] },
    });
    const isSuspended = async () => (await api.get(team.name, 'set')).spec.suspend;
    await expect.poll(() => why(team, 'set')).toBeDefined();
    expect(await isSuspended()).toBe(true);
    await team.editQueue({ spec: { resourceGroups: quotaOf(cpu(6)) } });
    await expect.poll(isSuspended).toBe(false);
    await team.editQueue({ spec: { stopPolicy: 'HoldAndDrain' } });
    await expect.poll(() => team.condition('set', 'Admitted')).toMatchObject({ status: 'False' });
    expect(await isSuspended()).toBe(true);
  });

  test('with a topology wait for room in one domain', async ({ expect }) => {
    await cluster.client
      .resource(topologies)
      .create('', { metadata: { name: 'racks' }, spec: { levels: [{ nodeLabel: 'rack' }] } });
    await cluster.client
      .resource(resourceflavors)
      .create('', { metadata: { name: 'racks' }, spec: { topologyName: 'racks' } });
    const team = await newTeam({}, { resourceGroups: quotaOf({ 'example.com/fpga': '9' }, ['racks']) });
    const containers = [{ name: 'a', image: 'a', resources: { limits: { 'example.com/fpga': '1' } } }];
    const template = {
      metadata: { annotations: { [names.TOPOLOGY_ANNOTATIONS.required]: 'rack' } },
      spec: podSpec({}, { containers }),
    };
    await submitWith(team, 'a', {}, { parallelism: 2, template });
    await expect.poll(team.running).toEqual(['a', 'a']);
    expect((await team.pods())[0]?.spec.nodeSelector).toEqual({ rack: 'a' });
    await submitWith(team, 'b', {}, { parallelism: 2, template });
    await expect.poll(() => why(team, 'b')).toContain('no single rack');
    await team.deleteJob('a');
    await expect.poll(team.running).toEqual(['b', 'b']);
  });

  test('move a Job to an earlier flavor', async ({ expect }) => {
    await cluster.client.resource(resourceflavors).create('', { metadata: { name: 'late' } });
    const concurrentAdmissionPolicy = { migration: { mode: 'TryPreferredFlavors' } } as const;
    const team = await newTeam({}, { resourceGroups: quotaOf(cpu(1), ['default', 'late']), concurrentAdmissionPolicy });
    const flavor = async (name: string) =>
      (await team.workload(name))?.status?.admission?.podSetAssignments[0]?.flavors?.cpu;
    for (const [name, expected] of Object.entries({ a: 'default', b: 'late' })) {
      await team.submit(name, cpu(1));
      await expect.poll(() => flavor(name)).toBe(expected);
    }
    await team.deleteJob('a');
    await expect.poll(() => flavor('b')).toBe('default');
  });

  test('with an admissionScope let the LocalQueue that has used less go first', async ({ expect }) => {
    const team = await newTeam(cpu(2), {
      stopPolicy: 'Hold',
      admissionScope: { admissionMode: 'UsageBasedAdmissionFairSharing' },
    });
    await team.client
      .resource(localqueues)
      .create(team.name, { metadata: { name: 'other' }, spec: { clusterQueue: team.name } });
    for (const name of ['a', 'b']) await team.submit(name, cpu(1));
    await team.submit('c', cpu(1), { labels: { [names.QUEUE_LABEL]: 'other' } });
    await expect.poll(() => team.workloads()).toHaveLength(3);
    await team.editQueue({ spec: { stopPolicy: 'None' } });
    await expect.poll(team.running).toEqual(['a', 'c']);
  });
});

test('waitForPodsReady evicts a Job whose pods do not start, and deactivates it at the limit', async ({ expect }) => {
  const team = await newTeam(cpu(1));
  await team.submit('stuck', cpu(1), { podSpec: { nodeSelector: { missing: 'label' } } });
  await expect.poll(() => team.condition('stuck', 'PodsReady')).toMatchObject({ status: 'False' });
  const waitForPodsReady = { timeout: '1s', requeuingStrategy: { backoffLimitCount: 0 } };
  await team.client
    .resource(queueconfigurations)
    .patch('', 'default', { type: 'merge', body: { spec: { waitForPodsReady } } });
  await expect.poll(async () => (await team.workload('stuck'))?.spec.active).toBe(false);
  expect(await team.condition('stuck', 'Evicted')).toMatchObject({ reason: 'PodsReadyTimeout' });
  expect((await team.workload('stuck'))?.status?.admission).toBeUndefined();
});

test('waitForPodsReady keeps the backoff of a pod group whose pods are all replaced', async ({ expect }) => {
  // More than the node has.
  const team = await newTeam(cpu(2000));
  const waitForPodsReady = { timeout: '1s', requeuingStrategy: { backoffLimitCount: 5, backoffBaseSeconds: 3600 } };
  await team.client
    .resource(queueconfigurations)
    .patch('', 'default', { type: 'merge', body: { spec: { waitForPodsReady } } });
  await team.createPod('first', cpu(2000), { group: ['gang', 1] });
  await expect.poll(() => team.pods()).toEqual([]);
  await expect.poll(() => why(team, 'gang')).toContain('so it waits until');
  await team.createPod('second', cpu(2000), { group: ['gang', 1] });
  expect((await team.workload('gang'))?.status).toMatchObject({ requeueState: { count: 1 } });
  expect(await team.condition('gang', 'QuotaReserved')).toMatchObject({ status: 'False' });
});
