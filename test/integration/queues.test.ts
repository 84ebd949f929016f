import { afterAll, beforeAll, describe, test } from 'vitest';
import { setAddon } from '../../src/addons/manager/commands.ts';
import { queues } from '../../src/addons/queues/addon.ts';
import {
  ADDED_ANNOTATION,
  GATE,
  GROUP_SIZE_ANNOTATION,
  HOLD_AFTER_ANNOTATION,
  PRIORITY_LABEL,
  QUEUE_LABEL,
  RETRIABLE_ANNOTATION,
  ROLE_ANNOTATION,
  WORKLOAD_ANNOTATION,
} from '../../src/addons/queues/api/names.ts';
import {
  admissionchecks,
  clusterqueues,
  cohorts,
  localqueues,
  resourceflavors,
  workloadpriorityclasses,
  workloads,
} from '../../src/addons/queues/api/resources.ts';
import { explainQueued, type Subject } from '../../src/addons/queues/commands/explain.ts';
import { customresourcedefinitions } from '../../src/kube/api/apiextensions/v1.gen.ts';
import { TEMPLATE_LABEL } from '../../src/kube/api/contracts/federation-template.ts';
import { events } from '../../src/kube/api/core/v1.gen.ts';
import { podClaimNameAnnotation } from '../../src/kube/api/helpers/resource-claims.ts';
import { newControllerRef } from '../../src/kube/api/machinery/owner-references.ts';
import type { OwnerReference } from '../../src/kube/api/meta/v1.gen.ts';
import { rolebindings } from '../../src/kube/api/rbac/v1.gen.ts';
import { resourceclaims } from '../../src/kube/api/resource/v1.gen.ts';
import { createHttpClient } from '../../src/kube/client/http/http-client.ts';
import { parseKubeconfig } from '../../src/kube/client/http/kubeconfig.ts';
import { defineCrd } from '../../src/kube/component-base/crd-schema.ts';
import {
  configmaps,
  deployments,
  jobs,
  limitranges,
  pods,
  realClock,
  startCluster,
  statefulsets,
  type TestCluster,
} from '../../src/testing/cluster/index.ts';
import { podSpec, quotaOf, Team } from '../support/queues.ts';

const soon = { timeout: 30_000, interval: 20 };
const cpu = (amount: number | string) => ({ cpu: String(amount) });
const high = { labels: { [PRIORITY_LABEL]: 'high' } };
const preemptLower = { preemption: { withinClusterQueue: 'LowerPriority' } } as const;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startCluster({
    addons: ['queues'],
    https: true,
    capacity: { cpu: '1000', memory: '1000Gi', pods: '500' },
    labels: { pool: 'spot' },
    simulation: {
      podStages: [
        { selector: 'fails=yes', failureRate: 1, failAfter: '0s' },
        { run: '1h', termination: '200ms' },
      ],
    },
  });
  await cluster.client.resource(workloadpriorityclasses).create('', { metadata: { name: 'high' }, value: 100 });
});
afterAll(() => cluster.stop());

const newTeam = async (...setup: Parameters<Team['setUp']>) =>
  new Team(cluster.client, await cluster.createNamespace()).setUp(...setup);

async function explain({ client, name: namespace }: Team, kind: Subject['kind'], name: string): Promise<string> {
  const { lines = [], tables = [] } = (await explainQueued(client, Date.now(), { kind, namespace, name })) ?? {};
  return [...lines, ...tables.flatMap(({ title, rows }) => [title, ...rows.map((row) => row.join(' | '))])].join('\n');
}

