import { expect, onTestFinished, test } from 'vitest';
import { POLICIES, PRIORITY_LABEL } from '../../src/addons/queues/api/names.ts';
import { type Workload, workloadpriorityclasses, workloads } from '../../src/addons/queues/api/resources.ts';
import { isFinished } from '../../src/addons/queues/api/workload-status.ts';
import { startQueues } from '../../src/addons/queues/controllers/start.ts';
import { install } from '../../src/addons/queues/install/install.ts';
import { validatingadmissionpolicybindings } from '../../src/api/admissionregistration/v1.gen.ts';
import { isPodTerminal } from '../../src/api/helpers/pod-status.ts';
import { InformerFactory, jobs, pods, realClock, startCluster } from '../../src/testing/index.ts';
import { silent } from '../../src/utils/log.ts';
import { seededRandom } from '../../src/utils/seeded-random.ts';
import { FlakyClient } from '../support/flaky-client.ts';
import { Team } from '../support/queues.ts';

const QUOTA = 6;

test('lost writes, late watches and restarts neither exceed quota nor admit anything twice', async () => {
  const cluster = await startCluster({ simulation: { podStages: [{ termination: '30ms' }] } });
  const { client } = cluster;
  const random = seededRandom(Number(process.env.SEED ?? 1));
  const observers = new InformerFactory(client, { clock: realClock, log: silent });
  let stopController = async () => {};
  onTestFinished(async () => {
    observers.stop();
    await stopController();
    await cluster.stop();
  });
  await install(client, realClock);

  async function restart() {
    await stopController();
    let failures = 0;
    const lag = { workloads: 10 * random(), jobs: 10 * random(), pods: 10 * random() };
    const flaky = new FlakyClient(client, realClock, () => ({ failures, lag }));
    const informers = new InformerFactory(flaky, { clock: realClock, log: silent });
    informers.start();
    const running = await startQueues({ client: flaky, informers, clock: realClock, log: silent });
    // The controller does not have the add-on's identity here, which these exempt.
    for (const name of [POLICIES.checkJobs, POLICIES.checkPods])
      await client.resource(validatingadmissionpolicybindings).delete('', name);
    failures = 0.2;
    stopController = async () => {
      await running.stop();
      informers.stop();
    };
  }

  await client.resource(workloadpriorityclasses).create('', { metadata: { name: 'high' }, value: 1 });
  const preemption = { reclaimWithinCohort: 'Any', withinClusterQueue: 'LowerPriority' } as const;
  const teams: Team[] = [];
  for (let i = 0; i < 2; i++)
    teams.push(
      await new Team(client, await cluster.createNamespace()).setUp(
        { cpu: String(QUOTA / 2) },
        { cohortName: 'all', preemption },
      ),
    );

  const violations: string[] = [];
  let preemptions = 0;
  const [allPods, allWorkloads] = [observers.informer(pods), observers.informer(workloads)];
  const checkPods = () => {
    const running = allPods.store.list().filter((pod) => !isPodTerminal(pod) && !pod.spec.schedulingGates?.length);
    if (running.length > QUOTA) violations.push(`${running.length} pods run`);
  };
  allPods.addHandler({ onAdd: checkPods, onUpdate: checkPods });
  const granted = (one: Workload) => {
    const count = isFinished(one) ? 0 : (one.status?.admission?.podSetAssignments[0]?.count ?? 0);
    return Math.min(count, (one.spec.podSets[0]?.count ?? 0) - (one.status?.reclaimablePods?.[0]?.count ?? 0));
  };
  allWorkloads.addHandler({
    onUpdate(before, after) {
      const total = allWorkloads.store.list().reduce((sum, one) => sum + granted(one), 0);
      if (total > QUOTA) violations.push(`${total} CPUs are granted`);
      const [old, now] = [before, after].map(({ status }) => JSON.stringify(status?.admission));
      if (old && now && old !== now) violations.push(`${after.metadata.name} was admitted twice`);
      if (old && !now) preemptions++;
    },
  });
  observers.start();

  // Whether a round preempts depends on the machine's speed.
  let round = 0;
  for (; round < 4 || (preemptions === 0 && round < 20); round++) {
    await restart();
    for (let i = 0; i < 6; i++) {
      const team = teams[Math.floor(random() * 2)] ?? expect.unreachable();
      const options = { seconds: 0.15, labels: random() < 0.3 ? { [PRIORITY_LABEL]: 'high' } : undefined };
      if (i === 0) await team.createPod(`pod-${round}`, { cpu: '1' }, options);
      else
        await team.submit(
          `job-${round}-${i}`,
          { cpu: '1' },
          { ...options, pods: 1 + Math.floor(random() * 3), spec: { backoffLimit: 100 } },
        );
      await realClock.sleep(40 * random());
    }
  }
  const unfinished = async () =>
    (await client.resource(jobs).list('')).items
      .filter(({ status }) => !status.completionTime)
      .map(({ metadata }) => metadata.name);
  await expect.poll(unfinished, { timeout: 60_000 }).toEqual([]);
  await expect.poll(() => allWorkloads.store.list().filter((one) => !isFinished(one)), { timeout: 30_000 }).toEqual([]);
  expect(violations).toEqual([]);
  expect(preemptions).toBeGreaterThan(0);
  expect(allWorkloads.store.list().filter(({ metadata }) => metadata.name.startsWith('job-'))).toHaveLength(5 * round);
});
