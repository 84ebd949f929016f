import type { ContainerStatus, Pod, PodCondition, PodStatus } from '../../../kube/api/core/v1.gen.ts';
import { isResizeEvaluation } from '../../../kube/api/helpers/deferred-resize.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { lookupBy } from '../../../lib/collections/lookup.ts';
import { withAllocation } from '../allocation/allocation.ts';
import { sameRequirements } from '../allocation/amounts.ts';
import { statusNamed } from '../container/history.ts';

type Containers = Pod['spec']['containers'];

const containerNamed = lookupBy<Containers[number]>(({ name }) => name);
type Type = 'PodResizePending' | 'PodResizeInProgress';

const ofResizes = ({ type }: PodCondition): boolean => type.startsWith('PodResize');

/** The pod with its allocated resources, which may differ from its spec. */
export function withAllocatedResources(pod: Pod): Pod {
  if (!pod.status.conditions?.some(ofResizes)) return pod;
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
  const containers = [...initContainerStatuses, ...containerStatuses]
    .filter(({ containerID }) => containerID)
    .map(({ name, resources, allocatedResources }) => [name, { ...resources, requests: allocatedResources }] as const);
  return withAllocation(pod, { containers: new Map(containers), pod: pod.spec.resources });
}

/** Whether a running pod has an unobserved or unfinished resize. */
export const wantsResize = ({ metadata, status }: Pod): boolean =>
  status.phase === 'Running' &&
  metadata.deletionTimestamp === undefined &&
  (status.observedGeneration !== metadata.generation || (status.conditions?.some(ofResizes) ?? false));

/**
 * The next status of an in-place resize: in progress, then complete, or deferred while `refuse` returns a reason.
 * Undefined if nothing changes.
 * https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/
 */
export function resizeStep(pod: Pod, refuse: () => string | undefined, now: number): PodStatus | undefined {
  const { metadata, spec, status } = pod;
  const { conditions = [], observedGeneration } = status;
  const { generation = 0 } = metadata;
  const others = conditions.filter((condition) => !ofResizes(condition) && !isResizeEvaluation(condition));
  const before = conditions.find((condition) => ofResizes(condition) && condition.observedGeneration === generation);
  const condition = (type: Type, why: Pick<PodCondition, 'reason' | 'message'> = {}): PodCondition => {
    const at = formatTime(now);
    const lastTransitionTime = (before?.type === type && before.lastTransitionTime) || at;
    return { type, status: 'True', observedGeneration: generation, lastProbeTime: at, lastTransitionTime, ...why };
  };
  const statuses = (
    change: (status: ContainerStatus, resources: Containers[number]['resources']) => ContainerStatus,
  ) => {
    const each = (containers: Containers = [], all: readonly ContainerStatus[] = []) =>
      all.map((one) => change(one, containerNamed(containers, one.name)?.resources ?? {}));
    const init = status.initContainerStatuses && each(spec.initContainers, status.initContainerStatuses);
    return {
      ...(init && { initContainerStatuses: init }),
      containerStatuses: each(spec.containers, status.containerStatuses),
    };
  };

  if (before?.type === 'PodResizeInProgress') {
    return {
      observedGeneration: generation,
      conditions: others,
      ...statuses((one, resources) => ({ ...one, resources })),
    };
  }
  const asksFor = (containers: Containers = [], all: readonly ContainerStatus[] = []) =>
    containers.some(({ name, resources }) => {
      const known = statusNamed(all, name);
      return known?.containerID !== undefined && !sameRequirements(known.resources, resources);
    });
  if (
    !asksFor(spec.containers, status.containerStatuses) &&
    !asksFor(spec.initContainers, status.initContainerStatuses)
  ) {
    if (observedGeneration === generation && others.length === conditions.length) return undefined;
    return { observedGeneration: generation, conditions: others };
  }
  const message = refuse();
  if (message === undefined) {
    return {
      observedGeneration: generation,
      conditions: [...others, condition('PodResizeInProgress')],
      ...statuses((one, resources) => ({
        ...one,
        ...(resources?.requests && { allocatedResources: resources.requests }),
      })),
    };
  }
  if (before?.message === message) return undefined;
  const pending = condition('PodResizePending', { reason: 'Deferred', message });
  return { observedGeneration: generation, conditions: [...others, pending] };
}
