/**
 * While a pod is resized in place, it takes the most of what its spec asks for, what the kubelet has allocated, and what its
 * containers run with; where the resize is infeasible, the spec does not count.
 * https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/
 */
import type { Container, ContainerStatus, Pod, ResourceRequirements } from '../../api/core/v1.gen.ts';
import { maxResources } from '../../api/pod-resources.ts';
import { podRequests } from '../../api/resource-amounts.ts';
import type { PodInfo } from './pod-info.ts';

/** Few pods ever get another spec, and only those are worth a look at their status. A deletion is a generation too. */
const mayBeResized = ({ metadata: { generation = 1, deletionTimestamp } }: Pod): boolean =>
  generation > (deletionTimestamp ? 2 : 1);

/** With the requests that count on its node; the same object where it has them. */
export function withEffectiveRequests(info: PodInfo): PodInfo {
  if (!mayBeResized(info.pod)) return info;
  const pod = effective(info.pod);
  const requests = podRequests(pod);
  const isSame = requests.milliCpu === info.requests.milliCpu && requests.memory === info.requests.memory;
  return isSame ? info : { ...info, requests, nonZero: podRequests(pod, true) };
}

/** Whether an update of a pod frees CPU or memory on its node. */
export function isScaledDown(before: Pod, after: Pod): boolean {
  if (!mayBeResized(after)) return false;
  const [then, now] = [podRequests(effective(before)), podRequests(effective(after))];
  return now.milliCpu < then.milliCpu || now.memory < then.memory;
}

function effective(pod: Pod): Pod {
  const { spec, status } = pod;
  const isInfeasible = status.conditions?.some(
    ({ type, reason }) => type === 'PodResizePending' && reason === 'Infeasible',
  );
  const most = (
    wanted: ResourceRequirements | undefined,
    { resources, allocatedResources = {} }: Pick<ContainerStatus, 'resources' | 'allocatedResources'> = {},
  ) => {
    if (!resources) return wanted;
    const held = maxResources(resources.requests ?? {}, allocatedResources);
    return { requests: isInfeasible ? held : maxResources(held, wanted?.requests ?? {}) };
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
