// The soak's further work: names, routes, kinds and streams that never come again, so whatever remembers them grows.

import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { PODS, required } from '../node-faults/api.ts';
import type { TestNode } from '../node-faults/test-node.ts';
import { eventually } from '../support/eventually.ts';
import { kubectlProgram } from '../support/hosts/requirements.ts';
import { busyboxImageName } from '../support/hosts/workloads/busybox-image.ts';
import type { Report } from './report.ts';

const INGRESSES = '/apis/networking.k8s.io/v1/namespaces/default/ingresses';
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const PATIENCE = { withinMs: 300_000 };
const STREAMS = [
  ['get', '--raw', `${PODS}?watch=1`],
  ['logs', '-f', 'talker'],
  ['exec', '-i', 'talker', '--', 'sh', '-c', 'echo; sleep 5'],
  // Without standard input, containerd before 1.7.29 leaks each attach (CVE-2025-64329).
  ['attach', '-i', 'talker'],
  ['port-forward', 'client', ':8080'],
];

const ingressOf = (name: string) => {
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  return { metadata: { name }, spec: { rules: [{ host: `${name}.localhost`, http: { paths } }] } };
};

export async function startAgeing({ api: { send }, cluster }: TestNode, report: Report) {
  const { namespace } = cluster;
  const data = { upstreamNameservers: JSON.stringify([namespace.address]) };
  await send('POST', '/api/v1/namespaces/kube-system/configmaps', { metadata: { name: 'skiff-dns' }, data });
  await send('POST', INGRESSES, ingressOf('lasting'));
  await cluster.kubectl([
    'run',
    'talker',
    '--stdin',
    '--leave-stdin-open',
    '--attach=false',
    `--image=${busyboxImageName}`,
    '--',
    'sh',
    '-c',
    'trap "exit 0" TERM; while sleep 2; do echo; done',
  ]);
  await cluster.kubectl('wait pod/talker --for=condition=Ready --timeout=5m');
  const clusterDns = await cluster.field('-n kube-system service/kube-dns', '.spec.clusterIP');
  const program = join(import.meta.dirname, 'outside-names.ts');
  const names = namespace.spawn(process.execPath, [program, namespace.address, clusterDns], cluster.env);
  const counts = { names: 0, routes: 0, crds: 0, streams: 0 };
  createInterface({ input: names.stdout }).on('line', (error) =>
    error ? report.fail('request', error) : counts.names++,
  );

  async function route(): Promise<void> {
    const name = `route-${++counts.routes}`;
    await send('POST', INGRESSES, ingressOf(name));
    await eventually(() => cluster.fetch(`http://${name}.localhost/`), PATIENCE);
    await send('DELETE', `${INGRESSES}/${name}`);
  }

  async function crd(): Promise<void> {
    const group = `g${++counts.crds}.example.test`;
    const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }];
    const spec = { group, scope: 'Cluster', names: { plural: 'things', kind: 'Thing' }, versions };
    await send('POST', CRDS, { metadata: { name: `things.${group}` }, spec });
    const thing = { apiVersion: `${group}/v1`, kind: 'Thing', metadata: { name: 'one' } };
    await eventually(() => send('POST', `/apis/${group}/v1/things`, thing), PATIENCE);
    await send('DELETE', `${CRDS}/things.${group}`);
  }

  /** Kills a client once its stream is open. */
  async function stream(): Promise<void> {
    const client = namespace.spawn(kubectlProgram, required(STREAMS[counts.streams++ % STREAMS.length]), cluster.env);
    const signal = AbortSignal.timeout(PATIENCE.withinMs);
    await once(client.stdout, 'data', { signal }).finally(() => client.kill('SIGKILL'));
  }

  return {
    counts,
    steps: [route, crd, stream],
    async stop() {
      names.kill('SIGKILL');
      await send('DELETE', `${INGRESSES}/lasting`);
      await send('DELETE', `${PODS}/talker`);
    },
  };
}
