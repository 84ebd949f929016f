import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { queueconfigurations } from '../../src/addons/queues/api/configuration.ts';
import { workloads } from '../../src/addons/queues/api/resources.ts';
import { domainOf } from '../../src/addons/queues/api/workload-status.ts';
import { pods, startCluster, type TestCluster } from '../../src/testing/cluster/index.ts';
import { kubectlProgram, whyNoKubectl } from '../support/hosts/requirements.ts';
import { defineJobSets } from '../support/queued-kinds.ts';
import { Team } from '../support/queues.ts';
import { devices, examples, nodeGroups, refused } from './kueue-examples.ts';

const source = process.env.KUEUE_SOURCE ?? '';
const reason = source ? whyNoKubectl() : 'KUEUE_SOURCE does not name a checkout of kubernetes-sigs/kueue';
if (reason) console.log(`the examples of Kueue's documentation are skipped: ${reason}`);

/** The complete manifests of Kueue's kinds on a page. */
const manifestsOf = (page: string): string[] =>
  [...readFileSync(join(source, 'site/content/en/docs', page), 'utf8').matchAll(/```yaml\n(.*?)```/gs)]
    .map(([, text = '']) => text)
    .filter((text) => /^apiVersion: kueue\.x-k8s\.io/m.test(text) && !/^\.\.\.$/m.test(text));

