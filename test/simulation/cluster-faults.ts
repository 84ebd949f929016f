import type { SimulatedCluster } from '../../src/simulation/cluster.ts';
import {
  atWrite,
  clockStep,
  crash,
  flakyWrites,
  leaderChange,
  lostNode,
  partition,
  staleCache,
} from '../../src/simulation/faults.ts';
import type { WriteFate } from '../../src/simulation/process.ts';
import type { Random } from '../../src/simulation/random.ts';
import type { StepGenerator } from './feature.ts';

/** Faults for Skiff's own components, aimed at the resources that the seed's workload uses. */
export function clusterFaults(cluster: SimulatedCluster, resources: readonly string[]): StepGenerator[] {
  const { controllers, apiServer, kubelets } = cluster;
  const someClient = (random: Random) => (random.chance(0.85) ? random.pick(controllers) : kubelets);
  const someFate = (random: Random) => random.pick<WriteFate>(['crash', 'response lost', 'response lost', 'refused']);
  const stale: StepGenerator = (random) => {
    const resource = random.pick(resources);
    return staleCache(someClient(random), () => resource, random.pick([300, 5000, 30_000]), random.chance(0.3));
  };
  return [
    (random) => atWrite(someClient(random), 'crash', random.int(1, 12)),
    (random) => atWrite(someClient(random), someFate(random), random.int(1, 4), ` ${random.pick(resources)}`),
    (random) => atWrite(apiServer, someFate(random), random.int(1, 8)),
    (random) => flakyWrites(random.pick([someClient(random), apiServer]), random.pick([1000, 10_000]), random),
    stale,
    stale,
    (random) =>
      controllers.length > 1
        ? leaderChange(cluster, random.pick(['kube-controller-manager', 'kube-scheduler']))
        : random.pick([partition, crash])(someClient(random), random.pick([2000, 20_000])),
    (random) => lostNode(cluster, random.pick(cluster.nodeNames), random.pick([70_000, 400_000])),
    (random) => clockStep(random.pick([apiServer, kubelets]), random.pick([-120_000, -5000, 5000, 600_000]), 30_000),
  ];
}
