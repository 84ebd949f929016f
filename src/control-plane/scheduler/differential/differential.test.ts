import { expect, test } from 'vitest';
import { caseCount, testSeed } from '../../../../test/support/seed.ts';
import type { Node, Pod } from '../../../kube/api/core/v1.gen.ts';
import { labelSet } from '../../../kube/api/machinery/labels.ts';
import { atOnce } from '../../../lib/async/steps.ts';
import { explainPlacement } from '../explain.ts';
import { nodeProfile } from '../fixtures.testing.ts';
import { podInfo } from '../model/pod-info.ts';
import { balancedAllocation } from '../plugins/balanced-allocation.ts';
import { imageLocality } from '../plugins/image-locality.ts';
import { interPodAffinity } from '../plugins/inter-pod-affinity.ts';
import { nodeAffinity } from '../plugins/node-affinity.ts';
import { nodeDeclaredFeatures } from '../plugins/node-declared-features.ts';
import { nodeResourcesFit } from '../plugins/node-resources-fit.ts';
import { podTopologySpread } from '../plugins/pod-topology-spread.ts';
import { RandomCluster } from '../random-cluster.testing.ts';
import { Rankings } from '../runtime/rankings.ts';
import { compileProfile, schedulePod } from '../runtime/schedule-pod.ts';
import { GPU, randomDetails, randomNodeAffinity, randomStrategy } from './random-details.testing.ts';
import { ReferenceAffinity } from './reference-affinity.testing.ts';
import * as plain from './reference-node-rules.testing.ts';
import { ReferenceSpread } from './reference-spread.testing.ts';

const CLUSTERS = caseCount(450, 2100);
const STEPS = 4;

/** The result for one node: the sorted plugins that reject it, or else each plugin's nonzero weighted score. */
type Judgement = readonly string[] | Readonly<Record<string, number>>;

const randomArgs = (c: RandomCluster) => ({
  addedAffinity: c.maybe(0.15, () => randomNodeAffinity(c)),
  scoringStrategy: randomStrategy(c),
  resources: ['cpu', 'memory', ...(c.maybe(0.3, () => [GPU, 'ephemeral-storage']) ?? [])],
});
type Args = ReturnType<typeof randomArgs>;

const selectors = { of: ({ metadata: { labels } }: Pod) => (labels?.app === 'web' ? labelSet(labels) : undefined) };
const withoutZeros = (scores: Readonly<Record<string, number>>) =>
  Object.fromEntries(Object.entries(scores).filter(([, score]) => score !== 0));

function byThePlainRules(cluster: RandomCluster, args: Args, pod: Pod): Record<string, Judgement> {
  const nodes = [...cluster.nodes.values()];
  const on = ({ metadata }: Node) => [...cluster.pods.values()].filter(({ spec }) => spec.nodeName === metadata.name);
  const between = [new ReferenceAffinity(cluster, 1, false), new ReferenceSpread(cluster, undefined, selectors.of)];
  const [affinity, spread] = between.map((rules) => rules.evaluate(pod));
  const refusers = (node: Node) =>
    Object.entries({
      InterPodAffinity: typeof affinity?.get(node.metadata.name) === 'number',
      NodeAffinity: plain.isSelected(pod, node, args.addedAffinity),
      NodeDeclaredFeatures: plain.hasFeatures(pod, node),
      NodePorts: plain.hasPorts(pod, on(node)),
      NodeResourcesFit: plain.fits(pod, node, on(node)),
      NodeUnschedulable:
        !node.spec.unschedulable ||
        plain.tolerates(pod, { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }),
      PodTopologySpread: typeof spread?.get(node.metadata.name) === 'number',
      TaintToleration: plain.untolerated(pod, node, 'hard') === 0,
    }).flatMap(([plugin, passes]) => (passes ? [] : plugin));
  const feasible = nodes.filter((node) => refusers(node).length === 0);
  const [nearness, evenness] = between.map((rules) => rules.evaluate(pod, feasible));
  const percent = (node: Node, of: (one: Node) => number) =>
    Math.floor((100 * of(node)) / Math.max(1, ...feasible.map(of)));
  const scores = (node: Node) =>
    withoutZeros({
      TaintToleration: 3 * (100 - percent(node, (one) => plain.untolerated(pod, one, 'soft'))),
      NodeAffinity: 2 * percent(node, (one) => plain.preference(pod, one, args.addedAffinity)),
      InterPodAffinity: 2 * Number(nearness?.get(node.metadata.name)),
      PodTopologySpread: 2 * Number(evenness?.get(node.metadata.name)),
      NodeResourcesFit: plain.fitScore(pod, node, on(node), args.scoringStrategy),
      NodeResourcesBalancedAllocation: plain.balanceScore(pod, node, on(node), args.resources),
      ImageLocality: plain.imageScore(pod, node, nodes),
    });
  return Object.fromEntries(
    nodes.map((node) => [node.metadata.name, feasible.includes(node) ? scores(node) : refusers(node)]),
  );
}

