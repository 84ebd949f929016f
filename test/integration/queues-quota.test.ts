import { afterAll, beforeAll, describe, test } from 'vitest';
import { setAddon } from '../../src/addons/manager/commands.ts';
import { JOBSET_NAME_LABEL, jobsets } from '../../src/addons/queues/api/jobset.ts';
import { FINALIZER, PRIORITY_LABEL, QUEUE_LABEL } from '../../src/addons/queues/api/names.ts';
import {
  admissionchecks,
  clusterqueues,
  localqueues,
  resourceflavors,
  workloadpriorityclasses,
  workloads,
} from '../../src/addons/queues/api/resources.ts';
import {
  validatingadmissionpolicies,
  validatingadmissionpolicybindings,
} from '../../src/kube/api/admissionregistration/v1.gen.ts';
import { customresourcedefinitions } from '../../src/kube/api/apiextensions/v1.gen.ts';
import { POD_TRIAL_RESULT_ANNOTATION, trialError } from '../../src/kube/api/contracts/pod-trial.ts';
import { events, namespaces, resourcequotas, serviceaccounts } from '../../src/kube/api/core/v1.gen.ts';
import { newControllerRef } from '../../src/kube/api/machinery/owner-references.ts';
import { formatTime } from '../../src/kube/schema/scalars/time.ts';
import { jobs, limitranges, pods, realClock, type TestCluster } from '../../src/testing/cluster/index.ts';
import { startBriskCluster } from '../support/brisk-clock.ts';
import { defineJobSets, NAME, type QueuedKind, queuedKinds } from '../support/queued-kinds.ts';
import { podSpec, quotaOf, Team } from '../support/queues.ts';

const soon = { timeout: 80_000, interval: 100 };
const cpu = (amount: number) => ({ cpu: String(amount) });
const high = { [PRIORITY_LABEL]: 'high' };

let cluster: TestCluster;
beforeAll(async () => {
  const simulation = { podStages: [{ selector: 'slow=yes', run: '1h', termination: '1h' }, { run: '1h' }] };
  cluster = await startBriskCluster({ addons: ['queues'], capacity: { cpu: '1000', pods: '500' }, simulation });
  await cluster.client.resource(workloadpriorityclasses).create('', { metadata: { name: 'high' }, value: 100 });
  await defineJobSets(cluster.client);
});
afterAll(() => cluster.stop());

const newTeam = async (...setup: Parameters<Team['setUp']>) =>
  new Team(cluster.client, await cluster.createNamespace()).setUp(...setup);
const why = async (team: Team, name: string) => (await team.condition(name, 'QuotaReserved'))?.message;
const metadata = { name: 'rule' };
const limit = (item: object) => (team: Team) =>
  team.client.resource(limitranges).create(team.name, { metadata, spec: { limits: [{ type: 'Container', ...item }] } });
const cap = (hard: Record<string, string>) => (team: Team) =>
  team.client.resource(resourcequotas).create(team.name, { metadata, spec: { hard } });

/** A team whose Job "valid" uses 2 of its 4 CPUs, and can be preempted. */
async function busyTeam(): Promise<Team> {
  const team = await newTeam(cpu(4), { preemption: { withinClusterQueue: 'LowerPriority' } });
  await team.submit('valid', cpu(2));
  await cluster.waitFor(async () => (await team.running()).length > 0, soon.timeout);
  return team;
}