describe.skipIf(reason !== undefined)("Kueue's documentation, unchanged", () => {
  let cluster: TestCluster;
  let dir: string;
  const kubectl = async (line: string, input = '') => {
    const run = promisify(execFile)(kubectlProgram, line.split(' '), {
      cwd: join(source, 'site/static/examples'),
      env: { HOME: dir, KUBECONFIG: join(dir, 'kubeconfig') },
    });
    run.child.stdin?.on('error', () => {}).end(input);
    return (await run).stdout;
  };
  const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 90_000 });

  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), 'skiff-kueue-'));
    cluster = await startCluster({
      https: true,
      addons: ['queues'],
      simulation: { podStages: [{ run: '1s' }], nodeGroups },
    });
    writeFileSync(join(dir, 'kubeconfig'), cluster.https?.kubeconfig ?? '');
    await kubectl('create namespace team-a');
  });
  afterEach(async () => {
    await cluster.stop();
    rmSync(dir, { recursive: true });
  });

  test('every manifest on the pages about the supported features is accepted', async () => {
    const concepts = ['cluster_queue', 'cohort', 'local_queue', 'workload', 'workload_priority_class'];
    const pages = [
      ...concepts.map((name) => `concepts/${name}.md`),
      'tasks/manage/administer_cluster_quotas.md',
      'tasks/manage/run_job_with_workload_priority.md',
    ];
    const manifests = pages.flatMap(manifestsOf);

    expect(manifests.length).toBeGreaterThan(25);
    for (const manifest of manifests) await kubectl('apply -f -', manifest);
    for (const name of ['empty', 'taints', 'tolerations']) await kubectl(`apply -f admin/resource-flavor-${name}.yaml`);
  });

  test('the Job, pod, pod group, CronJob and Deployment samples run', async () => {
    await kubectl('apply -f admin/single-clusterqueue-setup.yaml -f jobs/sample-cronjob.yaml');
    await kubectl('create job from-cron --from=cronjob/sample-cronjob');
    await kubectl('delete cronjob sample-cronjob --cascade=orphan');
    await kubectl('create -f jobs/sample-job.yaml -f pods-kueue/kueue-pod.yaml -f pods-kueue/kueue-pod-group.yaml');
    await kubectl('apply -f getting-started/quick-start-setup.yaml -f getting-started/quick-start-job.yaml');
    const finished = () => kubectl('get workloads.kueue.x-k8s.io');
    for (const name of [
      'job-from-cron-',
      'job-sample-job-\\w+-',
      'job-sample-job-',
      'pod-kueue-sleep-\\w+-',
      'sample-grou',
    ])
      await poll(finished).toMatch(new RegExp(`^${name}\\w+ +user-queue +cluster-queue +True +True `, 'm'));
    await kubectl('apply -f serving-workloads/sample-deployment.yaml');
    await kubectl('rollout status deployment/nginx-deployment --timeout=90s');
    await poll(() => kubectl('get queues')).toMatch(/^user-queue +cluster-queue +0 +3 /m);
  });

  test('the borrowing, borrowingLimit and lendingLimit examples admit 21, 10 and 10 CPUs', async () => {
    const queues = manifestsOf('concepts/cluster_queue.md').filter((text) => text.includes('"team-ab"'));
    expect(queues).toHaveLength(6);
    await kubectl('apply -f admin/resource-flavor-empty.yaml');
    const local =
      'apiVersion: kueue.x-k8s.io/v1beta2\nkind: LocalQueue\nmetadata: {name: queue}\nspec: {clusterQueue: team-a-cq}';
    await kubectl('apply -n team-a -f -', local);
    const team = new Team(cluster.client, 'team-a');
    for (const expected of [21, 10, 10]) {
      await kubectl('apply -f -', queues.splice(0, 2).join('---\n'));
      for (let i = 0; i < 25; i++) await team.submit(`job-${i}`, { cpu: '1' });
      const counts = () =>
        kubectl('get cq team-a-cq -o jsonpath={.status.admittedWorkloads}/{.status.pendingWorkloads}');
      await poll(counts).toBe(`${expected}/${25 - expected}`);
      await kubectl('delete jobs --all -n team-a');
      await poll(counts).toBe('0/0');
    }
  });

  test.each(examples.map((one) => [one.files.join(', '), one] as const))(
    '%s run',
    async (_, { files, resources, usage, started }) => {
      const { client } = cluster;
      await cluster.applyYaml(devices);
      await client.resource(queueconfigurations).create('', { metadata: { name: 'default' }, spec: { resources } });
      await kubectl(`create ${files.map((file) => `-f ${file}.yaml`).join(' ')}`);

      await poll(async () =>
        (await client.resource(workloads).list('')).items.map(
          ({ status }) => status?.admission?.podSetAssignments[0]?.resourceUsage,
        ),
      ).toMatchObject(usage);
      await poll(
        async () =>
          (await client.resource(pods).list('')).items.filter(
            ({ status }) => status.phase === 'Running' || status.phase === 'Succeeded',
          ).length,
      ).toBeGreaterThanOrEqual(started);
    },
  );

  test('a queue is inactive until the admission checks that it names exist', async () => {
    await kubectl('apply -f admin/minimal-cq.yaml');
    await poll(() => kubectl('get cq -o jsonpath={..message}')).toBe('AdmissionCheck sample-prov does not exist');
  });

  test.each([
    ['admin/single-clusterqueue-setup', 'sample-jobset', '1 2'],
    ['tas/sample-queues', 'sample-jobset-tas-required', '4 b1 r1'],
  ])('with %s, the JobSet %s is admitted and resumed', async (setup, set, granted) => {
    await defineJobSets(cluster.client);
    await kubectl(`apply -f ${setup}.yaml`);
    const queue = await kubectl('get cq -o jsonpath={.items[0].metadata.name}');
    const local = `{apiVersion: kueue.x-k8s.io/v1beta2, kind: LocalQueue, metadata: {name: user-queue}, spec: {clusterQueue: ${queue}}}`;
    await kubectl('apply -f -', `---\n${local}`);
    await kubectl(`create -f jobs/${set}.yaml`);
    await poll(() => kubectl('get jobsets -o jsonpath={.items[0].spec.suspend}')).toBe('false');
    const assignments = (await cluster.client.resource(workloads).list('')).items[0]?.status?.admission
      ?.podSetAssignments;
    expect(assignments?.flatMap((one) => [one.resourceUsage?.cpu, ...Object.values(domainOf(one))]).join(' ')).toBe(
      granted,
    );
  });

  test.each([
    ['validating', "The label 'kueue.x-k8s.io/queue-name' is either missing"],
    ['enforce-requests', 'must specify resource requests or limits'],
  ])('the %s policy refuses a plain Job, and lets a queued one run', async (name, message) => {
    await kubectl(`create -f sample-${name}-policy.yaml -f sample-${name}-policy-binding.yaml`);
    await kubectl('label namespace default kueue-managed=true');
    await poll(() => kubectl('create job plain --image=app --dry-run=server').catch(String)).toContain(message);
    await kubectl('create -f admin/single-clusterqueue-setup.yaml -f jobs/sample-job.yaml');
    await poll(() => kubectl('get jobs -o jsonpath={..succeeded}')).toBe('3');
  });

  test('the files that need MultiKueue, provisioning or topology slices are rejected', async () => {
    await defineJobSets(cluster.client);
    for (const [file, message] of Object.entries(refused))
      await expect(kubectl(`create --dry-run=server -f ${file}.yaml`)).rejects.toThrow(message);
  });
});
