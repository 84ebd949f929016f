import { describe, expect, it } from 'vitest';
import { caseCount, testSeeds } from '../../../../test/support/seed.ts';
import { ReferenceAffinity } from '../differential/reference-affinity.testing.ts';
import { RandomCluster } from '../random-cluster.testing.ts';
import { interPodAffinity } from './inter-pod-affinity.ts';

describe('InterPodAffinity against the reference implementation', () => {
  it.each(testSeeds(caseCount(12, 50)))('gives the same results on random clusters (seed %i)', (seed) => {
    for (let i = 0; i < 20; i++) {
      const cluster = new RandomCluster(1000 * seed + i);
      const hardPodAffinityWeight = cluster.one([0, 1, 1, 50]);
      const ignorePreferredTermsOfExistingPods = cluster.random() < 0.2;
      const args = { hardPodAffinityWeight, ignorePreferredTermsOfExistingPods };
      const plugin = interPodAffinity(cluster.cache, args);
      const rules = new ReferenceAffinity(cluster, hardPodAffinityWeight, ignorePreferredTermsOfExistingPods);
      for (let step = 0; step < 10; step++) {
        const pod = cluster.newPod();
        expect(cluster.evaluate(plugin, pod)).toEqual(rules.evaluate(pod));
        cluster.step();
      }
    }
  });
});

it('many preferred terms score as their sum', () => {
  for (const seed of testSeeds(25)) {
    const cluster = new RandomCluster(seed);
    const plugin = interPodAffinity(cluster.cache, {
      hardPodAffinityWeight: 1,
      ignorePreferredTermsOfExistingPods: false,
    });
    const terms = Array.from({ length: 60 }, () => cluster.newPod().spec.affinity?.podAntiAffinity).flatMap(
      (one) => one?.preferredDuringSchedulingIgnoredDuringExecution ?? [],
    );
    const many = [...terms, ...terms, ...terms].slice(0, 64);
    const pod = cluster.newPod();
    const affinity = { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: many } };
    const large = { ...pod, spec: { ...pod.spec, affinity } };
    expect(cluster.evaluate(plugin, large)).toEqual(new ReferenceAffinity(cluster, 1, false).evaluate(large));
  }
});
