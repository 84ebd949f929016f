import { expect, it } from 'vitest';
import { caseCount, testSeeds } from '../../../../test/support/seed.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { labelSet } from '../../../kube/api/machinery/labels.ts';
import { atOnce } from '../../../lib/async/steps.ts';
import { seededRandom } from '../../../lib/seeded-random.ts';
import { Cache } from '../cache/cache.ts';
import { makeNode, makePod, nodeProfile } from '../fixtures.testing.ts';
import type { AnyPlugin } from '../framework/types.ts';
import { CycleState } from '../model/cycle-state.ts';
import { podInfo } from '../model/pod-info.ts';
import { interPodAffinity } from '../plugins/inter-pod-affinity.ts';
import { podTopologySpread } from '../plugins/pod-topology-spread.ts';
import { RandomCluster } from '../random-cluster.testing.ts';
import { Rankings } from './rankings.ts';
import { type CompiledProfile, compileProfile, schedulePod, scoreNodes, scorersFor } from './schedule-pod.ts';

const profile = compileProfile(nodeProfile());

/** The nodes with the best total score, computed without a ranking. */
function bestOf(cache: Cache, pod: Pod, profile: CompiledProfile) {
  const info = podInfo(pod);
  const state = new CycleState();
  const skipped = new Set(profile.preFilter.filter((p) => p.preFilter(state, info, cache.nodes) === 'Skip'));
  const filters = profile.filter.filter((p) => ![...skipped].some(({ name }) => name === p.name));
  const feasible = cache.nodes.filter((node) => filters.every((p) => !p.filter(state, info, node)));
  const totals = scoreNodes(scorersFor(profile, state, info, feasible), state, info, feasible);
  const best = Math.max(...totals);
  return new Set(feasible.filter((_, i) => totals[i] === best).map(({ name }) => name));
}

it.each(testSeeds(caseCount(12, 60)))('matches scoring every node on random clusters (seed %i)', (seed) => {
  const random = seededRandom(seed);
  const upTo = (n: number) => Math.floor(random() * n);
  const cache = new Cache();
  const newNode = (i: number) =>
    makeNode({
      name: `n${i}`,
      cpu: `${1 + upTo(4)}`,
      memory: `${1 + upTo(4)}Gi`,
      pods: `${3 + upTo(10)}`,
      labels: { zone: `z${upTo(3)}` },
      taints: random() < 0.2 ? [{ key: 'k', effect: random() < 0.5 ? 'NoSchedule' : 'PreferNoSchedule' }] : undefined,
    });
  for (let i = 0; i < 12; i++) cache.setNode(newNode(i));
  const preferred = {
    weight: 10,
    preference: { matchExpressions: [{ key: 'zone', operator: 'In' as const, values: ['z1'] }] },
  };
  const specs = [
    {},
    { nodeSelector: { zone: 'z1' } },
    { tolerations: [{ key: 'k', operator: 'Exists' as const }] },
    { affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [preferred] } } },
  ];
  const rankings = new Rankings(profile, cache);
  const placed: Pod[] = [];
  for (let i = 0; i < 150; i++) {
    const roll = random();
    if (roll < 0.1) cache.setNode(newNode(upTo(14)));
    else if (roll < 0.13) cache.removeNode(`n${upTo(14)}`);
    else if (roll < 0.25 && placed.length > 0) {
      const [gone] = placed.splice(upTo(placed.length), 1);
      if (gone) cache.removePod(gone);
    } else {
      const kind = upTo(specs.length);
      const pod = makePod({ cpu: `${100 * (1 + kind)}m`, memory: '100Mi', spec: specs[kind] });
      const expected = bestOf(cache, pod, profile);
      const chosen = rankings.best(podInfo(pod), random);
      expect(chosen === undefined).toBe(expected.size === 0);
      expect(atOnce(schedulePod(profile, podInfo(pod), cache.nodes, { next: 0 }, random)).node === undefined).toBe(
        !chosen,
      );
      if (!chosen) continue;
      expect(expected).toContain(chosen.name);
      cache.assume(podInfo(pod), chosen.name);
      placed.push(pod);
    }
  }
});