/** Compares the scheduler with the reference while the cluster changes. Returns all per-node results. */
function compare(seed: number): Judgement[] {
  const cluster = new RandomCluster(seed, randomDetails);
  const { cache, random } = cluster;
  const args = randomArgs(cluster);
  const profile = compileProfile(
    nodeProfile(
      nodeAffinity(args),
      nodeResourcesFit({ ...args, ignoredResources: [], ignoredResourceGroups: [] }),
      balancedAllocation(args),
      podTopologySpread({ counts: cache.counts, selectors }),
      interPodAffinity(cache),
      imageLocality({ cache, minor: 36 }),
      nodeDeclaredFeatures,
    ),
  );
  const rankings = new Rankings(profile, cache);
  const all: Judgement[] = [];
  let pod = cluster.newPod();
  for (let step = 0; step < STEPS; step++) {
    const where = `seed ${seed}, step ${step}`;
    const info = podInfo(pod);
    const verdicts = explainPlacement(profile, info, cache.nodes);
    const results = verdicts.map((verdict) => [
      verdict.node,
      'refusals' in verdict
        ? verdict.refusals.map(({ plugin }) => plugin).sort()
        : // TaintToleration skips where it would give all nodes its full score.
          withoutZeros({
            TaintToleration: 300,
            ...Object.fromEntries(verdict.scores.map(({ plugin, score }) => [plugin, score])),
          }),
    ]);
    const expected = byThePlainRules(cluster, args, pod);
    expect(Object.fromEntries(results), where).toEqual(expected);
    all.push(...Object.values(expected));

    const scored = verdicts.filter((verdict) => 'total' in verdict);
    const best = scored.filter(({ total }) => total === scored[0]?.total).map(({ node }) => node);
    const chosen = atOnce(schedulePod(profile, info, cache.nodes, { next: 0 }, random, undefined, cache)).node;
    for (const node of [chosen, rankings.best(info, random) ?? chosen])
      expect(best.length > 0 ? best : [undefined], where).toContain(node?.name);
    cluster.step();
    // Reusing the previous pod tests incremental updates of a cached ranking.
    if (random() < 0.5) pod = cluster.newPod();
  }
  return all;
}

test('feasible nodes, per-plugin scores and the chosen node match the reference implementation', () => {
  const judgements = Array.from({ length: CLUSTERS }, (_, i) => compare(testSeed(0) + i)).flat();
  // The random clusters must exercise all eight filters and seven scorers.
  const opinions = judgements.flatMap((one) =>
    Array.isArray(one) ? one.map((plugin) => `${plugin} refuses`) : Object.keys(one),
  );
  const often = [...Map.groupBy(opinions, String).values()].filter(({ length }) => length > 100);
  expect(often).toHaveLength(15);
});