describe.concurrent('Jobs', () => {
  test('are suspended at creation, admitted whole, and release their quota when they finish', async ({ expect }) => {
    const team = await newTeam(cpu(3));
    expect((await team.submit('first', cpu(1), { pods: 2 })).spec.suspend).toBe(true);
    // Jobs get their place in line when the controller has seen them.
    await expect.poll(() => team.condition('first', 'QuotaReserved'), soon).toMatchObject({ status: 'True' });
    await team.submit('second', cpu(1), { pods: 2, seconds: 0 });
    await expect
      .poll(() => team.condition('second', 'QuotaReserved'), soon)
      .toMatchObject({
        status: 'False',
        message: `insufficient cpu quota in flavor default of ClusterQueue ${team.name} (2 requested)`,
      });
    await expect.poll(team.running, soon).toEqual(['first', 'first']);
    await expect
      .poll(() => team.queueStatus(), soon)
      .toMatchObject({
        pendingWorkloads: 1,
        admittedWorkloads: 1,
        flavorsUsage: [{ name: 'default', resources: [{ name: 'cpu', total: '2', borrowed: '0' }] }],
      });
    expect((await team.client.resource(localqueues).get(team.name, 'queue')).status).toMatchObject({
      pendingWorkloads: 1,
      admittedWorkloads: 1,
    });
    await team.deleteJob('first');
    await expect.poll(() => team.condition('second', 'Finished'), soon).toMatchObject({ reason: 'Succeeded' });
    await team.submit('third', cpu(3));
    await expect.poll(team.running, soon).toEqual(['third']);
  });

  test("end at 3 and 2 in the DRF paper's example", async ({ expect }) => {
    await cluster.client
      .resource(cohorts)
      .create('', { metadata: { name: 'drf' }, spec: { resourceGroups: quotaOf({ cpu: '9', memory: '18G' }) } });
    const spec = { cohortName: 'drf', preemption: { reclaimWithinCohort: 'Any' } } as const;
    const [a, b] = [await newTeam({ cpu: '0', memory: '0' }, spec), await newTeam({ cpu: '0', memory: '0' }, spec)];
    for (let i = 0; i < 5; i++) await a.submit(`a${i}`, { cpu: '1', memory: '4G' });
    await expect.poll(a.running, soon).toHaveLength(4);
    for (let i = 0; i < 5; i++) await b.submit(`b${i}`, { cpu: '3', memory: '1G' });
    await expect.poll(b.running, soon).toEqual(['b0', 'b1']);
    expect(await a.running()).toEqual(['a0', 'a1', 'a2']);
    for (const team of [a, b])
      await expect.poll(() => team.queueStatus(), soon).toMatchObject({ fairSharing: { weightedShare: 667 } });
    expect((await explain(b, 'job', 'b3')).replace(/\d+s /, '').split('\n')).toEqual([
      `Job ${b.name}/b3 is number 2 of 3 in ClusterQueue ${b.name}, with priority 0.`,
      'It waits because: insufficient cpu quota in flavor default of Cohort drf (3 requested, 0 available).',
      'Ahead of it:',
      'NAMESPACE | NAME | QUEUE | PRIORITY | REQUESTS | WAITING | WHY',
      `${b.name} | job/b2 | ${b.name} | 0 | cpu 3, memory 1G | | older`,
      'Shares:',
      'QUEUE | WEIGHT | SHARE | ADMITTED | WAITING | USED/NOMINAL',
      `${b.name} | 1 | 66.7% | 2 | 3 | cpu 6/0, memory 2G/0`,
      `${a.name} | 1 | 66.7% | 3 | 2 | cpu 3/0, memory 12G/0`,
    ]);
    expect(await explain(a, 'job', 'a3')).toMatch(
      /It ran before: Preempted for Workload \S+job-b1-\w+, whose queue has less/,
    );
  });

  test("get their flavor's node selector and tolerations, and lose them when they are preempted", async ({
    expect,
  }) => {
    const tolerations = [{ key: 'spot', operator: 'Exists', value: '' }] as const;
    const flavors = cluster.client.resource(resourceflavors);
    await flavors.create('', {
      metadata: { name: 'tainted' },
      spec: { nodeTaints: [{ key: 'gpu', effect: 'NoSchedule' }] },
    });
    await flavors.create('', { metadata: { name: 'spot' }, spec: { nodeLabels: { pool: 'spot' }, tolerations } });
    const team = await newTeam({}, { resourceGroups: quotaOf(cpu(1), ['tainted', 'spot']), ...preemptLower });
    const { spec } = await team.submit('low', cpu(1));
    await expect.poll(team.running, soon).toEqual(['low']);
    expect((await team.pods())[0]?.spec).toMatchObject({
      nodeSelector: { pool: 'spot' },
      tolerations: expect.arrayContaining([{ key: 'spot', operator: 'Exists' }]),
    });
    await team.submit('elsewhere', cpu(1), { podSpec: { nodeSelector: { pool: 'fixed' } } });
    await team.submit('urgent', cpu(1), high);
    await expect.poll(team.running, soon).toContain('urgent');
    expect(await team.running()).toEqual(['urgent']);
    expect(await team.condition('low', 'Preempted')).toMatchObject({ status: 'True', reason: 'InClusterQueue' });
    await expect.poll(async () => (await team.client.resource(jobs).get(team.name, 'low')).spec, soon).toEqual(spec);
    expect(await explain(team, 'job', 'elsewhere')).toContain(
      'flavor tainted has the untolerated taint gpu; flavor spot does not match the node selector',
    );
    await team.deleteJob('urgent');
    await expect.poll(team.running, soon).toEqual(['low']);
  });

  test('count limits and LimitRange defaults as requests', async ({ expect }) => {
    const team = await newTeam({ cpu: '9', memory: '9Gi', pods: '9' });
    await team.client.resource(limitranges).create(team.name, {
      metadata: { name: 'defaults' },
      spec: { limits: [{ type: 'Container', defaultRequest: { cpu: '100m', memory: '1Gi' } }] },
    });
    await team.submit(
      'job',
      {},
      { pods: 2, podSpec: { containers: [{ name: 'a', image: 'a', resources: { limits: cpu(2) } }] } },
    );
    await expect
      .poll(() => explain(team, 'job', 'job'), soon)
      .toContain('with 4 cpu of flavor default, 2Gi memory of flavor default, 2 pods');
  });

  test('give up the quota of pods that they no longer need, and queue again when they grow', async ({ expect }) => {
    const team = await newTeam(cpu(3));
    await team.submit('elastic', cpu(1), { pods: 3, spec: { completions: 9 } });
    await expect.poll(team.running, soon).toHaveLength(3);
    await team.submit('next', cpu(2));
    await team.editJob('elastic', { spec: { parallelism: 1 } });
    await expect.poll(team.running, soon).toEqual(['elastic', 'next']);
    expect((await team.editJob('elastic', { spec: { parallelism: 2 } })).spec.suspend).toBe(true);
    await expect.poll(team.running, soon).toEqual(['next']);
    await team.deleteJob('next');
    await expect.poll(team.running, soon).toEqual(['elastic', 'elastic']);
  });

  test('stop when their queue is drained or their Workload is deactivated', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    for (const name of ['a', 'b']) await team.submit(name, cpu(1));
    await expect.poll(team.running, soon).toEqual(['a', 'b']);
    const name = (await team.workload('a'))?.metadata.name ?? '';
    await team.client.resource(workloads).patch(team.name, name, { type: 'merge', body: { spec: { active: false } } });
    await expect.poll(team.running, soon).toEqual(['b']);
    await team.editQueue({ spec: { stopPolicy: 'HoldAndDrain' } });
    await expect.poll(() => explain(team, 'job', 'b'), soon).toContain('is inactive: its stopPolicy is HoldAndDrain');
    expect(await team.running()).toEqual([]);
    await team.editQueue({ spec: { stopPolicy: 'None' } });
    await expect.poll(team.running, soon).toEqual(['b']);
  });

  test('cannot overtake a starving Job', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    await team.editQueue({ metadata: { annotations: { [HOLD_AFTER_ANNOTATION]: '0' } } });
    for (const [name, amount] of [
      ['running', 1],
      ['large', 2],
      ['small', 1],
    ] as const)
      await team.submit(name, cpu(amount));
    await expect.poll(() => team.condition('large', 'QuotaReserved'), soon).toMatchObject({ reason: 'HoldingQuota' });
    await expect
      .poll(() => explain(team, 'job', 'small'), soon)
      .toMatch(/the free quota is held for a starving workload.*job\/large/s);
    await team.deleteJob('running');
    await expect.poll(team.running, soon).toEqual(['large']);
  });

  test('say what is missing, and start once it exists', async ({ expect }) => {
    const team = await newTeam(cpu(1), { namespaceSelector: { matchLabels: { team: 'other' } } });
    const waits = (text: string) => expect.poll(() => explain(team, 'job', 'job'), soon).toContain(text);
    await team.submit(
      'job',
      { cpu: '2', memory: '1Gi' },
      { labels: { [QUEUE_LABEL]: 'later', [PRIORITY_LABEL]: 'later' } },
    );
    await waits('WorkloadPriorityClass later does not exist');
    await team.client.resource(workloadpriorityclasses).create('', { metadata: { name: 'later' }, value: 1 });
    await waits('LocalQueue later does not exist');
    await team.client
      .resource(localqueues)
      .create(team.name, { metadata: { name: 'later' }, spec: { clusterQueue: team.name } });
    await waits(`does not match namespace ${team.name}`);
    await team.editQueue({ spec: { namespaceSelector: { matchLabels: null } } });
    await waits(`has no quota for memory; it requests 2 cpu, but ClusterQueue ${team.name} can never have more than 1`);
    await team.editQueue({ spec: { resourceGroups: quotaOf({ cpu: '2', memory: '1Gi' }, ['later']) } });
    await waits('ResourceFlavor later does not exist');
    await team.client.resource(resourceflavors).create('', { metadata: { name: 'later' } });
    await expect.poll(team.running, soon).toEqual(['job']);
  });

  test('go to the LocalQueue "default" without a label, and their pods are not queued again', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    await team.client
      .resource(localqueues)
      .create(team.name, { metadata: { name: 'default' }, spec: { clusterQueue: team.name } });
    const create = (name: string, labels = {}) =>
      team.client.resource(jobs).create(team.name, {
        metadata: { name, labels },
        spec: { template: { metadata: { labels }, spec: podSpec(cpu(1)) } },
      });
    expect((await create('plain')).metadata.labels?.[QUEUE_LABEL]).toBe('default');
    await create('labelled-twice', { [QUEUE_LABEL]: 'queue' });
    await expect.poll(team.running, soon).toEqual(['labelled-twice', 'plain']);
    expect(await team.workloads()).toHaveLength(2);
    const pod = await team.client
      .resource(pods)
      .create(team.name, { metadata: { name: 'pod' }, spec: podSpec(cpu(1)) });
    expect(pod.spec.schedulingGates).toEqual([{ name: GATE }]);
  });
});

