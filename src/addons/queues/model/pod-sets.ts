import type { NodeNeeds, PodSetRequest } from '../admission/types.ts';
import type { ClusterQueue, PodSet, ResourceFlavor, Workload } from '../api/resources.ts';
import { reclaimableIn } from '../api/workload-status.ts';
import { classProviding, withDevices } from './devices.ts';
import { flavorMismatch, requestsOf } from './requests.ts';
import { levelsOf, type Setup, settingsOf } from './setup.ts';
import { chargedAmounts } from './transformations.ts';

export const flavorsOf = (queue: ClusterQueue, setup: Setup): ResourceFlavor[] =>
  (queue.spec?.resourceGroups ?? [])
    .flatMap((group) => group.flavors)
    .flatMap(({ name }) => setup.resourceflavors.get('', name) ?? []);

function podRequests({ template: { spec } }: PodSet, namespace: string, setup: Setup) {
  const runtimeClass = setup.runtimeclasses.get('', spec.runtimeClassName ?? '');
  return requestsOf(spec, setup.limitranges.list(namespace), runtimeClass);
}

/** Throws if a pod template is invalid, or its devices cannot be counted. */
export function podSetsOf(workload: Workload, queue: ClusterQueue, setup: Setup): PodSetRequest[] {
  const { namespace = '' } = workload.metadata;
  const flavors = flavorsOf(queue, setup);
  const hasTopology = flavors.some(({ spec }) => spec?.topologyName);
  return workload.spec.podSets.map((podSet) => {
    const { name, minCount, template } = podSet;
    const count = Math.max(0, podSet.count - reclaimableIn(workload, name));
    const mismatches = flavors.flatMap((flavor) => {
      const why = flavorMismatch(template.spec, flavor) ?? topologyMismatch(podSet, flavor, queue, setup);
      return why ? [[flavor.metadata.name, why]] : [];
    });
    const perPod = withDevices(podRequests(podSet, namespace, setup), template.spec, count, namespace, setup);
    const amounts = chargedAmounts(perPod, count, settingsOf(setup));
    if (podSet.topologyRequest && count > 0 && !takesTopologyFlavor(Object.keys(amounts), queue, setup))
      throw new NoTopology(
        `pod set ${name} asks for a topology, but ClusterQueue ${queue.metadata.name} has no flavor with a topologyName for what it requests`,
      );
    return {
      name,
      count,
      amounts,
      excluded: Object.fromEntries(mismatches),
      ...(minCount !== undefined && { minCount }),
      ...(hasTopology && { needs: needsOf(podSet, namespace, setup) }),
    };
  });
}

export class NoTopology extends Error {}

const topologyGroups = (queue: ClusterQueue, setup: Setup) =>
  (queue.spec?.resourceGroups ?? []).filter(({ flavors }) => flavors.some(({ name }) => levelsOf(name, setup)));

const takesTopologyFlavor = (resources: readonly string[], queue: ClusterQueue, setup: Setup): boolean =>
  topologyGroups(queue, setup).some(({ coveredResources }) =>
    coveredResources.some((one) => one === 'pods' || resources.includes(one)),
  );

/** The flavors of other resource groups, such as licenses, need no topology. */
function topologyMismatch(
  { topologyRequest }: PodSet,
  { metadata }: ResourceFlavor,
  queue: ClusterQueue,
  setup: Setup,
) {
  if (!topologyRequest) return undefined;
  if (!topologyGroups(queue, setup).some(({ flavors }) => flavors.some(({ name }) => name === metadata.name)))
    return undefined;
  const levels = levelsOf(metadata.name, setup);
  const level = topologyRequest.required ?? topologyRequest.preferred;
  if (!levels) return 'has no topologyName';
  return level && !levels.includes(level) ? `has no topology level ${level}` : undefined;
}

export function needsOf(podSet: PodSet, namespace: string, setup: Setup): NodeNeeds {
  const { nodeSelector, affinity, tolerations } = podSet.template.spec;
  // Nodes do not advertise what a DeviceClass provides.
  const requests = Object.entries(podRequests(podSet, namespace, setup)).filter(
    ([name]) => !classProviding(name, setup),
  );
  return {
    requests: Object.fromEntries(requests),
    constraints: { nodeSelector, affinity: { nodeAffinity: affinity?.nodeAffinity }, tolerations },
    required: podSet.topologyRequest?.required,
    preferred: podSet.topologyRequest?.preferred,
  };
}

/** The flavors before those of an admitted workload that its queue would move it to, the best first. */
export function betterFlavorsOf(workload: Workload, queue: ClusterQueue, setup: Setup): string[] {
  const migration = queue.spec?.concurrentAdmissionPolicy?.migration;
  const assignments = workload.status?.admission?.podSetAssignments ?? [];
  if (!migration || workload.spec.podSets.some(({ topologyRequest }) => topologyRequest)) return [];
  const flavors = flavorsOf(queue, setup);
  const indexOf = (name: string | undefined) => flavors.findIndex(({ metadata }) => metadata.name === name);
  const own = Math.min(...assignments.flatMap((one) => Object.values(one.flavors ?? {}).map(indexOf)));
  const last = migration.constraints?.lastAcceptableFlavorName;
  return flavors
    .slice(0, Math.max(0, last === undefined ? own : Math.min(own, indexOf(last) + 1)))
    .filter((flavor) => !flavor.spec?.topologyName)
    .filter((flavor) => workload.spec.podSets.every(({ template }) => !flavorMismatch(template.spec, flavor)))
    .map(({ metadata }) => metadata.name);
}
