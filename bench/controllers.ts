/**
 * Measures the lifecycle of one large Deployment, then the cost of 10,000 idle Deployments. The API server,
 * controllers, scheduler, simulated nodes and store run in this process, without HTTP or disk. Usage: node
 * bench/controllers.ts [REPLICAS] [NODES] [IDLE] [exposed] [--build DIR]. `exposed` adds a Service and a
 * PodDisruptionBudget. `--build` measures the built package in DIR instead of the source.
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Deployment, deployments } from '../src/kube/api/apps/v1.gen.ts';
import { pods, services } from '../src/kube/api/core/v1.gen.ts';
import type { Draft } from '../src/kube/api/machinery/resource.ts';
import { poddisruptionbudgets } from '../src/kube/api/policy/v1.gen.ts';
import { silent } from '../src/lib/log.ts';

const { values, positionals } = parseArgs({ allowPositionals: true, options: { build: { type: 'string' } } });
const { InformerFactory, startCluster }: typeof import('../src/testing/cluster/index.ts') = await import(
  values.build ? resolve(values.build, 'dist/testing.mjs') : '../src/testing/cluster/index.ts'
);
const REPLICAS = Number(positionals[0] ?? 5_000);
const NODES = Number(positionals[1] ?? 100);
const IDLE = Number(positionals[2] ?? 10_000);
const EXPOSED = positionals[3] === 'exposed';
const REST_SECONDS = 10;

// The cluster's own timers do not keep a process alive.
const alive = setInterval(() => {}, 60_000);
const cluster = await startCluster({ nodes: NODES });
const namespace = await cluster.createNamespace('bench');
const resource = cluster.client.resource(deployments);
const deployment = (name: string, replicas: number): Draft<Deployment> => ({
  metadata: { name },
  spec: {
    replicas,
    selector: { matchLabels: { app: name } },
    template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'c', image: 'one' }] } },
  },
});

const informers = new InformerFactory(cluster.client, { clock: cluster.clock, log: silent });
const seen = { deployments: informers.informer(deployments), pods: informers.informer(pods) };
informers.start();
await informers.waitForSync();

/** Resolves when the Deployment satisfies `wanted`. */
function until(wanted: (deployment: Deployment) => boolean): Promise<void> {
  return new Promise((resolve) => {
    const look = (object: Deployment) => {
      if (!wanted(object)) return;
      stop();
      resolve();
    };
    const stop = seen.deployments.addHandler({ onUpdate: (_, object) => look(object) });
  });
}

const isComplete = ({ metadata, status }: Deployment): boolean =>
  status.observedGeneration === metadata.generation &&
  [status.replicas, status.updatedReplicas, status.availableReplicas].every((count) => count === REPLICAS);

async function measure(what: string, work: () => Promise<void>): Promise<void> {
  const before = { all: process.cpuUsage(), main: process.threadCpuUsage() };
  const start = performance.now();
  await work();
  const seconds = (performance.now() - start) / 1000;
  const each = ({ user, system }: NodeJS.CpuUsage) => Math.round((user + system) / REPLICAS);
  const [main, all] = [each(process.threadCpuUsage(before.main)), each(process.cpuUsage(before.all))];
  console.log(
    `${EXPOSED ? 'exposed-' : ''}${what}: ${Math.round(REPLICAS / seconds).toLocaleString('en')}/s; CPU per pod: ${main} µs in the main thread, ${all} µs in all`,
  );
}

/** Measures idle Deployments after each has been reconciled once. */
async function rest(): Promise<void> {
  const names = Array.from({ length: IDLE }, (_, i) => `idle-${i}`).values();
  await Promise.all(
    Array.from({ length: 64 }, async () => {
      for (const name of names) await resource.create(namespace, deployment(name, 0));
    }),
  );
  await cluster.waitFor(async () => {
    const { items } = await resource.list(namespace);
    return items.every(({ status }) => status.observedGeneration === 1) || undefined;
  }, 120_000);
  const cpu = process.cpuUsage();
  await new Promise((resolve) => setTimeout(resolve, REST_SECONDS * 1000));
  const { user, system } = process.cpuUsage(cpu);
  const percent = (user + system) / (REST_SECONDS * 10_000);
  console.log(`rest: ${percent.toFixed(1)} %; of a core, for ${IDLE} Deployments`);
}

if (EXPOSED) {
  const [metadata, labels] = [{ name: 'web' }, { app: 'web' }];
  const { client } = cluster;
  await client.resource(services).create(namespace, { metadata, spec: { selector: labels, ports: [{ port: 80 }] } });
  const spec = { selector: { matchLabels: labels }, maxUnavailable: '10%' };
  await client.resource(poddisruptionbudgets).create(namespace, { metadata, spec });
}
await measure('scale-up', async () => {
  await resource.create(namespace, deployment('web', REPLICAS));
  await until(isComplete);
});
await measure('roll', async () => {
  const containers = [{ name: 'c', image: 'two' }];
  const body = { spec: { template: { spec: { containers } } } };
  await resource.patch(namespace, 'web', { type: 'strategic', body });
  await until(isComplete);
});
await measure('delete', async () => {
  let left = REPLICAS;
  const gone = new Promise<void>((resolve) => {
    seen.pods.addHandler({ onDelete: () => void (--left === 0 && resolve()) });
  });
  await resource.delete(namespace, 'web', { propagationPolicy: 'Background' });
  await gone;
});

if (IDLE > 0) await rest();
await cluster.stop();
clearInterval(alive);
