import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import type { Cluster } from '../cluster.ts';
import type { Entries, Flags, Probe } from '../probe.ts';
import { happens, times, unique } from '../tools.ts';

type Backend = 'log' | 'webhook';

const LOG = 'audit/audit.log';
const outputs = { log: { 'audit-log-path': LOG }, webhook: { 'audit-webhook-config-file': 'audit.kubeconfig' } };

const logFiles = (cluster: Cluster) => readdirSync(cluster.path('audit'));

async function prepare(cluster: Cluster): Promise<void> {
  const rules = [
    { level: 'Request', verbs: ['create'], namespaces: ['audited'], resources: [{ resources: ['secrets'] }] },
  ];
  cluster.write('policy.json', {
    apiVersion: 'audit.k8s.io/v1',
    kind: 'Policy',
    omitStages: ['RequestReceived'],
    rules,
  });
  cluster.writeWebhookConfig('audit');
  mkdirSync(cluster.path('audit'), { recursive: true });
  await cluster.send('/api/v1/namespaces', { body: { metadata: { name: 'audited' } } });
}

/** Makes audited requests. Returns the text that marks their events. */
async function emit(cluster: Cluster, count = 1, bytes = 0, marker = unique()): Promise<string> {
  const body = { metadata: { name: 'audited' }, data: { filler: 'x'.repeat(bytes) } };
  await times(count, () =>
    cluster.json(`/api/v1/namespaces/audited/secrets?dryRun=All&fieldManager=${marker}`, { body }),
  );
  return marker;
}

function eventsOf(cluster: Cluster, backend: Backend, marker: string): string[] {
  const all =
    backend === 'log'
      ? logFiles(cluster).flatMap((name) => cluster.read(`audit/${name}`).split('\n'))
      : cluster.mocks
          .callsWith(marker)
          .flatMap(({ body }) => JSON.parse(body).items.map((item: object) => JSON.stringify(item)));
  return all.filter((event) => event.includes(marker));
}

/** How many of `count` new events arrive in time. */
async function delivered(cluster: Cluster, backend: Backend, count: number, ms = 1000): Promise<number> {
  const marker = await emit(cluster, count);
  await happens(() => eventsOf(cluster, backend, marker).length === count, ms);
  return eventsOf(cluster, backend, marker).length;
}

async function eventOfSize(cluster: Cluster, backend: Backend, bytes: number): Promise<string> {
  const marker = await emit(cluster, 1, bytes);
  if (!(await happens(() => eventsOf(cluster, backend, marker).length > 0))) throw new Error('no event arrived');
  return eventsOf(cluster, backend, marker).join();
}

/** A probe of one backend. Unless `options` say otherwise, it delivers each event at once and whole. */
function probe(backend: Backend, value: string, options: Flags, isEffective: Probe['isEffective']): Probe {
  const all = {
    mode: 'batch',
    'batch-buffer-size': '',
    'batch-max-size': '1',
    'batch-max-wait': '1h',
    'batch-throttle-enable': 'false',
    'batch-throttle-qps': '1',
    'batch-throttle-burst': '1',
    ...options,
  };
  const own = Object.fromEntries(Object.entries(all).map(([name, one]) => [`audit-${backend}-${name}`, one]));
  const needs = { 'audit-policy-file': 'policy.json', ...outputs[backend], ...own };
  return { value, needs, prepare, isEffective, isSerial: true };
}

function deliveryProbes(backend: Backend): Record<string, Entries> {
  const arriving = (count: number, isEnough: (arrived: number) => boolean, ms?: number) => async (cluster: Cluster) =>
    isEnough(await delivered(cluster, backend, count, ms));
  const isTruncated = (bytes: number) => async (cluster: Cluster) =>
    (await eventOfSize(cluster, backend, bytes)).includes('audit.k8s.io/truncated');
  const [any, all] = [arriving(4, (count) => count > 0), arriving(8, (count) => count === 8)];
  const [unfilled, throttled] = [{ 'batch-max-size': '1000' }, { 'batch-throttle-enable': 'true' }];
  const json: Flags = backend === 'log' ? { format: '' } : {};
  const probes = {
    version: { refused: `--server-flag audit-${backend}-version=audit.k8s.io/v2`, message: 'audit.k8s.io/v1' },
    mode: probe(backend, 'blocking', unfilled, any),
    'batch-buffer-size': probe(
      backend,
      '2',
      { ...throttled, 'batch-throttle-qps': '5' },
      arriving(10, (count) => count > 0 && count < 10, 2500),
    ),
    'batch-max-size': probe(backend, '2', unfilled, any),
    'batch-max-wait': probe(backend, '100ms', unfilled, any),
    'batch-throttle-enable': probe(
      backend,
      'true',
      {},
      // The other backend's probe may have left events in the queue, ahead of these.
      arriving(8, (count) => count < 8),
    ),
    'batch-throttle-qps': probe(backend, '1000', throttled, all),
    'batch-throttle-burst': probe(backend, '1000', throttled, all),
    'truncate-enabled': probe(backend, 'true', { ...json, 'truncate-max-event-size': '' }, isTruncated(200_000)),
    'truncate-max-event-size': probe(backend, '5000', { ...json, 'truncate-enabled': 'true' }, isTruncated(10_000)),
  };
  return Object.fromEntries(Object.entries(probes).map(([name, one]) => [`audit-${backend}-${name}`, one]));
}

