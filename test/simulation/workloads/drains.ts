import { nodes, type Pod, pods } from '../../../src/kube/api/core/v1.gen.ts';
import { isPodReady } from '../../../src/kube/api/helpers/pod-status.ts';
import { isKind } from '../../../src/kube/api/machinery/object-ref.ts';
import type { KubeObject } from '../../../src/kube/api/machinery/resource.ts';
import { poddisruptionbudgets } from '../../../src/kube/api/policy/v1.gen.ts';
import { isLive, merge, NAMESPACE, type StartFeature, type StepGenerator, step } from '../feature.ts';
import { applyWeb } from './rollouts.ts';

/** A budget is computed from a cache, so it may still count a pod that failed or was deleted this recently. */
const UNNOTICED_MS = 120_000;

const isHealthy = (pod: KubeObject | undefined): pod is Pod =>
  isKind(pod, pods) && pod.metadata.labels?.app === 'web' && isLive(pod) && isPodReady(pod);

export const drains: StartFeature = async (cluster, choices) => {
  const { client, state, world } = cluster;
  const minAvailable = choices.int(1, 2);
  const spec = { minAvailable, selector: { matchLabels: { app: 'web' } } };
  await client.resource(poddisruptionbudgets).create(NAMESPACE, { metadata: { name: 'web' }, spec });
  const failedAt = new Map<string, number>();
  cluster.observers.push({
    onWrite({ before, after, actor }) {
      if (!isHealthy(before) || isHealthy(after)) return;
      if (actor !== 'drain') return void failedAt.set(before.metadata.uid, world.time.now());
      if (!state.get(poddisruptionbudgets, NAMESPACE, 'web')) return;
      const unnoticed = [...failedAt].filter(
        ([uid, at]) => at > world.time.now() - UNNOTICED_MS && !isHealthy(state.byUid(uid)),
      );
      const left = state.list(pods, NAMESPACE).filter(isHealthy).length + unnoticed.length;
      if (left < minAvailable)
        world.fail(
          'disruption budgets hold',
          `evicting ${before.metadata.name} leaves ${left} of ${minAvailable} pods`,
        );
    },
  });
  const cordon = (node: string, unschedulable: boolean) => merge(client, nodes, '', node, { spec: { unschedulable } });
  const evict = ({ metadata: { name } }: Pod) =>
    client.as('drain').resource(pods).createSubresource(NAMESPACE, name, 'eviction', {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name },
    });
  const drain: StepGenerator = (random) => {
    const node = random.pick(cluster.nodeNames);
    return step(`drain ${node}`, async () => {
      await cordon(node, true);
      for (const pauseMs of [20, 2000, 0]) {
        await Promise.allSettled(
          state
            .list(pods, NAMESPACE)
            .filter((pod) => pod.spec.nodeName === node)
            .map(evict),
        );
        await world.time.sleep(pauseMs);
      }
    });
  };
  const uncordon: StepGenerator = (random) => {
    const node = random.pick(cluster.nodeNames);
    return step(`uncordon ${node}`, () => cordon(node, false));
  };
  return {
    first: [applyWeb(cluster)],
    actions: [drain, drain, uncordon, applyWeb(cluster)],
    resources: ['pods', 'poddisruptionbudgets', 'nodes'],
    async finish() {
      for (const { metadata, spec } of state.list(nodes)) if (spec.unschedulable) await cordon(metadata.name, false);
    },
  };
};