describe.concurrent('pods', () => {
  test('are gated at creation, and deleted when they are preempted', async ({ expect }) => {
    const team = await newTeam(cpu(1), preemptLower);
    expect((await team.createPod('low', cpu(1))).spec.schedulingGates).toEqual([{ name: GATE }]);
    await expect.poll(team.running, soon).toEqual(['low']);
    await team.createPod('urgent', cpu(1), { ...high, seconds: 0 });
    await expect.poll(() => team.condition('urgent', 'Finished'), soon).toMatchObject({ reason: 'Succeeded' });
    expect((await team.pods()).map(({ metadata }) => metadata.name)).toEqual(['urgent']);
    await expect.poll(() => team.workloads(), soon).toHaveLength(1);
  });

  test('of a group start together, once all exist and all fit', async ({ expect }) => {
    const team = await newTeam(cpu(4));
    await team.createPod('other', cpu(1));
    await team.createPod('leader', cpu(2), { group: ['group', 3] });
    await team.createPod('worker-1', cpu(1), { group: ['group', 3], seconds: 0 });
    expect(await explain(team, 'pod', 'leader')).toContain('its group group has 2 of 3 pods');
    await team.createPod('worker-2', cpu(1), { group: ['group', 3] });
    await expect.poll(() => explain(team, 'pod', 'leader'), soon).toContain('number 1 of 1');
    expect((await team.workload('group'))?.spec.podSets.map(({ count }) => count)).toEqual([1, 2]);
    await expect.poll(team.running, soon).toEqual(['other']);
    await team.client.resource(pods).delete(team.name, 'other');
    await expect.poll(team.running, soon).toContain('leader');
    // It needs the quota of the worker that succeeds.
    await team.createPod('last', cpu(1));
    await expect.poll(team.running, soon).toEqual(['last', 'leader', 'worker-2']);
    await team.client.resource(workloads).delete(team.name, 'group');
    await expect.poll(team.running, soon).toEqual(['last']);
  });

  test('of a group can be replaced after a failure, but not outnumber it', async ({ expect }) => {
    const team = await newTeam(cpu(9));
    const group: [string, number] = ['group', 2];
    await team.createPod('a', cpu(1), { group });
    await team.createPod('b', cpu(1), { group, labels: { fails: 'yes' } });
    await expect.poll(async () => (await team.pods())[1]?.status.phase, soon).toBe('Failed');
    for (const name of ['c', 'd']) await team.createPod(name, cpu(1), { group });
    await expect.poll(team.running, soon).toEqual(['a', 'c']);
    const api = team.client.resource(pods);
    await api.patch(team.name, 'b', {
      type: 'merge',
      body: { metadata: { annotations: { [RETRIABLE_ANNOTATION]: 'false' } } },
    });
    expect((await api.get(team.name, 'd')).spec.schedulingGates).toHaveLength(1);
    for (const name of ['d', 'a', 'c']) await api.delete(team.name, name);
    await expect.poll(() => team.condition('group', 'Finished'), soon).toMatchObject({ reason: 'Failed' });
  });

  test('of a labelled Deployment are queued one by one', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    const labels = { app: 'web' };
    await team.client.resource(deployments).create(team.name, {
      metadata: { name: 'web', labels: { [QUEUE_LABEL]: 'queue', ...high.labels } },
      spec: {
        replicas: 3,
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: podSpec(cpu(1), { restartPolicy: 'Always' }) },
      },
    });
    await expect.poll(() => team.queueStatus(), soon).toMatchObject({ admittedWorkloads: 2, pendingWorkloads: 1 });
    expect((await team.workloads()).map(({ spec }) => spec.priority)).toEqual([100, 100, 100]);
  });
});

