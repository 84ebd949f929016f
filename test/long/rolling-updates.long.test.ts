import { type ChildProcess, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { Pod } from '../../src/kube/api/core/v1.gen.ts';
import type { EndpointSlice } from '../../src/kube/api/discovery/v1.gen.ts';
import { isPodReady } from '../../src/kube/api/helpers/pod-status.ts';
import type { KubeObject } from '../../src/kube/api/machinery/resource.ts';
import type { TarEntry } from '../../src/lib/fs/tar.ts';
import { packImage } from '../../src/node/container-runtime/oci/image.ts';
import { hostMachine } from '../../src/node/container-runtime/pause/image.ts';
import { eventually } from '../support/eventually.ts';
import { kubectlProgram, unmet, whyNoContainers, whyNoKubectl, whyNoProgram } from '../support/hosts/requirements.ts';
import { SkiffCluster } from '../support/hosts/skiff-cluster.ts';
import type { TrafficReport } from './rolling-updates/traffic.ts';

const UPDATES = Number(process.env.UPDATES ?? 50);
const REPLICAS = 3;
const IMAGE = 'docker.io/library/draining-server:1';
const programOf = (name: string) => join(import.meta.dirname, 'rolling-updates', `${name}.ts`);

/** The server and the libraries of Node. Node itself is mounted from the host, because it is large. */
function serverImage(): Promise<Buffer> {
  const libraries = execFileSync('ldd', [process.execPath], { encoding: 'utf8' }).match(/\/\S+/g) ?? [];
  const file = (path: string, from: string): TarEntry => ({
    path,
    type: 'file',
    mode: 0o755,
    data: readFileSync(from),
  });
  const folders = new Set(['lib', ...libraries.map((path) => dirname(path).slice(1))]);
  const files = [
    ...[...folders].map((path): TarEntry => ({ path, type: 'directory', mode: 0o755 })),
    ...libraries.map((path) => file(path.slice(1), path)),
    file('server.mts', programOf('draining-server')),
  ];
  return packImage({ name: IMAGE, architecture: hostMachine(), cmd: ['/node', '/server.mts'], env: [], files });
}

const labels = { app: 'web' };
const deployment = (version: number) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    replicas: REPLICAS,
    selector: { matchLabels: labels },
    strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 + (version % REPLICAS) } },
    template: {
      metadata: { labels },
      spec: {
        volumes: [{ name: 'node', hostPath: { path: realpathSync(process.execPath), type: 'File' } }],
        containers: [
          {
            name: 'web',
            image: IMAGE,
            env: [{ name: 'VERSION', value: String(version) }],
            volumeMounts: [{ name: 'node', mountPath: '/node', readOnly: true }],
            readinessProbe: { httpGet: { path: '/0', port: 8080 }, periodSeconds: 1, timeoutSeconds: 5 },
          },
        ],
      },
    },
  },
});

function start(cluster: SkiffCluster, command: string, ...args: string[]) {
  const child: ChildProcess = cluster.namespace.spawn(command, args, cluster.env);
  onTestFinished(() => void child.kill('SIGKILL'));
  const { stdin, stdout, stderr } = child;
  if (!stdin || !stdout) throw new Error(`${command} has no pipes`);
  stderr?.pipe(process.stderr);
  const finish = () => {
    stdin.end();
    return text(stdout);
  };
  return { child, stdout, finish };
}

/** Adds up what `countOf` finds in the objects after each watch event, from the first time that the sum is complete. */
function watchCount<T extends KubeObject>(cluster: SkiffCluster, path: string, countOf: (object: T) => number) {
  const { child, stdout } = start(cluster, kubectlProgram, 'get', '--raw', `${path}&watch=1&timeoutSeconds=3600`);
  const counts = new Map<string, number>();
  const sums: number[] = [];
  createInterface(stdout).on('line', (line) => {
    const { type, object } = JSON.parse(line);
    counts.set(object.metadata.uid, type === 'DELETED' ? 0 : countOf(object));
    const sum = counts.values().reduce((a, b) => a + b);
    if (sums.length > 0 || sum === REPLICAS) sums.push(sum);
  });
  return () => ({ isWatching: child.exitCode === null, events: sums.length, fewest: Math.min(...sums) });
}

