import { afterAll, beforeAll, describe, test } from 'vitest';
import { MAX_TIME_LABEL, PRIORITY_LABEL, QUEUE_LABEL } from '../../src/addons/queues/api/names.ts';
import { localqueues, workloadpriorityclasses, workloads } from '../../src/addons/queues/api/resources.ts';
import { conditionOf } from '../../src/addons/queues/api/workload-status.ts';
import { pods, startCluster, statefulsets, type TestCluster } from '../../src/testing/cluster/index.ts';
import { defineJobSets, NAME, type QueuedKind, queuedKinds, statefulSetKind } from '../support/queued-kinds.ts';
import { Team } from '../support/queues.ts';

const soon = { timeout: 40_000, interval: 100 };

let cluster: TestCluster;
beforeAll(async () => {
  const simulation = { podStages: [{ run: '1h' }] };
  cluster = await startCluster({ addons: ['queues'], capacity: { cpu: '1000', pods: '500' }, simulation });
  await cluster.client.resource(workloadpriorityclasses).create('', { metadata: { name: 'high' }, value: 100 });
  await defineJobSets(cluster.client);
});
afterAll(() => cluster.stop());

/** Its LocalQueue "other" has quota. */
async function newTeam(cpu: number): Promise<Team> {
  const create = async (amount: number) =>
    new Team(cluster.client, await cluster.createNamespace()).setUp({ cpu: String(amount) });
  const [team, other] = [await create(cpu), await create(2)];
  await team.client
    .resource(localqueues)
    .create(team.name, { metadata: { name: 'other' }, spec: { clusterQueue: other.name } });
  return team;
}

const relabel = ({ client, name }: Team, { type }: QueuedKind, labels: Record<string, string | null>) =>
  client.resource(type).patch(name, NAME, { type: 'merge', body: { metadata: { labels } } });

describe.concurrent.for(queuedKinds)('a $name', (kind) => {
  for (const state of ['waits', 'runs']) {
    async function prepared() {
      const team = await newTeam(state === 'runs' ? 2 : 0);
      await kind.create(team);
      const isThere = async () => (state === 'runs' ? kind.isRunning(team) : (await team.workloads()).length > 0);
      await cluster.waitFor(isThere, soon.timeout);
      return team;
    }

    test(`that ${state} follows its priority label`, async ({ expect }) => {
      const team = await prepared();
      const priorities = async () => (await team.workloads()).map(({ spec }) => spec.priority).sort();
      await relabel(team, kind, { [PRIORITY_LABEL]: 'high' });
      // A rollout keeps the old pod until the new one is available.
      if (kind.name === 'Deployment' && state === 'waits') return expect.poll(priorities, soon).toEqual([0, 100]);
      await expect.poll(priorities, soon).toEqual([100]);
      await relabel(team, kind, { [PRIORITY_LABEL]: null });
      await expect.poll(priorities, soon).toEqual([0]);
    });

    const moves = ['StatefulSet', 'Deployment', ...(state === 'waits' ? ['Job', 'JobSet'] : [])].includes(kind.name);
    test(`that ${state} ${moves ? 'moves' : 'refuses to move'} to another queue`, async ({ expect }) => {
      const team = await prepared();
      const edit = relabel(team, kind, { [QUEUE_LABEL]: 'other' });
      if (!moves) return expect(edit).rejects.toThrow(/cannot change|only while the \w+ is suspended/);
      await edit;
      await expect
        .poll(async () => (await team.workloads()).map(({ spec }) => spec.queueName), soon)
        .toEqual(['other']);
      await expect.poll(() => kind.isRunning(team), soon).toBe(true);
    });
  }

  if (kind.name === 'Deployment') return;
  test('stops at its maximum execution time', async ({ expect }) => {
    const team = await newTeam(1);
    await kind.create(team);
    await expect.poll(() => kind.isRunning(team), soon).toBe(true);
    await expect(relabel(team, kind, { [MAX_TIME_LABEL]: '1h' })).rejects.toThrow('must be a number of seconds');
    await relabel(team, kind, { [MAX_TIME_LABEL]: '1' });
    const isOver = async () => (await team.workloads()).every(({ spec, status }) => !spec.active && !status?.admission);
    await expect.poll(isOver, soon).toBe(true);
    expect(await kind.isRunning(team)).toBe(false);
  });
});

test.concurrent('execution time adds up over evictions, and starts anew after a deactivation', async ({ expect }) => {
  const team = await newTeam(1);
  await team.submit(NAME, { cpu: '1' }, { labels: { [MAX_TIME_LABEL]: '3600' } });
  await expect.poll(team.running, soon).toEqual([NAME]);
  const edit = async (body: object, subresource?: string) => {
    const name = (await team.workload(NAME))?.metadata.name ?? '';
    return team.client.resource(workloads).patch(team.name, name, { type: 'merge', body }, { subresource });
  };
  const past = async () => (await team.workload(NAME))?.status?.accumulatedPastExecutionTimeSeconds;
  const since = Date.parse((await team.condition(NAME, 'Admitted'))?.lastTransitionTime ?? '');
  await cluster.waitFor(() => Date.now() > since + 1000);
  await team.editQueue({ spec: { stopPolicy: 'HoldAndDrain' } });
  await expect.poll(past, soon).toBeGreaterThanOrEqual(1);
  await expect.poll(() => team.condition(NAME, 'Admitted'), soon).toMatchObject({ status: 'False' });
  await edit({ status: { accumulatedPastExecutionTimeSeconds: 3599 } }, 'status');
  await team.editQueue({ spec: { stopPolicy: 'None' } });
  const why = async () => (await team.condition(NAME, 'QuotaReserved'))?.message;
  await expect.poll(why, soon).toContain('It has exceeded its maximum execution time of 3600s');
  expect(await past()).toBeUndefined();
  expect(conditionOf(await edit({ spec: { active: true } }), 'Evicted')?.reason).toBe('Deactivated');
  await expect.poll(team.running, soon).toEqual([NAME]);
});

describe.concurrent('a StatefulSet', () => {
  test('that waits starts when it loses the queue label', async ({ expect }) => {
    const team = await newTeam(0);
    await statefulSetKind.create(team);
    await expect.poll(() => team.workloads(), soon).toHaveLength(1);
    await relabel(team, statefulSetKind, { [QUEUE_LABEL]: null });
    await expect.poll(team.running, soon).toEqual([`${NAME}-0`]);
    await expect.poll(() => team.workloads(), soon).toEqual([]);
  });

  test('refuses labels that would not reach its pods', async ({ expect }) => {
    const team = await newTeam(1);
    await statefulSetKind.create(team);
    await expect.poll(() => statefulSetKind.isRunning(team), soon).toBe(true);
    const body = { metadata: { labels: { [PRIORITY_LABEL]: 'high' } } };
    await expect(team.client.resource(pods).patch(team.name, `${NAME}-0`, { type: 'merge', body })).rejects.toThrow(
      'change them there',
    );
    const edit = (spec: object) =>
      team.client.resource(statefulsets).patch(team.name, NAME, { type: 'merge', body: { spec } });
    await edit({ updateStrategy: { rollingUpdate: { partition: 1 } } });
    await expect(relabel(team, statefulSetKind, { [QUEUE_LABEL]: 'other' })).rejects.toThrow('without a partition');
    await edit({ template: { metadata: { annotations: null } } });
    await expect(relabel(team, statefulSetKind, { [PRIORITY_LABEL]: 'high' })).rejects.toThrow(
      'labels of their template',
    );
  });
});