test('a Workload that is written directly keeps its quota after an eviction until its controller releases it', async ({
  expect,
}) => {
  const team = await newTeam(cpu(2), preemptLower);
  const api = team.client.resource(workloads);
  const owner = await team.client.resource(configmaps).create(team.name, { metadata: { name: 'owned' } });
  const create = (name: string, count: number, priority: number, ownerReferences?: OwnerReference[]) =>
    api.create(team.name, {
      metadata: { name, ownerReferences },
      spec: { queueName: 'queue', priority, podSets: [{ count, template: { spec: podSpec(cpu(1)) } }] },
    });
  const admitted = async () =>
    (await team.workloads()).filter(({ status }) => status?.admission).map(({ metadata }) => metadata.name);
  await create('bare', 1, 0);
  await create('owned', 1, 0, [newControllerRef(owner)]);
  await expect.poll(admitted, soon).toEqual(['bare', 'owned']);
  await create('urgent', 2, 1);
  await expect.poll(admitted, soon).toEqual(['owned']);
  await expect
    .poll(() => explain(team, 'workload', 'urgent'), soon)
    .toMatch(/evicted workloads are still stopping.*workload\/owned/s);
  await api.patch(
    team.name,
    'owned',
    { type: 'merge', body: { status: { admission: null } } },
    { subresource: 'status' },
  );
  await expect.poll(admitted, soon).toEqual(['urgent']);
});