describe.concurrent('a Job that can have no pod', () => {
  const restrict = ({ client, name }: Team) =>
    client.resource(namespaces).patch('', name, {
      type: 'merge',
      body: { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } } },
    });

  test.for<readonly [string, ((team: Team) => Promise<unknown>)?, object?]>([
    ['LimitRange rule: maximum cpu usage per Container is 2', limit({ max: cpu(2) })],
    ['LimitRange rule: minimum cpu usage per Pod is 5', limit({ type: 'Pod', min: cpu(5) })],
    ['LimitRange rule: cpu max limit to request ratio', limit({ default: cpu(9), maxLimitRequestRatio: cpu(2) })],
    ["requests 4 cpu, but its limit, by a LimitRange's default, is 3", limit({ default: cpu(3) })],
    ['ResourceQuota rule allows 3 requests.cpu, and one pod needs 4', cap({ 'requests.cpu': '3' })],
    ['ResourceQuota rule: must specify memory', cap({ memory: '1Gi' })],
    ['violate PodSecurity "restricted:latest"', restrict],
    ['RuntimeClass none does not exist', undefined, { runtimeClassName: 'none' }],
    ['PriorityClass none does not exist', undefined, { priorityClassName: 'none' }],
    ['ServiceAccount none does not exist', undefined, { serviceAccountName: 'none' }],
  ])('evicts nothing and says: %s', async ([message, prepare, podSpec], { expect }) => {
    const team = await busyTeam();
    await prepare?.(team);
    await team.submit('bad', cpu(4), { labels: high, podSpec });
    await expect.poll(() => why(team, 'bad'), soon).toContain(message);
    expect(await team.condition('valid', 'Evicted')).toBeUndefined();
  });

  /** Has an admission policy refuse the pods that fail `expression`. Returns a function that ends this. */
  async function refusePods({ client, name }: Team, expression = 'false') {
    const matchConstraints = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } },
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['pods'], operations: ['CREATE' as const] }],
    };
    const validations = [
      { expression: `object.metadata.?name.orValue('') != 'rule' && (${expression})`, message: 'no pods today' },
    ];
    await client
      .resource(validatingadmissionpolicies)
      .create('', { metadata: { name }, spec: { matchConstraints, validations } });
    const bindings = client.resource(validatingadmissionpolicybindings);
    await bindings.create('', { metadata: { name }, spec: { policyName: name, validationActions: ['Deny'] } });
    const probe = () => client.resource(pods).create(name, { metadata, spec: podSpec({}) }, { dryRun: true });
    await cluster.waitFor(async () => (await probe().then(() => '', String)).includes('no pods today'), soon.timeout);
    return () => bindings.delete('', name);
  }
  const useUpPods = async (team: Team) => {
    await cap({ pods: '1' })(team);
    await cluster.waitFor(async () => (await team.client.resource(resourcequotas).get(team.name, 'rule')).status?.used);
  };

  test('evicts nothing while an admission policy refuses its pods', async ({ expect }) => {
    const team = await busyTeam();
    const mend = await refusePods(team);
    await team.submit('bad', cpu(4), { labels: high });
    await expect.poll(() => why(team, 'bad'), soon).toMatch(/refused in a dry run: .*no pods today/);
    expect(await team.condition('valid', 'Evicted')).toBeUndefined();
    await mend();
    await expect.poll(team.running, soon).toEqual(['bad']);
  });

  test('is tried again if it loses the annotations of its dry run', async ({ expect }) => {
    const team = await busyTeam();
    await refusePods(team);
    await team.submit('bad', cpu(4), { labels: high });
    await expect.poll(() => why(team, 'bad'), soon).toContain('refused in a dry run');
    await team.editJob('bad', { metadata: { annotations: null } });
    const answer = async () => trialError(await team.client.resource(jobs).get(team.name, 'bad'));
    await expect.poll(answer, soon).toContain('no pods today');
    expect(await team.condition('valid', 'Evicted')).toBeUndefined();
  });

  test('evicts nothing, and has nothing held for it, while its dry run gets no answer', async ({ expect }) => {
    const team = await busyTeam();
    const { client, name } = team;
    const matchConstraints = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } },
      resourceRules: [
        { apiGroups: ['batch'], apiVersions: ['v1'], resources: ['jobs'], operations: ['UPDATE' as const] },
      ],
    };
    const validations = [{ expression: `!object.metadata.?annotations[?'${POD_TRIAL_RESULT_ANNOTATION}'].hasValue()` }];
    await client
      .resource(validatingadmissionpolicies)
      .create('', { metadata: { name }, spec: { matchConstraints, validations } });
    await client
      .resource(validatingadmissionpolicybindings)
      .create('', { metadata: { name }, spec: { policyName: name, validationActions: ['Deny'] } });
    const body = { metadata: { annotations: { [POD_TRIAL_RESULT_ANNOTATION]: 'answer' } } };
    const probe = () => client.resource(jobs).patch(name, 'valid', { type: 'merge', body }, { dryRun: true });
    await expect.poll(() => probe().catch(String), soon).toContain('denied');
    await team.submit('bad', cpu(4), { labels: high });
    await team.submit('small', cpu(2));
    await expect.poll(() => why(team, 'bad'), soon).toContain('has not answered yet');
    await expect.poll(team.running, soon).toEqual(['small', 'valid']);
  }, 120_000);

  test('preempts again once the cause of its eviction has gone', async ({ expect }) => {
    const team = await newTeam(cpu(4), { preemption: { withinClusterQueue: 'LowerPriority' } });
    const mend = await refusePods(team, "object.metadata.labels['job-name'] != 'urgent'");
    await team.submit('urgent', cpu(4), { labels: high });
    await team.submit('valid', cpu(2));
    await expect.poll(team.running, soon).toEqual(['valid']);
    await expect.poll(() => team.condition('urgent', 'PodsAccepted'), soon).toMatchObject({ status: 'False' });
    await mend();
    await expect.poll(team.running, soon).toEqual(['urgent']);
  }, 90_000);

  test('does not preempt again for a refusal that a dry run cannot show', async ({ expect }) => {
    const team = await busyTeam();
    await refusePods(team, "request.dryRun || object.metadata.labels['job-name'] != 'bad'");
    await team.submit('bad', cpu(4), { labels: high });
    await expect.poll(() => why(team, 'bad'), soon).toMatch(/it preempts nothing.*delete its Workload/);
    expect(await team.condition('bad', 'PodsAccepted')).toMatchObject({ reason: 'NotRefused' });
    await expect.poll(team.running, soon).toEqual(['valid']);
  }, 90_000);

  test('is tried without a gate, like its real pods, if its template has the queue label', async ({ expect }) => {
    const team = await busyTeam();
    await refusePods(team, '!has(object.spec.schedulingGates)');
    const template = { metadata: { labels: { [QUEUE_LABEL]: 'queue' } }, spec: podSpec(cpu(4)) };
    await team.submit('urgent', cpu(4), { labels: high, spec: { template } });
    await expect.poll(team.running, soon).toEqual(['urgent']);
  });

  test('evicts nothing in another namespace while its ResourceQuota is used up', async ({ expect }) => {
    const owner = await newTeam(cpu(2), { cohortName: 'crowded', preemption: { reclaimWithinCohort: 'Any' } });
    const guest = await newTeam(cpu(0), { cohortName: 'crowded' });
    await owner.submit('first', cpu(1));
    await guest.submit('borrower', cpu(1));
    await expect.poll(owner.running, soon).toEqual(['first']);
    await expect.poll(guest.running, soon).toEqual(['borrower']);
    await useUpPods(owner);
    await owner.submit('second', cpu(1));
    await expect.poll(() => why(owner, 'second'), soon).toMatch(/refused in a dry run: .*exceeded quota/);
    expect(await guest.condition('borrower', 'Evicted')).toBeUndefined();
    await owner.client.resource(resourcequotas).delete(owner.name, 'rule');
    await expect.poll(owner.running, soon).toEqual(['first', 'second']);
  });

  test('preempts if its victim is what uses up a ResourceQuota', async ({ expect }) => {
    const team = await busyTeam();
    await useUpPods(team);
    await team.submit('urgent', cpu(4), { labels: high });
    await expect.poll(team.running, soon).toEqual(['urgent']);
  });

  test('evicts nothing while its victim would free too little of a ResourceQuota', async ({ expect }) => {
    const team = await busyTeam();
    const podApi = team.client.resource(pods);
    await podApi.create(team.name, { metadata: { name: 'unqueued' }, spec: podSpec(cpu(2)) });
    await cap({ 'requests.cpu': '5' })(team);
    const used = async () => (await team.client.resource(resourcequotas).get(team.name, 'rule')).status?.used;
    await expect.poll(used, soon).toEqual({ 'requests.cpu': '4' });
    await team.submit('urgent', cpu(4), { labels: high });
    await expect.poll(() => why(team, 'urgent'), soon).toMatch(/refused in a dry run: .*exceeded quota/);
    expect(await team.condition('valid', 'Evicted')).toBeUndefined();
    await podApi.delete(team.name, 'unqueued', { gracePeriodSeconds: 0 });
    await expect.poll(team.running, soon).toEqual(['urgent']);
  });

  /** A team whose Job "valid" fills its only flavor, which adds a toleration. */
  async function teamInFlavor(): Promise<Team> {
    const team = await newTeam(cpu(0), { preemption: { withinClusterQueue: 'LowerPriority' } });
    const spec = { tolerations: [{ key: 'gpu', operator: 'Exists' as const }] };
    await team.client.resource(resourceflavors).create('', { metadata: { name: team.name }, spec });
    await team.editQueue({ spec: { resourceGroups: quotaOf(cpu(1), [team.name]) } });
    await team.submit('valid', cpu(1));
    await cluster.waitFor(async () => (await team.running()).length > 0, soon.timeout);
    return team;
  }
  const tolerates = "object.spec.?tolerations.orValue([]).exists(t, t.?key.orValue('') == 'gpu')";

  test('evicts nothing if what its flavor adds is refused', async ({ expect }) => {
    const team = await teamInFlavor();
    await refusePods(team, `!${tolerates}`);
    await team.submit('bad', cpu(1), { labels: high });
    await expect.poll(() => why(team, 'bad'), soon).toMatch(/refused in a dry run: .*no pods today/);
    expect(await team.condition('valid', 'Evicted')).toBeUndefined();
  });

  test('is tried again when it would preempt in another flavor', async ({ expect }) => {
    const team = await teamInFlavor();
    await team.editQueue({ spec: { resourceGroups: quotaOf(cpu(1), [team.name, 'default']) } });
    await team.submit('plain', cpu(1));
    await expect.poll(team.running, soon).toEqual(['plain', 'valid']);
    await refusePods(team, `!${tolerates}`);
    await team.submit('urgent', cpu(1), { labels: high });
    await expect.poll(() => why(team, 'urgent'), soon).toContain('refused in a dry run');
    await team.editQueue({ spec: { resourceGroups: quotaOf(cpu(1), ['default']) } });
    await expect.poll(team.running, soon).toEqual(['urgent', 'valid']);
  });

  test('preempts if its pods are accepted only with what its flavor adds', async ({ expect }) => {
    const team = await teamInFlavor();
    await refusePods(team, tolerates);
    await team.submit('urgent', cpu(1), { labels: high });
    await expect.poll(team.running, soon).toEqual(['urgent']);
  });

  test('is tried with what its admission check added, after that was refused', async ({ expect }) => {
    const team = await newTeam(cpu(1));
    const { client, name } = team;
    const lastTransitionTime = formatTime(0);
    const setStatus = { subresource: 'status' };
    const checks = client.resource(admissionchecks);
    await checks.create('', { metadata: { name }, spec: { controllerName: 'example.com/test' } });
    const conditions = [{ type: 'Active', status: 'True', reason: 'Active', message: '', lastTransitionTime }];
    await checks.patch('', name, { type: 'merge', body: { status: { conditions } } }, setStatus);
    await team.editQueue({ spec: { admissionChecksStrategy: { admissionChecks: [{ name }] } } });
    await refusePods(team, "!('budget' in object.metadata.labels)");
    await team.submit('bad', cpu(1));
    await cluster.waitFor(async () => (await team.workload('bad'))?.status?.admissionChecks, soon.timeout);
    const podSetUpdates = [{ name: 'main', labels: { budget: 'lab' } }];
    const body = {
      status: { admissionChecks: [{ name, state: 'Ready', message: '', lastTransitionTime, podSetUpdates }] },
    };
    const workload = (await team.workload('bad'))?.metadata.name ?? '';
    await client.resource(workloads).patch(name, workload, { type: 'merge', body }, setStatus);
    // Otherwise it gets the free quota again, and waits for its check.
    await team.submit('next', cpu(1));
    await expect
      .poll(() => team.condition('bad', 'PodsAccepted'), soon)
      .toMatchObject({ status: 'False', message: expect.stringContaining('no pods today') });
  }, 90_000);

  test('starts once the cause has gone', async ({ expect }) => {
    const team = await busyTeam();
    await team.submit('late', cpu(4), { labels: high, podSpec: { serviceAccountName: 'rule' } });
    await expect.poll(() => why(team, 'late'), soon).toContain('ServiceAccount rule does not exist');
    await team.client.resource(serviceaccounts).create(team.name, { metadata });
    await expect.poll(team.running, soon).toEqual(['late']);
  });

  test('gives its quota back if the refusal could not be foreseen', async ({ expect }) => {
    const team = await busyTeam();
    await useUpPods(team);
    await team.submit('bad', cpu(2));
    await expect.poll(() => why(team, 'bad'), soon).toMatch(/its pods were refused: .*exceeded quota: rule/);
    expect(await team.condition('bad', 'Evicted')).toMatchObject({ reason: 'PodsRefused' });
    expect((await team.workload('bad'))?.status?.requeueState).toEqual({
      refusals: expect.any(Number),
      requeueAt: expect.any(String),
    });
    await team.client.resource(resourcequotas).delete(team.name, 'rule');
    await expect.poll(team.running, soon).toEqual(['bad', 'valid']);
  }, 90_000);
});

