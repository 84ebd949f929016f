import { describe, expect, it } from 'vitest';
import type { Node, Pod } from '../../../kube/api/core/v1.gen.ts';
import { atOnce } from '../../../lib/async/steps.ts';
import { seededRandom } from '../../../lib/seeded-random.ts';
import { Cache } from '../cache/cache.ts';
import { makeNode, makePod, nodeProfile } from '../fixtures.testing.ts';
import { podInfo } from '../model/pod-info.ts';
import { compileProfile, failureMessage, numFeasibleNodesToFind, schedulePod } from './schedule-pod.ts';

const profile = compileProfile(nodeProfile());

function cacheOf(nodes: readonly Node[], pods: readonly Pod[] = []): Cache {
  const cache = new Cache();
  for (const node of nodes) cache.setNode(node);
  for (const pod of pods) cache.setPod(pod);
  return cache;
}

const decide = (cache: Cache, pod: Pod, random = seededRandom(1)) =>
  atOnce(schedulePod(profile, podInfo(pod), cache.nodes, { next: 0 }, random, undefined, cache));

function messageOf(cache: Cache, pod: Pod): string {
  const decision = decide(cache, pod);
  return decision.node ? `scheduled on ${decision.node.name}` : failureMessage(decision.failure);
}

describe('one scheduling cycle', () => {
  it('reports how many nodes each reason excluded', () => {
    const cache = cacheOf([
      makeNode({ name: 'small', cpu: '1' }),
      makeNode({ name: 'smaller', cpu: '500m', memory: '100Mi' }),
      makeNode({ name: 'cordoned', unschedulable: true }),
      makeNode({ name: 'tainted', taints: [{ key: 'gpu', value: 'yes', effect: 'NoSchedule' }] }),
      makeNode({ name: 'full', pods: '0' }),
    ]);
    expect(messageOf(cache, makePod({ cpu: '2', memory: '1Gi' }))).toBe(
      '0/5 nodes are available: 1 Insufficient memory, 1 Too many pods, 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable, 2 Insufficient cpu.',
    );
    expect(messageOf(cacheOf([]), makePod({}))).toBe('no nodes available to schedule pods');
  });

  it.each([
    ['nodeSelector', { nodeSelector: { disk: 'ssd' } }, 'ssd'],
    ['required affinity', required({ key: 'disk', operator: 'NotIn', values: ['ssd', 'none'] }), 'hdd'],
    ['existence', required({ key: 'gpu', operator: 'Exists' }), 'hdd'],
    ['numbers', required({ key: 'rack', operator: 'Gt', values: ['1'] }), 'ssd'],
  ])('chooses a node by %s', (_, spec, expected) => {
    const cache = cacheOf([
      makeNode({ name: 'ssd', labels: { disk: 'ssd', rack: '2' } }),
      makeNode({ name: 'hdd', labels: { disk: 'hdd', gpu: 'old', rack: '1' } }),
      makeNode({ name: 'none', labels: { disk: 'none', rack: 'x' } }),
    ]);
    expect(decide(cache, makePod({ spec })).node?.name).toBe(expected);
    expect(messageOf(cache, makePod({ spec: { nodeSelector: { disk: 'tape' } } }))).toBe(
      "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector.",
    );
  });

  it('honours preference weights and avoids PreferNoSchedule taints', () => {
    const cache = cacheOf([
      makeNode({ name: 'a', labels: { zone: 'a' } }),
      makeNode({ name: 'b', labels: { zone: 'b' } }),
      makeNode({ name: 'c', taints: [{ key: 'busy', effect: 'PreferNoSchedule' }] }),
    ]);
    const preference = (zone: string, weight: number) => ({
      weight,
      preference: { matchExpressions: [{ key: 'zone', operator: 'In' as const, values: [zone] }] },
    });
    const spec = {
      affinity: {
        nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [preference('a', 10), preference('b', 90)] },
      },
    };
    expect(decide(cache, makePod({ spec })).node?.name).toBe('b');
    for (let seed = 0; seed < 20; seed++)
      expect(decide(cache, makePod({}), seededRandom(seed)).node?.name).not.toBe('c');
  });

  it('matches tolerations against taints', () => {
    const taint = { key: 'gpu', value: 'yes', effect: 'NoSchedule' as const };
    const cache = cacheOf([makeNode({ name: 'gpu', taints: [taint] })]);
    const tolerations = (t: object) => ({ tolerations: [t] });
    expect(decide(cache, makePod({ spec: tolerations({ key: 'gpu', value: 'yes' }) })).node?.name).toBe('gpu');
    expect(decide(cache, makePod({ spec: tolerations({ key: 'gpu', operator: 'Exists' }) })).node?.name).toBe('gpu');
    expect(decide(cache, makePod({ spec: tolerations({ operator: 'Exists' }) })).node?.name).toBe('gpu');
    expect(decide(cache, makePod({ spec: tolerations({ key: 'gpu', value: 'no' }) })).node).toBeUndefined();
    expect(
      decide(cache, makePod({ spec: tolerations({ key: 'gpu', operator: 'Exists', effect: 'NoExecute' }) })).node,
    ).toBeUndefined();
  });

  it('does not schedule two pods with the same host port on one node', () => {
    const cache = cacheOf(
      [makeNode({ name: 'a' }), makeNode({ name: 'b' })],
      [makePod({ hostPort: 80, nodeName: 'a' })],
    );
    expect(decide(cache, makePod({ hostPort: 80 })).node?.name).toBe('b');
    cache.setPod(makePod({ hostPort: 80, nodeName: 'b' }));
    expect(messageOf(cache, makePod({ hostPort: 80 }))).toBe(
      "0/2 nodes are available: 2 node(s) didn't have free ports for the requested pod ports.",
    );
  });

  it('keeps a host port taken until both pods that were bound with it are gone', () => {
    const twins = [1, 2].map(() => makePod({ hostPort: 80, nodeName: 'a' }));
    const cache = cacheOf([makeNode({ name: 'a' })], twins);
    for (const twin of twins) {
      expect(messageOf(cache, makePod({ hostPort: 80 }))).toContain("didn't have free ports");
      cache.removePod(twin);
    }
    expect(messageOf(cache, makePod({ hostPort: 80 }))).toBe('scheduled on a');
  });

  it('counts init containers, sidecars and overhead at their peak', () => {
    const cache = cacheOf([makeNode({ name: 'a', cpu: '1' })]);
    const container = (name: string, cpu: string, more: object = {}) => ({
      name,
      image: 'i',
      resources: { requests: { cpu } },
      ...more,
    });
    const spec = (init: string, sidecar: string, main: string) => ({
      initContainers: [container('s', sidecar, { restartPolicy: 'Always' }), container('i', init)],
      containers: [container('c', main)],
    });
    expect(podInfo(makePod({ spec: spec('500m', '100m', '300m') })).requests.milliCpu).toBe(600);
    expect(podInfo(makePod({ spec: spec('100m', '100m', '300m') })).requests.milliCpu).toBe(400);
    expect(
      podInfo(makePod({ spec: { ...spec('100m', '100m', '300m'), overhead: { cpu: '50m' } } })).requests.milliCpu,
    ).toBe(450);
    expect(decide(cache, makePod({ spec: spec('901m', '100m', '1m') })).node).toBeUndefined();
  });

  it('evaluates only the nodes that a pod names, as DaemonSet pods do', () => {
    const cache = cacheOf([makeNode({ name: 'a', cpu: '1' }), makeNode({ name: 'b' }), makeNode({ name: 'c' })]);
    const on = (...names: string[]) => required({ key: 'metadata.name', operator: 'In', values: names }, 'matchFields');
    expect(decide(cache, makePod({ spec: on('b') })).node?.name).toBe('b');
    expect(messageOf(cache, makePod({ cpu: '2', spec: on('a', 'gone') }))).toBe(
      "0/3 nodes are available: 1 Insufficient cpu, 2 node(s) didn't satisfy plugin(s) [NodeAffinity].",
    );
  });

  it('tries nodes with the extended resource first, and all nodes to explain a failure', () => {
    const gpu = (name: string, count: string) => {
      const node = makeNode({ name });
      return { ...node, status: { ...node.status, allocatable: { ...node.status.allocatable, 'a.com/gpu': count } } };
    };
    const cache = cacheOf([makeNode({ name: 'none' }), gpu('zero', '0'), gpu('one', '1'), gpu('four', '4')]);
    const wanting = (count: string) => {
      const resources = { requests: { 'a.com/gpu': count } };
      return makePod({ spec: { containers: [{ name: 'c', image: 'i', resources }] } });
    };
    expect(decide(cache, wanting('2')).node?.name).toBe('four');
    expect(messageOf(cache, wanting('5'))).toBe('0/4 nodes are available: 4 Insufficient a.com/gpu.');
    cache.setNode(gpu('none', '8'));
    cache.removeNode('four');
    expect(decide(cache, wanting('5')).node?.name).toBe('none');
  });

  it('stops at enough feasible nodes, and rotates the start index', () => {
    expect([50, 100, 1000, 5000, 10_000].map((nodes) => numFeasibleNodesToFind(nodes))).toEqual([
      50, 100, 420, 500, 500,
    ]);
    const cache = cacheOf(Array.from({ length: 1000 }, (_, i) => makeNode({ name: `n${i}` })));
    expect([50, 1000, 5000].map((nodes) => numFeasibleNodesToFind(nodes, 70))).toEqual([50, 700, 3500]);
    const rotation = { next: 0 };
    const pod = podInfo(makePod({}));
    atOnce(schedulePod(profile, pod, cache.nodes, rotation, seededRandom(1)));
    expect(rotation.next).toBe(420);
    for (let i = 0; i < 2; i++) atOnce(schedulePod(profile, pod, cache.nodes, rotation, seededRandom(1)));
    expect(rotation.next).toBe(260);
    // A DaemonSet pod does not reset the start index.
    const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', operator: 'In' as const, values: ['n7'] }] }];
    const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };
    atOnce(schedulePod(profile, podInfo(makePod({ spec: { affinity } })), cache.nodes, rotation, seededRandom(1)));
    expect(rotation.next).toBe(261);
  });

  it('keeps cache totals correct for any order of events', () => {
    const random = seededRandom(7);
    const cache = cacheOf([makeNode({ name: 'a', cpu: '64' })]);
    const known = new Map<string, Pod>();
    for (let i = 0; i < 2000; i++) {
      const pod = [...known.values()][Math.floor(random() * known.size)];
      const roll = random();
      if (roll < 0.5 || !pod) {
        const added = makePod({ cpu: `${Math.ceil(random() * 500)}m`, nodeName: 'a' });
        known.set(added.metadata.uid, added);
        if (random() < 0.5) cache.assume(podInfo(added), 'a');
        cache.setPod(added);
      } else if (roll < 0.7) cache.setPod(pod);
      else {
        known.delete(pod.metadata.uid);
        cache.removePod(pod);
        cache.removePod(pod);
      }
    }
    const sum = [...known.values()].reduce((n, pod) => n + podInfo(pod).requests.milliCpu, 0);
    expect(cache.node('a')?.requested.milliCpu).toBe(sum);
    expect(cache.node('a')?.pods.size).toBe(known.size);
  });
});

function required(
  expression: { key: string; operator: 'In' | 'NotIn' | 'Exists' | 'Gt'; values?: string[] },
  about: 'matchExpressions' | 'matchFields' = 'matchExpressions',
) {
  return {
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [{ [about]: [expression] }] },
      },
    },
  };
}
