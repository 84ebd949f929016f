// Healthy but unusual set-ups, in the shapes that public Helm charts have. "stable" and "incubator" are in helm/charts.
import { describe, expect, test } from 'vitest';
import type { KubeObject } from '../../kube/api/machinery/resource.ts';
import {
  app,
  CREATED,
  conditions,
  containerIn,
  crashing,
  diagnoseObjects,
  type Facts,
  ingress,
  object,
  ownedBy,
  READY,
  service,
  warning,
} from './collect/fixtures.testing.ts';

interface Replicas {
  /** Labels that a pod gets while it runs, and its status if that is not READY. */
  readonly pods?: readonly (readonly [labels: object, status?: object])[];
  readonly labels?: object;
  readonly container?: object;
  readonly spec?: object;
}

const PORTS = [{ name: 'main', containerPort: 7000 }];

function set(name: string, { pods = [[{}]], labels = {}, container, spec }: Replicas = {}): KubeObject[] {
  const own = { app: 'db', ...labels };
  const podSpec = { containers: [{ name: 'main', ports: PORTS, ...container }] };
  const template = { metadata: { labels: own }, spec: podSpec };
  const owner = object('apps/v1', 'StatefulSet', name, { spec: { replicas: pods.length, template, ...spec } });
  return [
    owner,
    ...pods.map(([more, status = READY], i) =>
      object(
        'v1',
        'Pod',
        `${name}-${i}`,
        { spec: { nodeName: 'one', ...podSpec }, status },
        { ...ownedBy(owner), labels: { ...own, [POD_NAME]: `${name}-${i}`, ...more } },
      ),
    ),
  ];
}

const POD_NAME = 'statefulset.kubernetes.io/pod-name';
const MAIN = { name: 'main', port: 7000, targetPort: 'main' };
const svc = (name: string, selector: object | undefined, spec: object = {}, metadata: object = {}) =>
  object('v1', 'Service', name, { spec: { selector, ports: [MAIN], ...spec } }, metadata);
const db = (labels: object = {}) => ({ app: 'db', ...labels });
const HEADLESS = { clusterIP: 'None' };
const all = svc('db', db());
const control = (component: string) => [svc(component, { component }, HEADLESS, { namespace: 'kube-system' })];
const slice = (name: string) =>
  object('discovery.k8s.io/v1', 'EndpointSlice', name, {}, { labels: { 'kubernetes.io/service-name': name } });
const daemons = (nodeSelector: object) =>
  object('apps/v1', 'DaemonSet', 'agent', { spec: { template: { spec: { containers: [], nodeSelector } } } });
const cron = (spec: object = {}) =>
  object('batch/v1', 'CronJob', 'task', {
    spec: { jobTemplate: { spec: { template: { spec: { containers: [] } } } }, ...spec },
  });
const claim = (spec: object, phase = 'Pending') =>
  object('v1', 'PersistentVolumeClaim', 'backup', { spec, status: { phase } });
const RUNNING = containerIn({ running: { startedAt: CREATED } });
const standby = (message: string, probe: object) => [
  all,
  ...set('db', { pods: [[{}], [{}, RUNNING]], container: { readinessProbe: probe } }),
  warning('Pod/db-1', 'Unhealthy', `Readiness probe failed: ${message}`),
];
const route = (backend: object, metadata: object = {}) => {
  const rules = [{ host: 'a.test', http: { paths: [{ path: '/', backend: { service: backend } }] } }];
  return object(
    'networking.k8s.io/v1',
    'Ingress',
    'site',
    { spec: { rules }, status: { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } } },
    metadata,
  );
};
const hook = (failurePolicy: string) =>
  object('admissionregistration.k8s.io/v1', 'MutatingWebhookConfiguration', 'hook', {
    webhooks: [{ name: 'hook', failurePolicy, clientConfig: { service: { namespace: 'shop', name: 'web' } } }],
  });
const finished = (kind: string, status: object, spec: object) =>
  object(kind === 'Pod' ? 'v1' : 'batch/v1', kind, 'once', { spec, status });

const errors = (objects: readonly KubeObject[], facts?: Facts) =>
  diagnoseObjects(objects, { openPorts: [7000, 8080], question: { namespace: '' }, ...facts })
    .problems.filter(({ severity }) => severity === 'error')
    .map(({ reason }) => reason);

