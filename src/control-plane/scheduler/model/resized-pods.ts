/**
 * During an in-place resize, a pod is charged the maximum of its spec, its allocated resources and its containers'
 * actual resources. The spec is ignored if the resize is infeasible.
 * https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/
 */
import type { Container, ContainerStatus, Pod, ResourceRequirements } from '../../../kube/api/core/v1.gen.ts';
import { withExtraResources } from '../../../kube/api/helpers/extra-resources.ts';
import { maxResources } from '../../../kube/api/helpers/pod-resources.ts';
import { podRequests, type Resources } from '../../../kube/api/helpers/resource-amounts.ts';
import type { PodInfo } from './pod-info.ts';

/** Only pods whose spec has changed need their status checked. Deletion also increments the generation. */
const mayBeResized = ({ metadata: { generation = 1, deletionTimestamp } }: Pod): boolean =>
  generation > (deletionTimestamp ? 2 : 1);

/** The pod with its effective requests; the same object if they are unchanged. */
export function withEffectiveRequests(info: PodInfo): PodInfo {
  const hasExtra = info.pod.status.extraNodeAllocatableResources !== undefined;
  if (!hasExtra && !mayBeResized(info.pod)) return info;
  const pod = mayBeResized(info.pod) ? effective(info.pod) : withExtraResources(info.pod);
  const [requests, nonZero] = [podRequests(pod), podRequests(pod, true)];
  // An init container's request can hide a resize from one total and not from the other.
  return !hasExtra && isSame(requests, info.requests) && isSame(nonZero, info.nonZero)
    ? info
    : { ...info, requests, nonZero };
}

/** Only CPU and memory can be resized. */
const isSame = (a: Resources, b: Resources): boolean => a.milliCpu === b.milliCpu && a.memory === b.memory;

/** Whether an update of a pod frees CPU or memory on its node. */
export function isScaledDown(before: Pod, after: Pod): boolean {
  if (!mayBeResized(after)) return false;
  const [then, now] = [podRequests(effective(before)), podRequests(effective(after))];
  return now.milliCpu < then.milliCpu || now.memory < then.memory;
}

/** What the kubelet has allocated to a pod, without a pending resize. */
export const heldRequests = (pod: Pod): Resources => podRequests(effective(pod, true));

function effective(pod: Pod, ignoresSpec = false): Pod {
  const { spec, status } = withExtraResources(pod);
  const isInfeasible = status.conditions?.some(
    ({ type, reason }) => type === 'PodResizePending' && reason === 'Infeasible',
  );
  const most = (
    wanted: ResourceRequirements | undefined,
    { resources, allocatedResources = {} }: Pick<ContainerStatus, 'resources' | 'allocatedResources'> = {},
  ) => {
    if (!resources) return wanted;
    const held = maxResources(resources.requests ?? {}, allocatedResources);
    return { requests: ignoresSpec || isInfeasible ? held : maxResources(held, wanted?.requests ?? {}) };
  };
  const all = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  const statuses = new Map(all.toReversed().map((one) => [one.name, one]));
  const counted = (container: Container): Container => {
    const own = statuses.get(container.name);
    return { ...container, resources: most(container.resources, own) ?? {} };
  };
  return {
    ...pod,
    spec: {
      ...spec,
      containers: spec.containers.map(counted),
      initContainers: spec.initContainers?.map(counted),
      resources: spec.resources?.requests && most(spec.resources, status),
    },
  };
}
