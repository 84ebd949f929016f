import { afterAll, beforeAll, describe, test } from 'vitest';
import { jobsets } from '../../src/addons/queues/api/jobset.ts';
import { admissionchecks, type CheckState, resourceflavors, workloads } from '../../src/addons/queues/api/resources.ts';
import { explainQueued } from '../../src/addons/queues/commands/explain.ts';
import { formatTime } from '../../src/kube/schema/scalars/time.ts';
import { jobs, startCluster, type TestCluster } from '../../src/testing/cluster/index.ts';
import { defineJobSets, NAME, queuedKinds } from '../support/queued-kinds.ts';
import { quotaOf, Team } from '../support/queues.ts';

const soon = { timeout: 40_000, interval: 100 };
const cpu = { cpu: '1' };
const added = { labels: { budget: 'lab' }, annotations: { 'example.com/request': 'one' } };

const createCheck = (name: string) =>
  cluster.client
    .resource(admissionchecks)
    .create('', { metadata: { name }, spec: { controllerName: 'example.com/test' } });
function activate(name: string) {
  const conditions = [
    { type: 'Active', status: 'True', reason: 'Active', message: '', lastTransitionTime: formatTime(0) },
  ];
  const body = { status: { conditions } };
  return cluster.client.resource(admissionchecks).patch('', name, { type: 'merge', body }, { subresource: 'status' });
}

let cluster: TestCluster;
beforeAll(async () => {
  const simulation = { podStages: [{ run: '1h' }] };
  cluster = await startCluster({ addons: ['queues'], capacity: { cpu: '1000' }, labels: { zone: 'a' }, simulation });
  await defineJobSets(cluster.client);
  await cluster.client.resource(resourceflavors).create('', { metadata: { name: 'spare' } });
  for (const name of ['budget', 'licence']) await createCheck(name).then(() => activate(name));
});
afterAll(() => cluster.stop());

const strategy = (...names: string[]) => ({
  admissionChecksStrategy: { admissionChecks: names.map((name) => ({ name })) },
});
const newTeam = async (spec: Parameters<Team['setUp']>[1] = strategy('budget')) =>
  new Team(cluster.client, await cluster.createNamespace()).setUp(cpu, spec);
const statusOf = async (team: Team) => (await team.workloads())[0]?.status;
const states = async (team: Team) =>
  (await statusOf(team))?.admissionChecks?.map(({ name, state }) => `${name} ${state}`);

/** Plays the check's controller. */
async function answer(team: Team, state: CheckState['state'], more: object = {}): Promise<void> {
  await cluster.waitFor(async () => (await statusOf(team))?.admission, soon.timeout);
  const name = (await team.workloads())[0]?.metadata.name ?? '';
  const check = { name: 'budget', state, message: 'so I say', lastTransitionTime: formatTime(Date.now()), ...more };
  const body = { metadata: { name }, status: { admissionChecks: [check] } };
  const options = { subresource: 'status', fieldManager: check.name, force: true };
  await team.client.resource(workloads).patch(team.name, name, { type: 'apply', body }, options);
}

