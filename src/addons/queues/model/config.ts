import { labelSelector } from '../../../api/machinery/labels.ts';
import { messageOf } from '../../../utils/errors/message-of.ts';
import type { Cause, Config, QueueConfig } from '../admission/types.ts';
import { HOLD_AFTER_ANNOTATION } from '../api/names.ts';
import type { ClusterQueue, Cohort, ResourceFlavor } from '../api/resources.ts';
import { cohortNode, queueNode } from './node-config.ts';

const DEFAULT_HOLD_AFTER_SECONDS = 300;

export function configOf(
  queues: readonly ClusterQueue[],
  cohorts: readonly Cohort[],
  flavors: readonly ResourceFlavor[],
): Config {
  const nodeLabels = new Map(flavors.map(({ metadata, spec }) => [metadata.name, spec?.nodeLabels ?? {}]));
  return {
    nodeLabels,
    cohorts: cohorts.map(cohortNode),
    queues: queues.map((queue) => queueConfig(queue, nodeLabels)),
  };
}

function queueConfig(queue: ClusterQueue, flavors: Config['nodeLabels']): QueueConfig {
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
    inactive: whyInactive(queue, flavors),
  };
}

function whyInactive({ spec = {} }: ClusterQueue, known: Config['nodeLabels']): Cause | undefined {
  const { stopPolicy = 'None', resourceGroups = [] } = spec;
  if (stopPolicy !== 'None') return { reason: 'Stopped', message: `its stopPolicy is ${stopPolicy}` };
  const missing = resourceGroups.flatMap(({ flavors }) => flavors).find(({ name }) => !known.has(name));
  if (missing) return { reason: 'FlavorNotFound', message: `ResourceFlavor ${missing.name} does not exist` };
  try {
    labelSelector(spec.namespaceSelector);
  } catch (error) {
    return { reason: 'InvalidNamespaceSelector', message: `its namespaceSelector is invalid: ${messageOf(error)}` };
  }
  return undefined;
}