test.concurrent.for([
  ['Failed', { completionMode: 'Indexed', backoffLimitPerIndex: 0 }],
  ['Succeeded', { completions: undefined }],
] as const)('a pod that has %s and will not be replaced frees its quota', async ([phase, spec], { expect }) => {
  const team = await newTeam(cpu(2));
  await team.submit('first', cpu(1), { pods: 2, spec });
  await expect
    .poll(async () => (await team.pods()).map(({ status }) => status.phase), soon)
    .toEqual(['Running', 'Running']);
  await team.submit('second', cpu(1));
  const name = (await team.pods())[0]?.metadata.name ?? '';
  await team.client
    .resource(pods)
    .patch(team.name, name, { type: 'merge', body: { status: { phase } } }, { subresource: 'status' });
  await expect.poll(team.running, soon).toEqual(['first', 'second']);
});

describe.concurrent('quota stays with the pods', () => {
  const edit = (team: Team, pod: string, body: object) =>
    team.client.resource(pods).patch(team.name, pod, { type: 'merge', body });

  /** Returns a function that lets the pods end. Until then, they stay when they are deleted. */
  async function slowToStop(team: Team, count = 1) {
    const isStarted = async () =>
      (await team.pods()).filter(({ status }) => status.phase === 'Running').length === count;
    await cluster.waitFor(isStarted, soon.timeout);
    const names = (await team.pods()).map((pod) => pod.metadata.name);
    for (const name of names) await edit(team, name, { metadata: { labels: { slow: 'yes' } } });
    return () =>
      Promise.all(names.map((name) => team.client.resource(pods).delete(team.name, name, { gracePeriodSeconds: 0 })));
  }

  /** A team whose only CPU is taken by an object of this kind. */
  async function fullTeam(kind: QueuedKind) {
    const team = await newTeam(cpu(1), { preemption: { withinClusterQueue: 'LowerPriority' } });
    await kind.create(team);
    await cluster.waitFor(() => kind.isRunning(team), soon.timeout);
    if (kind.type === jobsets) {
      // Plays the JobSet controller.
      const set = await team.client.resource(jobsets).get(team.name, NAME);
      const labels = { [JOBSET_NAME_LABEL]: NAME };
      for (const { metadata, spec } of set.spec.replicatedJobs?.map((one) => one.template.spec.template) ?? [])
        await team.client.resource(jobs).create(team.name, {
          metadata: { name: 'child', labels, ownerReferences: [newControllerRef(set)] },
          spec: { template: { metadata: { ...metadata, labels }, spec } },
        });
    }
    return team;
  }
  const isTerminating = async (team: Team) => (await team.pods()).some((pod) => pod.metadata.deletionTimestamp);
  const waits = async (team: Team, labels = {}) => {
    await team.submit('next', cpu(1), { labels });
    return (await cluster.waitFor(() => team.condition('next', 'QuotaReserved'), soon.timeout)).status === 'False';
  };

  for (const propagationPolicy of ['Background', 'Foreground'] as const)
    test.for(queuedKinds)(`of a $name through their grace period: ${propagationPolicy}`, async (kind, { expect }) => {
      const team = await fullTeam(kind);
      const end = await slowToStop(team);
      await team.client.resource(kind.type).delete(team.name, NAME, { propagationPolicy });
      await cluster.waitFor(() => isTerminating(team), soon.timeout);
      expect(await waits(team)).toBe(true);
      await end();
      await expect.poll(team.running, soon).toEqual(['next']);
      await expect.poll(() => team.workloads(), soon).toHaveLength(1);
    });

  test.for(queuedKinds.filter(({ type }) => type !== jobsets))(
    'of a $name whose Workload is deleted',
    async (kind, { expect }) => {
      const team = await fullTeam(kind);
      const end = await slowToStop(team);
      await team.client.resource(workloads).delete(team.name, (await team.workloads())[0]?.metadata.name ?? '');
      await cluster.waitFor(() => isTerminating(team), soon.timeout);
      expect(await waits(team, high)).toBe(true);
      await end();
      await expect.poll(team.running, soon).toEqual(['next']);
    },
  );

  test.for(queuedKinds.filter(({ type }) => type !== pods))(
    'that a $name has orphaned, until they are preempted',
    async (kind, { expect }) => {
      const team = await fullTeam(kind);
      await slowToStop(team);
      const api = team.client.resource(kind.type);
      await api.delete(team.name, NAME, { propagationPolicy: 'Orphan' });
      await cluster.waitFor(async () => (await api.list(team.name)).items.length === 0, soon.timeout);
      expect([await waits(team), await isTerminating(team)]).toEqual([true, false]);
      await team.editJob('next', { metadata: { labels: high } });
      await expect.poll(() => isTerminating(team), soon).toBe(true);
    },
  );

  test.for([
    ['Background', { generateName: 'copy-' }],
    ['Orphan', { name: 'job-abcde-copy', generateName: 'job-' }],
  ] as const)(
    "but not with a user's copy of one, which is never deleted: %s",
    async ([propagationPolicy, names], { expect }) => {
      const team = await newTeam(cpu(1), { preemption: { withinClusterQueue: 'LowerPriority' } });
      await team.submit('job', cpu(1));
      const original = await cluster.waitFor(async () => (await team.pods())[0], soon.timeout);
      const copy = await team.client.resource(pods).create(team.name, {
        metadata: { ...names, annotations: original.metadata.annotations },
        spec: podSpec({}),
      });
      await team.client.resource(jobs).delete(team.name, 'job', { propagationPolicy });
      await team.submit('next', cpu(1), { labels: high });
      await expect.poll(team.running, soon).toEqual([copy.metadata.name, 'next']);
      expect(
        (await team.client.resource(pods).get(team.name, copy.metadata.name)).metadata.deletionTimestamp,
      ).toBeUndefined();
    },
  );

  for (const stop of ['preempted', 'deleted'])
    test.for(queuedKinds.filter(({ type }) => type === jobs || type === jobsets))(
      `of a $name that a finalizer keeps in a default queue's namespace, until its Workload is ${stop}`,
      async (kind, { expect }) => {
        const team = await fullTeam(kind);
        const { client, name } = team;
        await cluster.waitFor(async () => (await team.running()).length > 0, soon.timeout);
        await client
          .resource(localqueues)
          .create(name, { metadata: { name: 'default' }, spec: { clusterQueue: name } });
        const probe = () => client.resource(pods).create(name, { metadata, spec: podSpec({}) }, { dryRun: true });
        await cluster.waitFor(async () => (await probe()).spec.schedulingGates, soon.timeout);
        const body = { metadata: { finalizers: ['example.com/keep'] } };
        await client.resource(kind.type).patch(name, NAME, { type: 'merge', body });
        await client.resource(kind.type).delete(name, NAME, { propagationPolicy: 'Background' });
        const workload = (await team.workloads())[0]?.metadata.name ?? '';
        if (stop === 'deleted') await client.resource(workloads).delete(name, workload);
        await team.submit('next', cpu(1), { labels: stop === 'preempted' ? high : {} });
        await expect.poll(team.running, soon).toEqual(['next']);
      },
    );

  test('that a Job with the longest name has orphaned', async ({ expect }) => {
    const [team, name] = [
      await newTeam(cpu(1), { preemption: { withinClusterQueue: 'LowerPriority' } }),
      'a'.repeat(63),
    ];
    await team.submit(name, cpu(1));
    await slowToStop(team);
    await team.client.resource(jobs).delete(team.name, name, { propagationPolicy: 'Orphan' });
    await cluster.waitFor(async () => (await team.client.resource(jobs).list(team.name)).items.length === 0);
    expect(await waits(team)).toBe(true);
    await team.editJob('next', { metadata: { labels: high } });
    await expect.poll(() => isTerminating(team), soon).toBe(true);
  });

  test('of a Job that is replaced, and returns as its orphans end', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    await team.submit('job', cpu(1), { pods: 2 });
    await slowToStop(team, 2);
    const [first] = await team.pods();
    await team.client.resource(jobs).delete(team.name, 'job', { propagationPolicy: 'Orphan' });
    await cluster.waitFor(async () => (await team.client.resource(jobs).list(team.name)).items.length === 0);
    await team.submit('job', cpu(1));
    await expect.poll(() => team.queueStatus(), soon).toMatchObject({ admittedWorkloads: 1, pendingWorkloads: 1 });
    await team.client.resource(pods).delete(team.name, first?.metadata.name ?? '', { gracePeriodSeconds: 0 });
    await expect.poll(() => team.queueStatus(), soon).toMatchObject({ admittedWorkloads: 2, pendingWorkloads: 0 });
  });

  test('that a lower parallelism stops', async ({ expect }) => {
    const team = await newTeam(cpu(2));
    await team.submit('job', cpu(1), { pods: 2 });
    const end = await slowToStop(team, 2);
    await team.editJob('job', { spec: { parallelism: 1 } });
    await cluster.waitFor(async () => (await team.client.resource(jobs).get(team.name, 'job')).status.active === 1);
    expect(await waits(team)).toBe(true);
    await end();
    await expect.poll(team.running, soon).toContain('next');
  });

  test('of a JobSet that has failed', async ({ expect }) => {
    const kind = queuedKinds.find(({ type }) => type === jobsets);
    const team = await fullTeam(kind ?? expect.unreachable());
    const end = await slowToStop(team);
    const body = { status: { conditions: [{ type: 'Failed', status: 'True' }] } };
    await team.client.resource(jobsets).patch(team.name, NAME, { type: 'merge', body });
    await team.deleteJob('child');
    expect(await waits(team)).toBe(true);
    await end();
    await expect.poll(() => team.condition(NAME, 'Finished'), soon).toMatchObject({ reason: 'Failed' });
  });
});