test.skipIf(unmet(whyNoContainers(), whyNoKubectl(), whyNoProgram('haproxy')))(
  'rolling updates with maxUnavailable: 0 keep their size and lose no request on a loaded machine',
  async () => {
    const cluster = await SkiffCluster.create('rolling');
    onTestFinished(() => cluster.remove());
    const kubectl = (line: string) => cluster.kubectl(line.split(' '));
    const rollOut = async (version: number) => {
      await cluster.apply(deployment(version));
      await kubectl('rollout status deployment/web --timeout=110s');
    };
    await cluster.up('--nodes', '2');
    const archive = join(cluster.home, 'server.tar');
    writeFileSync(archive, await serverImage());
    expect(await cluster.skiff('image', 'load', archive)).toMatchObject({ code: 0 });
    await rollOut(0);
    await kubectl('expose deployment web --port=80 --target-port=8080');
    await kubectl('create ingress web --rule=web.test/*=web:80');
    const serviceIP = await kubectl('get service web -o jsonpath={.spec.clusterIP}');
    const addresses = await eventually(async () => {
      const nodes = (await kubectl('get ingress web -o jsonpath={.status.loadBalancer.ingress[*].ip}')).split(' ');
      expect(nodes).toHaveLength(2);
      for (const ip of [serviceIP, ...nodes]) {
        const curl = ['-sm5', '--noproxy', '*', '-H', 'host: web.test', `${ip}/0`];
        expect((await cluster.namespace.run('curl', curl)).stdout).toBe('0 ');
      }
      return [serviceIP, ...nodes];
    });

    const watches = {
      pods: watchCount<Pod>(cluster, '/api/v1/namespaces/default/pods?labelSelector=app=web', (pod) =>
        Number(isPodReady(pod) && !pod.metadata.deletionTimestamp),
      ),
      endpoints: watchCount<EndpointSlice>(
        cluster,
        '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?labelSelector=kubernetes.io/service-name=web',
        ({ endpoints }) => endpoints?.filter(({ conditions }) => conditions?.ready).length ?? 0,
      ),
    };
    for (const watch of Object.values(watches)) await expect.poll(watch).toMatchObject({ fewest: REPLICAS });
    const traffic = start(cluster, process.execPath, programOf('traffic'), ...addresses);
    await once(traffic.stdout, 'data');
    const load = start(cluster, process.execPath, programOf('overload'));
    for (let version = 1; version <= UPDATES; version++) await rollOut(version);
    const writes = Number(await load.finish());
    // Requests can also be lost when the last old pods stop.
    await eventually(async () => expect((await kubectl('get pods -o name')).trim().split('\n')).toHaveLength(REPLICAS));
    const report: TrafficReport = JSON.parse(await traffic.finish());

    const rows = Object.entries(report).map(([kind, { served, failures, slowestMs }]) => {
      return { kind, served, lost: failures.length, slowestMs };
    });
    console.log({ updates: UPDATES, writes, pods: watches.pods(), endpoints: watches.endpoints() }, rows);
    // A proxy that lags by more than the server's drain loses requests, as any would.
    const metrics = await cluster.fetch('http://127.0.0.1:10249/metrics');
    console.log(
      metrics.match(/^kubeproxy_network_programming_duration_seconds_bucket.*le="(\d|\+Inf)".*/gm)?.join('\n'),
    );
    expect(writes).toBeGreaterThan(UPDATES);
    for (const [name, watch] of Object.entries(watches)) {
      expect.soft(watch(), name).toMatchObject({ isWatching: true, fewest: REPLICAS });
      expect.soft(watch().events, name).toBeGreaterThan(UPDATES);
    }
    expect(rows).toHaveLength(6);
    for (const [kind, { failures, versions }] of Object.entries(report)) {
      expect.soft(failures, kind).toEqual([]);
      expect.soft(versions.length, kind).toBeGreaterThan(1);
    }
  },
);