describe.concurrent('writes are rejected', () => {
  const resources = (more: object) => [
    { coveredResources: ['cpu'], flavors: [{ name: 'f', resources: [{ name: 'cpu', nominalQuota: 1, ...more }] }] },
  ];
  const workload = (spec: object, podSet = {}) => ({
    podSets: [{ template: { spec: podSpec({}) }, ...podSet }],
    ...spec,
  });

  test.for([
    [clusterqueues, { admissionChecksStrategy: {} }, 'spec.admissionChecksStrategy.admissionChecks: Required'],
    [
      clusterqueues,
      {
        resourceGroups: resources({}),
        admissionChecksStrategy: { admissionChecks: [{ name: 'a', onFlavors: ['g'] }] },
      },
      'onFlavors may name only',
    ],
    [admissionchecks, { controllerName: 'kueue.x-k8s.io/multikueue' }, 'MultiKueue is not supported by Skiff'],
    [
      admissionchecks,
      { controllerName: 'kueue.x-k8s.io/provisioning-request' },
      'provisioning controller is not supported',
    ],
    [clusterqueues, { admissionScope: {} }, 'admissionMode: Required'],
    [clusterqueues, { resourceGroups: resources({ nominalQuota: -1 }) }, 'nominalQuota'],
    [clusterqueues, { resourceGroups: resources({ nominalQuota: '1 GB' }) }, 'nominalQuota'],
    [clusterqueues, { resourceGroups: resources({ name: 'memory' }) }, 'only the coveredResources'],
    [clusterqueues, { resourceGroups: [...resources({}), ...resources({})] }, 'only one resource group'],
    [clusterqueues, { resourceGroups: resources({ borrowingLimit: 1 }) }, 'need a cohortName'],
    [clusterqueues, { cohortName: 'c', resourceGroups: resources({ lendingLimit: '1001m' }) }, 'must not exceed'],
    [clusterqueues, { preemption: { borrowWithinCohort: { policy: 'LowerPriority' } } }, 'needs reclaimWithinCohort'],
    [cohorts, { resourceGroups: resources({ lendingLimit: 1 }) }, 'need a cohortName or parentName'],
    [localqueues, { clusterQueue: 'a', fairSharing: { weight: -2 } }, 'weight'],
    [resourceflavors, { nodeLabels: { 'a b': 'c' } }, 'must be label names'],
    [resourceflavors, { topologyName: 'Racks' }, 'topologyName'],
    [resourceflavors, { tolerations: [{ value: 'a' }] }, 'Equal needs a key'],
    [workloads, workload({ maximumExecutionTimeSeconds: 0 }), 'maximumExecutionTimeSeconds'],
    [workloads, workload({}, { minCount: 0 }), 'minCount'],
    [workloads, workload({}, { template: { spec: podSpec(cpu('-1')) } }), 'requests.cpu'],
  ] as const)('case %#', async ([type, spec, message], { expect }) => {
    const object = { metadata: { name: 'bad' }, spec };
    await expect(cluster.client.resource({ ...type, phantom: undefined }).create('default', object)).rejects.toThrow(
      message,
    );
  });

  test('that would bypass the queue, or use labels without effect', async ({ expect }) => {
    const team = await newTeam(cpu(1));
    const api = team.client.resource(pods);
    const edit = (body: object) => api.patch(team.name, 'pod', { type: 'merge', body });
    await team.submit('runs', cpu(1));
    await team.submit('waits', cpu(1));
    await team.createPod('pod', cpu(1));
    await expect.poll(team.running, soon).toEqual(['runs']);
    await expect(team.editJob('waits', { spec: { suspend: false } })).rejects.toThrow('resumed when it is admitted');
    await expect(team.editJob('runs', { metadata: { labels: { [QUEUE_LABEL]: null } } })).rejects.toThrow(
      'only while the Job is suspended',
    );
    await expect(
      team.editJob('waits', {
        metadata: { annotations: { 'kueue.x-k8s.io/job-completions-equal-parallelism': 'true' } },
      }),
    ).rejects.toThrow('kueue.x-k8s.io/job-completions-equal-parallelism is not supported by Skiff');
    await expect(edit({ spec: { schedulingGates: null } })).rejects.toThrow('is removed when the pod is admitted');
    await expect(edit({ metadata: { labels: { [QUEUE_LABEL]: 'other' } } })).rejects.toThrow('cannot change');
    const resize = {
      type: 'strategic',
      body: { spec: { containers: [{ name: 'main', resources: { requests: cpu(2) } }] } },
    } as const;
    await expect(api.patch(team.name, 'pod', resize, { subresource: 'resize' })).rejects.toThrow('cannot be resized');
    await expect(team.createPod('bad', {}, { group: ['group', 0] })).rejects.toThrow('a pod group needs both');
    await expect(team.editQueue({ metadata: { annotations: { [HOLD_AFTER_ANNOTATION]: '5m' } } })).rejects.toThrow(
      'number of seconds',
    );
    const admitted = (await team.workload('runs'))?.metadata.name ?? '';
    await expect(
      team.client
        .resource(workloads)
        .patch(team.name, admitted, { type: 'merge', body: { spec: { queueName: 'other' } } }),
    ).rejects.toThrow('while the workload has quota');
    const labels = { app: 'db' };
    await expect(
      team.client.resource(statefulsets).create(team.name, {
        metadata: { generateName: 'db', labels: { [QUEUE_LABEL]: 'queue' } },
        spec: {
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec: podSpec({}, { restartPolicy: 'Always' }) },
        },
      }),
    ).rejects.toThrow('needs a name');
    await team.editJob('waits', { metadata: { labels: { [QUEUE_LABEL]: null } }, spec: { suspend: false } });
    await expect.poll(team.running, soon).toEqual(['runs', 'waits']);
    await expect.poll(() => team.workload('waits'), soon).toBeUndefined();
  });
});

