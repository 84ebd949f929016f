import type { LimitRange, Namespace } from '../../../api/core/v1.gen.ts';
import { labelSelector } from '../../../api/machinery/labels.ts';
import type { KubeObject } from '../../../api/machinery/resource.ts';
import type { RuntimeClass } from '../../../api/node/v1.gen.ts';
import { keyOf, type Lister } from '../../../client/store.ts';
import { timeToMs } from '../../../schema/scalars/time.ts';
import { messageOf } from '../../../utils/errors/message-of.ts';
import type { Assignment, Cause, Entry, PodSetRequest, Usage } from '../admission/types.ts';
import { QUEUED_AT_ANNOTATION } from '../api/names.ts';
import type { Admission, ClusterQueue, Cohort, LocalQueue, ResourceFlavor, Workload } from '../api/resources.ts';
import { activeAdmission, conditionOf, isFinished, isStopping, reclaimableIn } from '../api/workload-status.ts';
import { amountOf, formatAmount } from './amounts.ts';
import { flavorMismatch, requestsOf } from './requests.ts';

type Objects<T extends KubeObject> = Pick<Lister<T>, 'get' | 'list'>;

/** Everything besides Workloads that admission depends on. */
export interface Setup {
  readonly resourceflavors: Objects<ResourceFlavor>;
  readonly cohorts: Objects<Cohort>;
  readonly clusterqueues: Objects<ClusterQueue>;
  readonly localqueues: Objects<LocalQueue>;
  readonly namespaces: Objects<Namespace>;
  readonly limitranges: Objects<LimitRange>;
  readonly runtimeclasses: Objects<RuntimeClass>;
}

const inadmissible = (message: string): Cause => ({ reason: 'Inadmissible', message });

/** A Workload for the admitter, or why it cannot even wait in line. Undefined once it has finished. */
export function entryOf(workload: Workload, setup: Setup): Entry | Cause | undefined {
  if (isFinished(workload)) return undefined;
  const { metadata, spec, status } = workload;
  const { namespace = '' } = metadata;
  const queuedAt = Number(metadata.annotations?.[QUEUED_AT_ANNOTATION]) / 1000 || timeToMs(metadata.creationTimestamp);
  const queued = { key: keyOf(workload), priority: spec.priority ?? 0, queuedAt };
  if (status?.admission) {
    const since = conditionOf(workload, 'QuotaReserved')?.lastTransitionTime;
    return {
      ...queued,
      queue: status.admission.clusterQueue,
      usage: usageOf(workload, status.admission),
      admittedAt: (since && Date.parse(since)) || queuedAt,
      evicted: isStopping(workload),
    };
  }
  if (metadata.deletionTimestamp) return inadmissible('it is being deleted');
  if (spec.active === false) return inadmissible('spec.active of its Workload is false');
  if (!spec.queueName) return inadmissible('spec.queueName is not set');
  const local = setup.localqueues.get(namespace, spec.queueName);
  if (!local) return inadmissible(`LocalQueue ${spec.queueName} does not exist in namespace ${namespace}`);
  const { clusterQueue: name, stopPolicy = 'None' } = local.spec;
  if (stopPolicy !== 'None') return inadmissible(`the stopPolicy of LocalQueue ${spec.queueName} is ${stopPolicy}`);
  const queue = setup.clusterqueues.get('', name);
  if (!queue) return inadmissible(`ClusterQueue ${name} does not exist`);
  try {
    if (!labelSelector(queue.spec?.namespaceSelector).matches(setup.namespaces.get('', namespace)?.metadata.labels))
      return inadmissible(`the namespaceSelector of ClusterQueue ${name} does not match namespace ${namespace}`);
    return { ...queued, queue: name, podSets: podSetsOf(workload, queue, setup) };
  } catch (error) {
    // The schemas check neither selectors nor all of a pod template.
    return inadmissible(`its pod template or the namespaceSelector of its queue is invalid: ${messageOf(error)}`);
  }
}

/** Why an admitted workload must stop although nothing preempts it. */
export function whyEvict(workload: Workload, setup: Setup): Cause | undefined {
  const admission = activeAdmission(workload);
  if (!admission) return undefined;
  const { active, queueName = '' } = workload.spec;
  if (active === false) return { reason: 'Deactivated', message: 'spec.active of its Workload is false' };
  const drained = (kind: string, name: string) => ({
    reason: `${kind}Stopped`,
    message: `${kind} ${name} is being drained`,
  });
  if (setup.clusterqueues.get('', admission.clusterQueue)?.spec?.stopPolicy === 'HoldAndDrain')
    return drained('ClusterQueue', admission.clusterQueue);
  const local = setup.localqueues.get(workload.metadata.namespace ?? '', queueName);
  return local?.spec.stopPolicy === 'HoldAndDrain' ? drained('LocalQueue', queueName) : undefined;
}

function podSetsOf(workload: Workload, queue: ClusterQueue, setup: Setup): PodSetRequest[] {
  const flavors = (queue.spec?.resourceGroups ?? [])
    .flatMap((group) => group.flavors)
    .flatMap(({ name }) => setup.resourceflavors.get('', name) ?? []);
  const limitRanges = setup.limitranges.list(workload.metadata.namespace);
  return workload.spec.podSets.map(({ name, count: all, template: { spec } }) => {
    const count = Math.max(0, all - reclaimableIn(workload, name));
    const mismatches = flavors.flatMap((flavor) => {
      const why = flavorMismatch(spec, flavor);
      return why ? [[flavor.metadata.name, why]] : [];
    });
    const runtimeClass = setup.runtimeclasses.get('', spec.runtimeClassName ?? '');
    const amounts = requestsOf(spec, count, limitRanges, runtimeClass);
    return { name, count, amounts, excluded: Object.fromEntries(mismatches) };
  });
}

/** What was granted, less the part of the pods that have become reclaimable since. */
export function usageOf(workload: Workload, { podSetAssignments }: Admission): Usage[] {
  return podSetAssignments.flatMap(({ name, count: granted, flavors = {}, resourceUsage = {} }) => {
    const all = workload.spec.podSets.find((podSet) => podSet.name === name)?.count ?? 0;
    const count = granted ?? all;
    const needed = Math.max(0, all - reclaimableIn(workload, name));
    return Object.entries(resourceUsage).map(([resource, quantity]) => {
      const whole = amountOf(resource, quantity);
      const amount = needed < count ? Math.ceil((whole / count) * needed) : whole;
      return { flavor: flavors[resource] ?? '', resource, amount };
    });
  });
}

export const admissionOf = (clusterQueue: string, podSets: readonly Assignment[]): Admission => ({
  clusterQueue,
  podSetAssignments: podSets.map(({ podSet: { name, count }, usage }) => ({
    name,
    count,
    flavors: Object.fromEntries(usage.map(({ resource, flavor }) => [resource, flavor])),
    resourceUsage: Object.fromEntries(usage.map(({ resource, amount }) => [resource, formatAmount(resource, amount)])),
  })),
});
