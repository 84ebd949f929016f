import { labelSelector } from '../../../kube/api/machinery/labels.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Cause, Config, QueueConfig } from '../admission/types.ts';
import { HOLD_AFTER_ANNOTATION } from '../api/names.ts';
import type { ClusterQueue } from '../api/resources.ts';
import { unusableCheck } from './admission-checks.ts';
import { cohortNode, queueNode } from './node-config.ts';
import { ordersByUsage, usageOrderOf } from './past-usage.ts';
import { type Setup, settingsOf } from './setup.ts';

const DEFAULT_HOLD_AFTER_SECONDS = 300;

export function configOf(setup: Setup): Config {
  return {
    nodeLabels: new Map(
      setup.resourceflavors.list().map(({ metadata, spec }) => [metadata.name, spec?.nodeLabels ?? {}]),
    ),
    cohorts: setup.cohorts.list().map(cohortNode),
    queues: setup.clusterqueues.list().map((queue) => queueConfig(queue, setup)),
  };
}

function queueConfig(queue: ClusterQueue, setup: Setup): QueueConfig {
  const { metadata, spec = {} } = queue;
  const holdAfter = Number(metadata.annotations?.[HOLD_AFTER_ANNOTATION] ?? DEFAULT_HOLD_AFTER_SECONDS);
  return {
    ...queueNode(queue),
    groups: (spec.resourceGroups ?? []).map((group) => ({
      resources: group.coveredResources,
      flavors: group.flavors.map(({ name }) => name),
    })),
    strict: spec.queueingStrategy === 'StrictFIFO',
    preemption: spec.preemption ?? {},
    flavorPolicy: spec.flavorFungibility ?? {},
    holdAfterMs: Number.isNaN(holdAfter) ? Number.POSITIVE_INFINITY : holdAfter * 1000,
    usageOrder: ordersByUsage(queue)
      ? usageOrderOf(
          setup.localqueues.list().filter((local) => local.spec.clusterQueue === metadata.name),
          settingsOf(setup),
        )
      : undefined,
    inactive: whyInactive(queue, setup) ?? unusableCheck(queue, setup),
  };
}

function whyInactive({ spec = {} }: ClusterQueue, setup: Setup): Cause | undefined {
  const { stopPolicy = 'None', resourceGroups = [] } = spec;
  if (stopPolicy !== 'None') return { reason: 'Stopped', message: `its stopPolicy is ${stopPolicy}` };
  for (const { name } of resourceGroups.flatMap(({ flavors }) => flavors)) {
    const flavor = setup.resourceflavors.get('', name);
    if (!flavor) return { reason: 'FlavorNotFound', message: `ResourceFlavor ${name} does not exist` };
    const topology = flavor.spec?.topologyName;
    if (topology && !setup.topologies.get('', topology))
      return { reason: 'TopologyNotFound', message: `Topology ${topology} of ResourceFlavor ${name} does not exist` };
  }
  try {
    labelSelector(spec.namespaceSelector);
  } catch (error) {
    return { reason: 'InvalidNamespaceSelector', message: `its namespaceSelector is invalid: ${messageOf(error)}` };
  }
  return undefined;
}