describe.concurrent('a user with the role edit', () => {
  /** A namespace whose default LocalQueue has one CPU. */
  async function tenant(onFinished: (close: () => Promise<void>) => void) {
    const admin = await newTeam(cpu(1));
    const { name } = admin;
    await admin.client
      .resource(localqueues)
      .create(name, { metadata: { name: 'default' }, spec: { clusterQueue: name } });
    await admin.client.resource(rolebindings).create(name, {
      metadata: { name: 'bob' },
      subjects: [{ kind: 'User', name: 'bob' }],
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
    });
    const config = parseKubeconfig(cluster.https?.kubeconfig ?? '', { directory: '/' });
    const client = createHttpClient({ config, impersonate: 'bob', userAgent: 'test', clock: realClock });
    onFinished(() => client.close());
    const editPod = (pod: string, body: object) => client.resource(pods).patch(name, pod, { type: 'merge', body });
    return { admin, bob: new Team(client, name), editPod };
  }
  const without = (map: 'labels' | 'annotations', key: string) => ({ metadata: { [map]: { [key]: null } } });

  test('cannot take a Job out of its JobSet', async ({ expect, onTestFinished }) => {
    const { admin, bob } = await tenant(onTestFinished);
    const owner = { apiVersion: 'jobset.x-k8s.io/v1alpha2', kind: 'JobSet', name: 'set', uid: 'set', controller: true };
    const api = admin.client.resource(jobs);
    const { metadata } = await api.create(admin.name, {
      metadata: { name: 'child', ownerReferences: [owner] },
      spec: { suspend: true, template: { spec: podSpec(cpu(9)) } },
    });
    expect(metadata.labels?.[QUEUE_LABEL]).toBeUndefined();
    const owners = (...ownerReferences: object[]) => ({ metadata: { ownerReferences } });
    // A second owner or a finalizer would keep it when the JobSet is deleted.
    const other = { apiVersion: 'v1', kind: 'ConfigMap', name: 'other', uid: 'other' };
    for (const body of [
      { spec: { suspend: false } },
      owners(),
      owners(owner, other),
      { metadata: { finalizers: ['a.io/b'] } },
    ])
      await expect(bob.editJob('child', body)).rejects.toThrow('a Job of a JobSet');
    // As the garbage collector does for --cascade=orphan.
    await expect(admin.editJob('child', owners())).rejects.toThrow('a Job of a JobSet');
    await bob.editJob('child', { metadata: { labels: { note: 'allowed' } } });
  });

  test('cannot take a Job or its pods out of a default queue', async ({ expect, onTestFinished }) => {
    const { admin, bob, editPod } = await tenant(onTestFinished);
    await bob.submit('runs', cpu(1));
    await bob.submit('waits', cpu(1));
    await expect.poll(bob.running, soon).toEqual(['runs']);
    await expect(bob.editJob('waits', without('labels', QUEUE_LABEL))).rejects.toThrow('must keep the label');
    await expect(bob.editJob('runs', without('annotations', ADDED_ANNOTATION))).rejects.toThrow(
      'only while the Job is',
    );
    const pod = (await bob.pods())[0]?.metadata.name ?? '';
    for (const body of [
      without('labels', 'batch.kubernetes.io/controller-uid'),
      without('annotations', WORKLOAD_ANNOTATION),
      { metadata: { ownerReferences: null } },
    ])
      await expect(editPod(pod, body)).rejects.toThrow('neither leave the Job');
    const resize = {
      type: 'strategic',
      body: { spec: { containers: [{ name: 'main', resources: { requests: cpu(2) } }] } },
    } as const;
    await expect(admin.client.resource(pods).patch(bob.name, pod, resize, { subresource: 'resize' })).rejects.toThrow(
      'nor be resized',
    );
    await editPod(pod, { metadata: { labels: { note: 'allowed' } } });
    await bob.editJob('runs', { metadata: { labels: { [TEMPLATE_LABEL]: 'true' } } });
    await bob.submit('later', cpu(0));
    await expect.poll(() => bob.condition('later', 'QuotaReserved'), soon).toMatchObject({ status: 'True' });
    expect(await bob.condition('runs', 'QuotaReserved')).toMatchObject({ status: 'True' });
    await admin.editJob('waits', without('labels', QUEUE_LABEL));
  });

  test('cannot get a pod past its gate, or free the quota of a running one', async ({ expect, onTestFinished }) => {
    const { bob, editPod } = await tenant(onTestFinished);
    const api = bob.client.resource(pods);
    const job = await bob.submit('job', cpu(2));
    const ownerReferences = [{ ...newControllerRef(job), blockOwnerDeletion: false }];
    const { spec: gated } = await api.create(bob.name, {
      metadata: { name: 'owned', ownerReferences },
      spec: podSpec(cpu(2)),
    });
    expect(gated.schedulingGates).toEqual([{ name: GATE }]);
    const forged = { annotations: { [WORKLOAD_ANNOTATION]: 'job' }, ownerReferences };
    const refusal = `${WORKLOAD_ANNOTATION} is not supported`;
    const metadata = { name: 'forged', labels: { [QUEUE_LABEL]: 'queue' }, ...forged };
    await expect(api.create(bob.name, { metadata, spec: podSpec(cpu(2)) })).rejects.toThrow(refusal);
    await expect(editPod('owned', { metadata: forged, spec: { schedulingGates: null } })).rejects.toThrow(refusal);
    const spec = podSpec(cpu(2), { nodeName: 'any', restartPolicy: 'Always' });
    await expect(api.create(bob.name, { metadata: { name: 'bound' }, spec })).rejects.toThrow('spec.nodeName');
    // The test's client has the identity of the controllers, which create pods for a tenant's Deployment.
    await expect(cluster.client.resource(pods).create(bob.name, { metadata: { name: 'bound' }, spec })).rejects.toThrow(
      'spec.nodeName',
    );
    await bob.createPod('runs', cpu(1));
    await expect.poll(bob.running, soon).toEqual(['runs']);
    await expect(editPod('runs', without('annotations', ROLE_ANNOTATION))).rejects.toThrow('after admission');
  });

  test("cannot put a claim of its own in the place of a pod's generated one", async ({ expect, onTestFinished }) => {
    const { admin, bob } = await tenant(onTestFinished);
    const api = bob.client.resource(resourceclaims);
    const ownerReferences = [{ ...newControllerRef(await bob.createPod('pod', cpu(2))), blockOwnerDeletion: false }];
    const annotations = { [podClaimNameAnnotation]: 'a' };
    const spec = { devices: { requests: [{ name: 'a', exactly: { deviceClassName: 'gpu', count: 8 } }] } };
    const edit = (name: string, metadata: object) => api.patch(bob.name, name, { type: 'merge', body: { metadata } });
    await api.create(bob.name, { metadata: { name: 'own' }, spec });
    for (const metadata of [{ ownerReferences }, { annotations }]) {
      await expect(api.create(bob.name, { metadata: { name: 'new', ...metadata }, spec })).rejects.toThrow(
        'cannot pose',
      );
      await expect(edit('own', metadata)).rejects.toThrow('cannot pose');
    }
    await admin.client
      .resource(resourceclaims)
      .create(bob.name, { metadata: { name: 'generated', ownerReferences, annotations }, spec });
    await edit('generated', { labels: { note: 'allowed' } });
  });

  test('cannot shrink an admitted pod group, which would free its quota early', async ({ expect, onTestFinished }) => {
    const { bob, editPod } = await tenant(onTestFinished);
    for (const name of ['a', 'b']) await bob.createPod(name, cpu('500m'), { group: ['pair', 2] });
    const gates = async () => (await bob.pods()).map(({ spec }) => spec.schedulingGates?.length ?? 0);
    await expect.poll(gates, soon).toEqual([0, 0]);
    const shrink = { metadata: { annotations: { [GROUP_SIZE_ANNOTATION]: '1' } } };
    await expect(editPod('a', shrink)).rejects.toThrow('cannot change after admission');
  });
});