test('a cohort counts the workloads of a deleted ClusterQueue, also those of an earlier release', async ({
  expect,
}) => {
  const [owner, guest] = [await newTeam(cpu(4), { cohortName: 'lab' }), await newTeam(cpu(0), { cohortName: 'lab' })];
  await guest.submit('borrower', cpu(4));
  await expect.poll(guest.running, soon).toEqual(['borrower']);
  await setAddon(cluster.client, 'queues', 'disabled', realClock);
  const name = (await guest.workload('borrower'))?.metadata.name ?? '';
  // Nothing would remove a finalizer now.
  expect((await guest.workload('borrower'))?.metadata.finalizers ?? []).toEqual([]);
  const body = { status: { cohorts: null } };
  await guest.client.resource(workloads).patch(guest.name, name, { type: 'merge', body }, { subresource: 'status' });
  await setAddon(cluster.client, 'queues', 'enabled', realClock);
  await expect.poll(async () => (await guest.workload('borrower'))?.status?.cohorts, soon).toEqual(['lab']);
  await expect.poll(async () => (await guest.workload('borrower'))?.metadata.finalizers, soon).toEqual([FINALIZER]);
  await guest.client.resource(clusterqueues).delete('', guest.name);
  await owner.submit('own', cpu(4));
  await expect.poll(() => why(owner, 'own'), soon).toContain('insufficient cpu quota in flavor default of Cohort lab');
  await owner.editQueue({ spec: { preemption: { reclaimWithinCohort: 'Any' } } });
  await expect.poll(owner.running, soon).toEqual(['own']);
  expect(await guest.running()).toEqual([]);
});

// This comes last, because it leaves the cluster without Workloads.
test('deleting the CRD of Workloads deletes no pod', async ({ expect }) => {
  const team = await newTeam(cpu(2));
  await team.createPod('single', cpu(1));
  await team.createPod('member', cpu(1), { group: ['group', 1] });
  await expect.poll(team.running, soon).toEqual(['member', 'single']);
  await cluster.client.resource(customresourcedefinitions).delete('', `${workloads.resource}.${workloads.group}`);
  const warned = async () =>
    (await team.client.resource(events).list(team.name)).items.filter(({ reason }) => reason === 'WorkloadMissing');
  await expect.poll(warned, soon).toHaveLength(2);
  expect((await team.pods()).map(({ metadata }) => metadata.deletionTimestamp)).toEqual([undefined, undefined]);
});