describe.concurrent('admission checks', () => {
  test.for(queuedKinds)('keep a $name from starting until they are ready', async (kind, { expect }) => {
    const team = await newTeam();
    await kind.create(team);
    await expect
      .poll(() => team.queueStatus(), soon)
      .toMatchObject({
        reservingWorkloads: 1,
        admittedWorkloads: 0,
        flavorsReservation: [{ resources: [{ total: '1' }] }],
        flavorsUsage: [{ resources: [{ total: '0' }] }],
      });
    expect(await states(team)).toEqual(['budget Pending']);
    expect([await kind.isRunning(team), await team.running()]).toEqual([false, []]);
    const name = (await statusOf(team))?.admission?.podSetAssignments[0]?.name;
    await answer(team, 'Ready', { podSetUpdates: [{ name, ...added }] });
    await expect.poll(() => kind.isRunning(team), soon).toBe(true);
    const set = kind.type === jobsets ? await team.client.resource(jobsets).get(team.name, NAME) : undefined;
    const pod = set?.spec.replicatedJobs?.[0]?.template.spec.template ?? (await team.pods())[0];
    expect(pod?.metadata).toMatchObject(added);
  });

  test('must all be ready, and add to the placement of the pods', async ({ expect }) => {
    const team = await newTeam(strategy('budget', 'licence'));
    await team.submit(NAME, cpu);
    const update = (more: object) => answer(team, 'Ready', { podSetUpdates: [{ name: 'main', ...more }] });
    await expect(update({ labels: { 'kueue.x-k8s.io/queue-name': 'b' } })).rejects.toThrow('are reserved');
    await expect(update({ annotations: { 'a b': 'c' } })).rejects.toThrow('must be label names');
    await update({ nodeSelector: { zone: 'a' } });
    expect(
      (await explainQueued(team.client, Date.now(), { kind: 'job', namespace: team.name, name: NAME }))?.lines,
    ).toEqual([
      `Job ${team.name}/work has quota in ClusterQueue ${team.name}, and waits for its admission checks.`,
      'AdmissionCheck budget is Ready: so I say.',
      'AdmissionCheck licence is Pending.',
    ]);
    await answer(team, 'Ready', { name: 'licence' });
    await expect.poll(team.running, soon).toEqual([NAME]);
    expect((await team.pods())[0]?.spec.nodeSelector).toEqual({ zone: 'a' });
  });

  test('evict with Retry, and are asked again after their delay', async ({ expect }) => {
    const team = await newTeam();
    const { spec } = await team.submit(NAME, cpu);
    await answer(team, 'Ready', { podSetUpdates: [{ name: 'main', ...added }] });
    await expect.poll(team.running, soon).toEqual([NAME]);
    const now = Math.floor(Date.now() / 1000) * 1000;
    await answer(team, 'Retry', { requeueAfterSeconds: 3, lastTransitionTime: formatTime(now) });
    await expect.poll(() => team.condition(NAME, 'Admitted'), soon).toMatchObject({ reason: 'UnsatisfiedChecks' });
    expect(Date.parse((await team.condition(NAME, 'QuotaReserved'))?.lastTransitionTime ?? '')).toBeGreaterThanOrEqual(
      now + 3000,
    );
    expect((await statusOf(team))?.admissionChecks).toMatchObject([{ state: 'Pending', retryCount: 1 }]);
    expect(await team.running()).toEqual([]);
    await answer(team, 'Ready');
    await expect.poll(team.running, soon).toEqual([NAME]);
    // What the check added for the first admission has gone.
    const { metadata } = (await team.client.resource(jobs).get(team.name, NAME)).spec.template;
    expect(metadata?.labels).toEqual(spec.template.metadata?.labels);
    expect(metadata?.annotations).not.toHaveProperty(['example.com/request']);
  });

  test.for([
    ['Rejected', {}, 'AdmissionCheck budget is Rejected: so I say'],
    ['Ready', { podSetUpdates: [{ name: 'main', nodeSelector: { zone: 'b' } }] }, 'which needs zone=a'],
    [
      'Ready',
      { podSetUpdates: [{ name: 'main', labels: { 'job-name': 'b' } }] },
      'would change job-name in the labels',
    ],
  ] as const)('deactivate with %s and %j', async ([state, more, message], { expect }) => {
    const team = await newTeam();
    await team.submit(NAME, cpu, { podSpec: { nodeSelector: { zone: 'a' } } });
    await answer(team, state, more);
    await expect.poll(async () => (await team.condition(NAME, 'QuotaReserved'))?.message, soon).toContain(message);
    const name = (await team.workload(NAME))?.metadata.name ?? '';
    await team.client.resource(workloads).patch(team.name, name, { type: 'merge', body: { spec: { active: true } } });
    await answer(team, 'Ready');
    await expect.poll(team.running, soon).toEqual([NAME]);
  });

  test('make their queue inactive until they exist and are active', async ({ expect }) => {
    const team = await newTeam(strategy('later'));
    const reason = async () => (await team.queueStatus())?.conditions?.[0]?.reason;
    await expect.poll(reason, soon).toBe('AdmissionCheckNotFound');
    await createCheck('later');
    await expect.poll(reason, soon).toBe('AdmissionCheckInactive');
    await activate('later');
    await expect.poll(reason, soon).toBe('Ready');
  });

  test('follow edits of the queue, and a new one evicts nothing', async ({ expect }) => {
    const team = await newTeam();
    await team.submit(NAME, cpu);
    await expect.poll(() => states(team), soon).toEqual(['budget Pending']);
    await team.editQueue({ spec: { stopPolicy: 'Hold' } });
    await expect.poll(() => team.condition(NAME, 'QuotaReserved'), soon).toMatchObject({ status: 'False' });
    const admissionChecksStrategy = { admissionChecks: [{ name: 'budget', onFlavors: ['spare'] }] };
    const resourceGroups = quotaOf(cpu, ['default', 'spare']);
    await team.editQueue({ spec: { stopPolicy: 'None', resourceGroups, admissionChecksStrategy } });
    await expect.poll(team.running, soon).toEqual([NAME]);
    await team.editQueue({ spec: strategy('licence') });
    await expect.poll(() => states(team), soon).toEqual(['licence Pending']);
    expect(await team.condition(NAME, 'Admitted')).toMatchObject({ status: 'True' });
  });
});