describe('the add-on', () => {
  test('deletes a pod with its Workload, but not for one that went missing while it was off', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    for (const name of ['deleted', 'lost']) await team.createPod(name, cpu(1));
    await expect.poll(team.running, soon).toEqual(['deleted', 'lost']);
    const remove = async (name: string) =>
      team.client.resource(workloads).delete(team.name, (await team.workload(name))?.metadata.name ?? '');
    await setAddon(team.client, 'queues', 'disabled', realClock);
    await remove('lost');
    await setAddon(team.client, 'queues', 'enabled', realClock);
    await remove('deleted');
    await expect.poll(team.running, soon).toEqual(['lost']);
    const reasons = async () => (await team.client.resource(events).list(team.name)).items.map(({ reason }) => reason);
    await expect.poll(reasons, soon).toContain('WorkloadMissing');
  });

  test('leaves all work as it is while disabled, and goes on from there', async ({ expect }) => {
    const team = await newTeam(cpu(1));
    await team.submit('runs', cpu(1));
    await team.submit('waits', cpu(1));
    await expect.poll(team.running, soon).toEqual(['runs']);
    await team.createPod('freed', cpu(1));
    await setAddon(team.client, 'queues', 'disabled', realClock);
    await team.submit('unqueued', cpu(1));
    await team.createPod('invalid', cpu(1), { group: ['Group', 0], seconds: 0 });
    await team.client
      .resource(pods)
      .patch(team.name, 'freed', { type: 'merge', body: { spec: { schedulingGates: null } } });
    await expect.poll(team.running, soon).toEqual(['freed', 'runs', 'unqueued']);
    expect(await explain(team, 'job', 'waits')).toContain('The add-on is disabled');
    await setAddon(team.client, 'queues', 'enabled', realClock);
    await team.client
      .resource(pods)
      .patch(team.name, 'invalid', { type: 'merge', body: { metadata: { labels: { a: 'b' } } } });
    await team.deleteJob('runs');
    await expect.poll(team.running, soon).toEqual(['freed', 'unqueued', 'waits']);
    expect(await explain(team, 'job', 'unqueued')).toContain('uses no quota');
  });

  test("refuses to start beside Kueue, and leaves Kueue's CRDs alone", async ({ expect, onTestFinished }) => {
    const other = await startCluster({ addons: ['queues'], nodes: 0 });
    onTestFinished(() => other.stop());
    const api = other.client.resource(customresourcedefinitions);
    await setAddon(other.client, 'queues', 'disabled', realClock);
    const { metadata } = await api.get('', 'workloads.kueue.x-k8s.io');
    await api.delete('', metadata.name);
    const kueues = () =>
      api.create('', defineCrd(workloads, { description: "Kueue's", properties: {} })).catch(() => undefined);
    const { spec } = await other.waitFor(kueues);
    await expect(queues.install?.(other.client, { env: {}, clock: realClock })).rejects.toThrow('Kueue is installed');
    await expect(setAddon(other.client, 'queues', 'enabled', realClock)).rejects.toThrow('Kueue is installed');
    await setAddon(other.client, 'queues', 'disabled', realClock);
    expect((await api.get('', metadata.name)).spec).toEqual(spec);
  });
});
