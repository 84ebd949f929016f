import { describe, expect, test } from 'vitest';
import { digestOf } from './digest.ts';
import { findProblems, parseHealthChecks } from './findings.ts';
import { buildMap } from './resource-map.ts';
import { Topology } from './topology.ts';

const CREATED = '2026-01-01T00:00:00Z';
const LATER = Date.parse(CREATED) + 120_000;
const LOADED = new Set(['Pod', 'Service']);

function digest(apiVersion: string, kind: string, name: string, fields: object, owner?: string) {
  const [ownerKind = '', ownerName = ''] = owner?.split('/') ?? [];
  const ownerReferences = owner
    ? [{ apiVersion: 'apps/v1', kind: ownerKind, name: ownerName, uid: '', controller: true }]
    : [];
  const namespace = kind === 'Node' ? undefined : 'shop';
  const metadata = {
    name,
    namespace,
    uid: '',
    resourceVersion: '',
    creationTimestamp: CREATED,
    labels: { app: 'web' },
    ownerReferences,
  };
  return digestOf({ apiVersion, kind, metadata, ...{ spec: {}, status: {} }, ...fields });
}
const READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
const pod = (name: string, status: object, owner?: string) =>
  digest('v1', 'Pod', name, { spec: { nodeName: 'n', containers: [{ name: 'c' }] }, status }, owner);
const waiting = (reason: string, terminated?: object) => ({
  phase: 'Running',
  containerStatuses: [
    { name: 'c', restartCount: 1, state: { waiting: { reason, message: 'detail' } }, lastState: { terminated } },
  ],
});
const condition = (type: string, status: string, more = {}) => ({
  status: { conditions: [{ type, status, ...more }] },
});
const service = (name: string, app: string) => digest('v1', 'Service', name, { spec: { selector: { app } } });
const ingress = (name: string) =>
  digest('networking.k8s.io/v1', 'Ingress', 'i', { spec: { defaultBackend: { service: { name } } } });
const workload = [
  digest('apps/v1', 'Deployment', 'web', {}),
  digest('apps/v1', 'ReplicaSet', 'web-1', {}, 'Deployment/web'),
];
const find = (all: ReturnType<typeof digest>[], now = LATER) => findProblems(new Topology(all), LOADED, [], now);

describe('problems', () => {
  test.each([
    [pod('p', waiting('ImagePullBackOff')), 'containers', 'ImagePullBackOff', 'Container c: detail'],
    [
      pod('p', waiting('CrashLoopBackOff', { exitCode: 3 })),
      'containers',
      'CrashLoopBackOff',
      'Container c exited with code 3.',
    ],
    [
      pod('p', waiting('CrashLoopBackOff', { reason: 'OOMKilled' })),
      'containers',
      'OOMKilled',
      'Container c ran out of memory and was killed.',
    ],
    [pod('p', { phase: 'Failed', reason: 'Evicted', message: 'disk' }), 'containers', 'Evicted', 'disk'],
    [
      pod('p', condition('PodScheduled', 'False', { message: 'Insufficient cpu. preemption: no' }).status),
      'resources',
      'Unschedulable',
      'Insufficient cpu.',
    ],
    [digest('v1', 'Node', 'n', condition('Ready', 'Unknown', { message: 'silent' })), 'os', 'NotReady', 'silent'],
    [digest('v1', 'Node', 'n', condition('DiskPressure', 'True')), 'hardware', 'DiskPressure', 'DiskPressure is True.'],
    [
      digest('apps/v1', 'Deployment', 'd', condition('ReplicaFailure', 'True', { message: 'quota' })),
      'orchestration',
      'ReplicaFailure',
      'quota',
    ],
    [
      digest('apps/v1', 'StatefulSet', 's', { spec: { replicas: 2 } }),
      'orchestration',
      'PodsMissing',
      'It has 0 of 2 pods.',
    ],
    [
      digest('example.com/v1', 'Pod', 'custom', condition('Ready', 'False')),
      'applications',
      'Ready',
      'Ready is False.',
    ],
    [service('s', 'typo'), 'applications', 'NoEndpoints', 'No pod has the labels app=typo.'],
    [ingress('none'), 'applications', 'BackendNotFound', 'Its backend Service none does not exist.'],
  ])('case %#', (object, layer, reason, cause) => {
    expect(find([object])).toMatchObject([{ layer, reason, cause }]);
  });

  test('a healthy application has none', () => {
    expect(
      find([ingress('s'), service('s', 'web'), ...workload, pod('p', READY), pod('done', { phase: 'Succeeded' })]),
    ).toEqual([]);
  });

  test('a pod that is still starting after a minute is a problem', () => {
    const starting = [pod('p', { phase: 'Pending' })];
    expect([find(starting, Date.parse(CREATED) + 59_000).length, find(starting).length]).toEqual([0, 1]);
  });

  test('nothing is inferred from kinds that the user cannot list', () => {
    expect(findProblems(new Topology([service('s', 'web'), ingress('none')]), new Set(), [], LATER)).toEqual([]);
  });

  test("a workload's pods count once, after the layers below them", () => {
    const pods = ['a', 'b'].map((name) => pod(name, waiting('ErrImagePull'), 'ReplicaSet/web-1'));
    const checks = parseHealthChecks('[+]ping ok\n[-]etcd failed: reason withheld');
    expect(findProblems(new Topology([...pods, ...workload]), LOADED, checks, LATER)).toMatchObject([
      { layer: 'consensus' },
      { count: 2, workload: { kind: 'Deployment', name: 'web' } },
    ]);
  });
});

describe('map', () => {
  const map = (all: ReturnType<typeof digest>[], name = '') =>
    buildMap(new Topology(all), LOADED, (ref) => ref.name.includes(name), LATER);
  const application = [ingress('s'), service('s', 'web'), ...workload];

  test('a path runs from the route to the node in one row', () => {
    const { boxes, edges } = map([...application, pod('p', READY, 'ReplicaSet/web-1'), service('other', 'x')], 'p');
    expect(boxes.map(({ ref, row, column }) => `${ref.kind} ${row} ${column}`)).toEqual([
      'Ingress 0 0',
      'Service 0 1',
      'Deployment 0 2',
      'Pod 0 3',
      'Node 0 4',
    ]);
    expect(edges).toHaveLength(4);
  });

  test('a large workload shows its failing pods first, and counts the rest', () => {
    const pods = Array.from({ length: 100 }, (_, i) =>
      pod(`p${i}`, i === 99 ? waiting('ErrImagePull') : READY, 'ReplicaSet/web-1'),
    );
    const titles = map([...application, ...pods]).boxes.flatMap(({ column, title }) => (column === 3 ? title : []));
    expect(titles).toEqual(['p99', 'p0', 'p1', 'p2', 'p3', '95 more pods']);
  });

  test('its size is bounded', () => {
    expect(map(Array.from({ length: 1000 }, (_, i) => pod(`p${i}`, READY)))).toMatchObject({
      boxes: { length: 151 },
      omitted: 850,
    });
  });
});