it.each(testSeeds(caseCount(15, 50)))('matches scoring every node with inter-pod constraints (seed %i)', (seed) => {
  let [quick, all] = [0, 0];
  for (let i = 0; i < 5; i++) {
    const cluster = new RandomCluster(1000 * seed + i);
    const { cache, random } = cluster;
    const selectors = {
      of: ({ metadata: { labels } }: Pod) => (labels?.app === 'web' ? labelSet(labels) : undefined),
    };
    const handle = { counts: cache.counts, selectors };
    const profile = compileProfile(nodeProfile(podTopologySpread(handle), interPodAffinity(handle)));
    const rankings = new Rankings(profile, cache);
    const templates = Array.from({ length: 4 }, () => cluster.newPod());
    for (let step = 0; step < 40; step++) {
      const template = cluster.one(templates);
      const pod = { ...template, metadata: { ...template.metadata, uid: `${step}` } };
      const expected = bestOf(cache, pod, profile);
      const chosen = rankings.best(podInfo(pod), random);
      if (expected.size > 0) all++;
      if (chosen) {
        quick++;
        expect(expected).toContain(chosen.name);
        cluster.place(pod, chosen.name);
      }
      if (random() < 0.3) cluster.step();
    }
  }
  // The rest fall back to `schedulePod`.
  expect(quick / all).toBeGreaterThan(0.5);
});

/** Nodes a, b, c and d in separate racks, and pods with rack anti-affinity. */
function racks() {
  const cache = new Cache();
  const { counts } = cache;
  const setNode = (name: string, rack: string) => cache.setNode(makeNode({ name, labels: { rack } }));
  for (const name of ['a', 'b', 'c', 'd']) setNode(name, name);
  const rankings = new Rankings(compileProfile(nodeProfile(interPodAffinity({ counts }))), cache);
  const term = { labelSelector: { matchLabels: { app: 'web' } }, topologyKey: 'rack' };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  const pod = () => podInfo(makePod({ labels: { app: 'web' }, spec: { affinity } }));
  return { cache, setNode, rankings, pod };
}

it('avoids a node nominated for a pod with anti-affinity', () => {
  const { cache, rankings, pod } = racks();
  cache.assume(pod(), 'd');
  expect(['a', 'b', 'c']).toContain(rankings.best(pod(), Math.random)?.name);
  cache.nominate(pod(), 'a');
  for (const random of [0, 0.3, 0.6, 0.9]) expect(['b', 'c']).toContain(rankings.best(pod(), () => random)?.name);
});

it('a nomination of the pod that built a ranking blocks other pods with the same signature', () => {
  const cache = new Cache();
  cache.setNode(makeNode({ name: 'n', cpu: '4' }));
  const rankings = new Rankings(profile, cache);
  const pod = () => podInfo(makePod({ cpu: '3' }));
  const first = pod();
  expect(rankings.best(first, Math.random)?.name).toBe('n');
  cache.nominate(first, 'n');
  expect(rankings.best(pod(), Math.random)).toBeUndefined();
});

it('notices when two nodes merge into one topology domain', () => {
  const { cache, setNode, rankings, pod } = racks();
  cache.assume(pod(), 'd');
  expect(['a', 'b', 'c']).toContain(rankings.best(pod(), Math.random)?.name);
  setNode('b', 'a');
  expect(['a', 'b', 'c']).toContain(rankings.best(pod(), Math.random)?.name);
  cache.assume(pod(), 'a');
  for (const random of [0, 0.4, 0.9]) expect(rankings.best(pod(), () => random)?.name).toBe('c');
});

it('ranks a pod only if all plugins that are not perNode return Skip', () => {
  const cache = new Cache();
  cache.setNode(makeNode({ name: 'n' }));
  const picky: AnyPlugin = {
    name: 'Picky',
    preFilter: (_state, { claims }) => (claims.length === 0 ? 'Skip' : undefined),
    filter: () => undefined,
  };
  const rankings = new Rankings(compileProfile(nodeProfile(picky)), cache);
  const volumes = [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }];
  const best = (pod: Pod) => rankings.best(podInfo(pod), Math.random)?.name;
  expect(best(makePod({}))).toBe('n');
  expect(best(makePod({ spec: { volumes } }))).toBeUndefined();
  expect(best(makePod({}))).toBe('n');
});
