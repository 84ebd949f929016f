import { pods, resourcequotas } from '../../../src/kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../../src/kube/api/helpers/pod-status.ts';
import { isKind } from '../../../src/kube/api/machinery/object-ref.ts';
import { priorityclasses } from '../../../src/kube/api/scheduling/v1.gen.ts';
import { isLive, merge, NAMESPACE, podTemplate, type StartFeature, type StepGenerator, step } from '../feature.ts';
import { applyWeb, deleteSomePod } from './rollouts.ts';

/** The quota in the end state. It is raised, not deleted, so that its usage can be checked. */
const AMPLE = '100';

/** A quota on pods, and bursts of pods that compete for it and, with preemption, for the nodes. */
export const quotas: StartFeature = async (cluster, choices) => {
  const { client, state, world } = cluster;
  const hard = choices.int(3, 8);
  await client.resource(priorityclasses).create('', { metadata: { name: 'high' }, value: 10 });
  await client
    .resource(resourcequotas)
    .create(NAMESPACE, { metadata: { name: 'quota' }, spec: { hard: { pods: String(hard) } } });
  await world.time.sleep(100);
  const quota = () => state.get(resourcequotas, NAMESPACE, 'quota');
  cluster.observers.push({
    onWrite({ before, after }) {
      if (before || !isKind(after, pods) || after.metadata.namespace !== NAMESPACE) return;
      if (quota()?.spec.hard?.pods !== String(hard)) return;
      const count = state.list(pods, NAMESPACE).filter((pod) => isLive(pod) && !isPodTerminal(pod)).length;
      if (count > hard) world.fail('quotas hold', `${after.metadata.name} is pod ${count} under a quota of ${hard}`);
    },
  });
  const burst: StepGenerator = (random) => {
    const [count, priorityClassName] = [random.int(1, 4), random.pick(['', 'high'])];
    const pod = { metadata: { generateName: 'burst-' }, spec: podTemplate('burst', 'v1', { priorityClassName }).spec };
    return step(`create ${count} pods at once${priorityClassName && ', with high priority'}`, () =>
      Promise.all(Array.from({ length: count }, () => client.resource(pods).create(NAMESPACE, pod))),
    );
  };
  return {
    first: [burst],
    actions: [burst, burst, applyWeb(cluster), deleteSomePod(cluster)],
    resources: ['pods', 'resourcequotas'],
    async finish() {
      if (quota()?.spec.hard?.pods === String(hard))
        await merge(client, resourcequotas, NAMESPACE, 'quota', { spec: { hard: { pods: AMPLE } } });
    },
    *pending() {
      const status = quota()?.status;
      const count = state.list(pods, NAMESPACE).filter((pod) => !isPodTerminal(pod)).length;
      if (status && (status.hard?.pods !== AMPLE || status.used?.pods !== String(count)))
        yield `the quota reports ${status.used?.pods} of ${status.hard?.pods} pods as used, and there are ${count}`;
    },
  };
};