/** Plants a rotated log for each age in hours, writes more than a megabyte, and returns a reader of the rotated logs. */
async function rotate(cluster: Cluster, ages: readonly number[] = []): Promise<() => string[]> {
  const rotated = () => logFiles(cluster).filter((name) => name !== 'audit.log');
  for (const name of rotated()) rmSync(cluster.path(`audit/${name}`), { force: true });
  for (const hours of ages) {
    const time = new Date(Date.now() - hours * 3_600_000).toISOString().slice(0, -1).replaceAll(':', '-');
    cluster.write(`audit/audit-${time}.log`, 'planted\n');
  }
  await emit(cluster, 2, 600_000);
  return rotated;
}

const whole = { format: '', 'truncate-enabled': '' };
const small = { ...whole, maxsize: '1' };
const today = () => new Date().toISOString().slice(0, 10);
const batchOfTwo = { 'batch-max-size': '2', 'truncate-enabled': 'true', 'truncate-max-event-size': '700000' };
const isDelivered = (backend: Backend) => async (cluster: Cluster) => (await delivered(cluster, backend, 1)) === 1;

const basics = { 'audit-policy-file': 'policy.json', ...outputs.log, ...outputs.webhook };
const basic = (name: keyof typeof basics, backend: Backend): Probe => ({
  value: basics[name],
  with: basics,
  needs: { 'audit-webhook-mode': 'blocking' },
  prepare,
  isEffective: isDelivered(backend),
});

export const audit: Readonly<Record<string, Entries>> = {
  'audit-policy-file': basic('audit-policy-file', 'log'),
  'audit-log-path': basic('audit-log-path', 'log'),
  'audit-webhook-config-file': basic('audit-webhook-config-file', 'webhook'),
  'audit-log-format': probe('log', 'legacy', {}, async (cluster) =>
    (await eventOfSize(cluster, 'log', 0)).includes(' AUDIT: '),
  ),
  'audit-log-maxsize': probe('log', '1', whole, async (cluster) => {
    const rotated = await rotate(cluster);
    return happens(() => rotated().length > 0, 1000);
  }),
  'audit-log-maxage': probe('log', '1', small, async (cluster) => {
    const rotated = await rotate(cluster, [72]);
    return happens(() => rotated().every((name) => name.includes(today())), 1000);
  }),
  'audit-log-maxbackup': probe('log', '4', small, async (cluster) => {
    const rotated = await rotate(cluster, [1, 2, 3, 4, 5]);
    return happens(() => rotated().length === 4, 1000);
  }),
  'audit-log-compress': probe('log', 'true', small, async (cluster) => {
    const rotated = await rotate(cluster);
    return happens(() => rotated().some((name) => name.endsWith('.gz')), 1000);
  }),
  'audit-webhook-initial-backoff': probe('webhook', '100ms', {}, async (cluster) => {
    const marker = await emit(cluster, 1, 0, `flaky-${unique()}`);
    return happens(() => cluster.mocks.callsWith(marker).length === 2, 1000);
  }),
  ...deliveryProbes('log'),
  ...deliveryProbes('webhook'),
  // A batch is one write, and the log is rotated only between writes.
  'audit-log-truncate-max-batch-size': probe('log', '700000', { ...small, ...batchOfTwo }, async (cluster) => {
    const marker = await emit(cluster, 2, 600_000);
    if (!(await happens(() => eventsOf(cluster, 'log', marker).length === 2))) throw new Error('no batch arrived');
    return statSync(cluster.path(LOG)).size < 1_200_000;
  }),
  'audit-webhook-truncate-max-batch-size': probe('webhook', '700000', batchOfTwo, async (cluster) => {
    const marker = await emit(cluster, 2, 600_000);
    if (!(await happens(() => eventsOf(cluster, 'webhook', marker).length === 2))) throw new Error('no batch arrived');
    return cluster.mocks.callsWith(marker).length === 2;
  }),
};