test.each<[string, KubeObject[]]>([
  [
    'hashicorp/vault: a standby Service beside one server',
    [all, svc('db-standby', db({ 'vault-active': 'false' })), ...set('db', { pods: [[{ 'vault-active': 'true' }]] })],
  ],
  [
    'hashicorp/vault: a Service for the label that the leader gives itself',
    [
      all,
      svc('db-active', db({ 'vault-active': 'true' })),
      ...set('db', { pods: [[{ 'vault-active': 'true' }], [{}]] }),
    ],
  ],
  [
    'hashicorp/vault: a standby that fails a probe without standbyok',
    standby('HTTP probe failed with statuscode: 429', { httpGet: { path: '/v1/sys/health', port: 7000 } }),
  ],
  [
    'hashicorp/vault: a sealed spare beside an unsealed server',
    standby('Sealed true', { exec: { command: ['vault', 'status'] } }),
  ],
  [
    'hashicorp/vault: a headless port that only a cluster opens',
    [svc('db-internal', db(), { ...HEADLESS, ports: [MAIN, { port: 8201, targetPort: 8201 }] }), ...set('db')],
  ],
  [
    'hashicorp/vault: a port of the main Service that only a cluster opens',
    [svc('db', db(), { ports: [MAIN, { port: 8201, targetPort: 8201 }] }), ...set('db')],
  ],
  [
    'hashicorp/vault: OnDelete, with pods of an older revision',
    [
      all,
      ...set('db', { pods: [[{ 'controller-revision-hash': 'old' }]], spec: { updateStrategy: { type: 'OnDelete' } } }),
    ],
  ],
  [
    'timescale/timescaledb-single: a replica Service beside one primary',
    [
      svc('db', db({ role: 'master' })),
      svc('db-replica', db({ role: 'replica' })),
      ...set('db', { pods: [[{ role: 'master' }]] }),
    ],
  ],
  ['incubator/patroni: a Service whose Endpoints the leader writes', [svc('db', undefined), slice('db'), ...set('db')]],
  [
    'stable/postgresql: a read Service with no replicas',
    [
      svc('db', db({ role: 'master' })),
      svc('db-read', db({ role: 'slave' })),
      ...set('db', { labels: { role: 'master' } }),
      ...set('read', { pods: [], labels: { role: 'slave' } }),
    ],
  ],
  [
    'stable/postgresql: a policy for clients that are not installed',
    [
      all,
      ...set('db'),
      object('networking.k8s.io/v1', 'NetworkPolicy', 'db', {
        spec: {
          podSelector: { matchLabels: db() },
          ingress: [{ from: [{ podSelector: { matchLabels: { 'db-client': 'true' } } }] }],
        },
      }),
    ],
  ],
  [
    'stable/redis-ha: a Service for a replica that was scaled away',
    [svc('db-announce-0', db({ [POD_NAME]: 'db-0' })), svc('db-announce-1', db({ [POD_NAME]: 'db-1' })), ...set('db')],
  ],
  [
    'incubator/kafka: a load balancer for each broker, without an address',
    [svc('db-0-external', db({ [POD_NAME]: 'db-0' }), { type: 'LoadBalancer' }), ...set('db')],
  ],
  ['kube-prometheus-stack: a Service for a scheduler that is no pod', control('kube-scheduler')],
  ['kube-prometheus-stack: a Service for an etcd that is no pod', control('etcd')],
  [
    'kube-prometheus-stack: a Service for a DNS server that is no pod',
    [
      svc('coredns', { 'k8s-app': 'kube-dns' }, HEADLESS, { namespace: 'kube-system' }),
      object(
        'v1',
        'Pod',
        'other',
        { spec: { nodeName: 'one', containers: [] }, status: READY },
        { namespace: 'kube-system', labels: { 'k8s-app': 'other' } },
      ),
    ],
  ],
  [
    'kube-prometheus-stack: a discovery Service for a sidecar that is off',
    [all, svc('thanos', db(), { ...HEADLESS, ports: [{ port: 10901, targetPort: 'grpc' }] }), ...set('db')],
  ],
  ['stable/prometheus-node-exporter: a Service for machines outside', [svc('exporter', undefined), slice('exporter')]],
  [
    'stable/rabbitmq-ha: named ports of plugins that are off',
    [
      svc('db', db(), { ports: [{ port: 5671, targetPort: 'amqps' }, MAIN, { port: 1883, targetPort: 'mqtt-tcp' }] }),
      ...set('db'),
    ],
  ],
  [
    'stable/rabbitmq-ha: declared ports on which nothing listens',
    [
      svc('db', db(), { ports: [MAIN, { name: 'http-stomp', port: 15674, targetPort: 15674 }] }),
      ...set('db', { container: { ports: [...PORTS, { containerPort: 15674 }] } }),
    ],
  ],
  [
    'stable/jenkins: a second Service for an agent port that is off',
    [all, svc('db-agent', db(), { ports: [{ port: 50000, targetPort: 50000 }] }), ...set('db')],
  ],
  [
    'skiff compose: a virtual IP for all ports',
    [svc('db--vip', db(), { ports: [{ port: 9 }] }, { annotations: { 'skiff.dev/all-ports': 'true' } }), ...set('db')],
  ],
  [
    'incubator/jaeger: UDP ports, which cannot be checked',
    [
      svc('agent', db(), { ports: [{ port: 6831, protocol: 'UDP' }] }),
      ...set('db', { container: { ports: [{ containerPort: 6831, protocol: 'UDP' }] } }),
    ],
  ],
  [
    'stable/airflow: a backend that an annotation defines',
    [route({ name: 'ssl-redirect', port: { name: 'use-annotation' } })],
  ],
  ['stable/gocd: agents at zero replicas', [service(), ...app(READY, { replicas: 0 })]],
  [
    'stable/cluster-overprovisioner: placeholders that wait for a node',
    app(
      { phase: 'Pending', ...conditions('PodScheduled', 'False', { message: '1 Insufficient cpu.' }) },
      { spec: { nodeName: undefined, priority: -1 }, container: { resources: { requests: { cpu: '1' } } } },
    ),
  ],
  ['stable/redmine: a suspended CronJob', [cron({ suspend: true })]],
  ['stable/elasticsearch-curator: a CronJob before its first run', [cron()]],
  ['stable/mysql: a test pod that has finished', [finished('Pod', { phase: 'Succeeded' }, { containers: [] })]],
  [
    'stable/cockroachdb: an init Job that needed retries',
    [finished('Job', { ...conditions('Complete', 'True'), failed: 3 }, { template: {} })],
  ],
  [
    'stable/kuberhealthy: a budget that allows no eviction',
    [
      object('policy/v1', 'PodDisruptionBudget', 'b', {
        spec: { minAvailable: 1 },
        status: { expectedPods: 1, desiredHealthy: 1 },
      }),
    ],
  ],
  ['stable/bitcoind: a claim that is kept after its release', [claim({ volumeName: 'v' }, 'Bound')]],
  ['stable/sonatype-nexus: a backup claim that no pod uses, and no volume fits', [claim({ storageClassName: '' })]],
  ['incubator/azuremonitor-containers: a DaemonSet for Windows', [daemons({ 'beta.kubernetes.io/os': 'windows' })]],
  [
    'incubator/azuremonitor-containers: an optional ConfigMap that is absent',
    app(READY, { spec: { volumes: [{ name: 'v', configMap: { name: 'settings', optional: true } }] } }),
  ],
  ['stable/prometheus-operator: a webhook that may be ignored, without a server', [hook('Ignore')]],
])('no error for %s', (_, objects) => expect(errors(objects)).toEqual([]));

test('cloudnative-pg: the remedy for the budget of a primary names its owner, which would undo a patch', () => {
  const budget = object(
    'policy/v1',
    'PodDisruptionBudget',
    'pg-primary',
    { spec: { minAvailable: 1 }, status: { expectedPods: 1, desiredHealthy: 1 } },
    ownedBy(object('postgresql.cnpg.io/v1', 'Cluster', 'pg', {})),
  );
  const [problem] = diagnoseObjects([budget], { question: { showRisky: true } }).problems;
  expect(problem?.cause).toContain('a drain waits until the operator of Cluster pg releases the pod');
  expect(problem?.remedy).toMatchObject({
    text: expect.stringContaining('in Cluster pg'),
    commands: [],
    riskyCommands: [],
  });
});

describe('what is empty or unready is still an error', () => {
  const replica = [
    svc('db', db({ role: 'master' })),
    svc('db-replica', db({ role: 'replica' })),
    ...set('db', { pods: [[{ role: 'master' }]] }),
  ];
  const [, empty] = replica;

  test.each<[string, KubeObject[], Facts?]>([
    ['behind a route', [...replica, route({ name: 'db-replica', port: { number: 7000 } })]],
    [
      'for a client that fails',
      [...replica, ...app(crashing())],
      { logs: { 'web-0': 'dial tcp db-replica:7000: connection refused' } },
    ],
    ['behind a webhook', [hook('Fail'), service()]],
    ['when it is asked about', replica, { question: { object: empty } }],
    ['for a typing mistake', [all, svc('other', { app: 'd-b' }), ...set('db')]],
    ['beside a workload that no Service selects', [svc('db', { app: 'postgres' }), ...set('db')]],
  ])('a Service %s', (_, objects, facts) => expect(errors(objects, facts)).toEqual(['SelectorMatchesNoPods']));

  test('if no replica is ready', () =>
    expect(
      errors(standby('no', { exec: { command: ['x'] } }).filter(({ metadata }) => metadata.name !== 'db-0')),
    ).toEqual(['ReadinessProbeFailed']));
});

describe('the annotation skiff.dev/intended', () => {
  const marked = (reasons: string, facts?: Facts) => {
    const { metadata, ...rest } = service();
    const annotated = { ...rest, metadata: { ...metadata, annotations: { 'skiff.dev/intended': reasons } } };
    const { problems, notes } = diagnoseObjects([ingress(), annotated], facts);
    return [problems, notes].map((list) => list.map(({ reason }) => reason).join());
  };

  test('turns the findings that it names into notes', () => {
    expect(marked('PortClosed, SelectorMatchesNoPods')).toEqual(['', 'SelectorMatchesNoPods']);
    expect(marked('PortClosed')).toEqual(['SelectorMatchesNoPods', '']);
  });

  test('does not hide why a request fails', () =>
    expect(marked('SelectorMatchesNoPods', { question: { url: new URL('http://shop.test/cart') } })).toEqual([
      'SelectorMatchesNoPods',
      '',
    ]));
});
