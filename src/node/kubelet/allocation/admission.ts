import type { Node, Pod } from '../../../kube/api/core/v1.gen.ts';
import { containerWithExtra, withExtraResources } from '../../../kube/api/helpers/extra-resources.ts';
import { HostPortSet, hostPortsOf } from '../../../kube/api/helpers/host-ports.ts';
import { requiredNodes } from '../../../kube/api/helpers/node-affinity.ts';
import { podTotals } from '../../../kube/api/helpers/pod-resources.ts';
import {
  addTo,
  noResources,
  podRequests,
  type Resources,
  readResources,
} from '../../../kube/api/helpers/resource-amounts.ts';
import { untolerated } from '../../../kube/api/helpers/tolerations.ts';
import { compareQuantities, quantityUnits } from '../../../kube/schema/scalars/quantity.ts';

/** Why a pod is rejected, with the kubelet's reason and message. */
export interface AdmissionFailure {
  readonly reason: string;
  readonly message: string;
}

/**
 * Kubelet admission: whether a pod fits beside the admitted ones. It is needed because several schedulers, and clients,
 * can bind pods to a node. `others` have their allocated resources.
 * https://kubernetes.io/docs/reference/node/
 */
export function checkNode(pod: Pod, others: readonly Pod[], node: Node): AdmissionFailure | undefined {
  const requested = noResources();
  for (const other of others) addTo(requested, withoutDra(podRequests(withExtraResources(withActual(other))), other));
  return (
    checkOs(pod, 'linux') ??
    checkResources(nodeRequests(pod), node, { requested, pods: others.length }) ??
    checkPredicates(pod, others, node)
  );
}

/** The reason and message in the status of a rejected pod. */
export const rejection = ({ reason, message }: AdmissionFailure): AdmissionFailure => ({
  reason,
  message: `Pod was rejected: ${message}`,
});

export function checkOs({ metadata, spec }: Pod, os: string): AdmissionFailure | undefined {
  if ((metadata.labels?.['kubernetes.io/os'] ?? os) !== os) {
    const message = "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label";
    return { reason: 'PodOSSelectorNodeLabelDoesNotMatch', message };
  }
  if (spec.os && spec.os.name !== os) {
    const message = "Failed to admit pod as the OS field doesn't match node OS";
    return { reason: 'PodOSNotSupported', message };
  }
  return undefined;
}

/** What the pod takes from the node's allocatable resources. */
export const nodeRequests = (pod: Pod): Resources => withoutDra(podRequests(withExtraResources(pod)), pod);

/** An extended resource that a ResourceClaim provides is not taken from the node's allocatable. */
function withoutDra(requests: Resources, { status }: Pod): Resources {
  const mappings = status.extendedResourceClaimStatus?.requestMappings;
  if (!mappings) return requests;
  const scalar = [...(requests.scalar ?? [])].filter(([name]) => !mappings.some((m) => m.resourceName === name));
  return { ...requests, scalar: new Map(scalar) };
}

/** Checks resources and the pod count. */
export function checkResources(
  requests: Resources,
  { status }: Node,
  { requested, pods }: { readonly requested: Resources; readonly pods: number },
): AdmissionFailure | undefined {
  const short = (resource: string, requested: number, used: number, capacity: number): AdmissionFailure => ({
    reason: `OutOf${resource}`,
    message: `Node didn't have enough resource: ${resource}, requested: ${requested}, used: ${used}, capacity: ${capacity}`,
  });
  const maxPods = quantityUnits(status.allocatable?.pods);
  if (pods + 1 > maxPods) return short('pods', 1, pods, maxPods);
  const allocatable = readResources(status.allocatable);
  for (const [name, want, used, all] of [
    ['cpu', requests.milliCpu, requested.milliCpu, allocatable.milliCpu],
    ['memory', requests.memory, requested.memory, allocatable.memory],
    ['ephemeral-storage', requests.ephemeralStorage, requested.ephemeralStorage, allocatable.ephemeralStorage],
  ] as const) {
    // A node without localStorageCapacityIsolation does not report its storage.
    if (name === 'ephemeral-storage' && status.allocatable?.[name] === undefined) continue;
    if (want > 0 && want > all - used) return short(name, want, used, all);
  }
  for (const [name, want] of requests.scalar ?? []) {
    const all = allocatable.scalar?.get(name);
    // An extended resource that the node does not advertise is accounted for by its provider.
    if (all === undefined && isExtendedResource(name)) continue;
    const used = requested.scalar?.get(name) ?? 0;
    if (want > 0 && want > (all ?? 0) - used) return short(name, want, used, all ?? 0);
  }
  return undefined;
}

const failed = (predicate: string, why: string): AdmissionFailure => ({
  reason: predicate,
  message: `Predicate ${predicate} failed: ${why}`,
});

/** Checks node affinity, host ports and taints. */
export function checkPredicates(pod: Pod, others: readonly Pod[], node: Node): AdmissionFailure | undefined {
  const ports = new HostPortSet();
  for (const other of others) ports.add(hostPortsOf(other));
  return checkPlacement(pod, node, ports);
}

/** The same, given the host ports that are in use. */
export function checkPlacement(pod: Pod, node: Node, ports: HostPortSet | undefined): AdmissionFailure | undefined {
  const matches = requiredNodes(pod.spec);
  if (matches && !matches(node)) return failed('NodeAffinity', "node(s) didn't match Pod's node affinity/selector");
  if (pod.spec.nodeName !== node.metadata.name) {
    return failed('NodeName', "node(s) didn't match the requested node name");
  }
  const conflict = checkPorts(pod, ports);
  if (conflict || !untolerated(node.spec.taints, pod.spec.tolerations, ['NoExecute'])) return conflict;
  return failed('TaintToleration', "node(s) had taints that the pod didn't tolerate");
}

export function checkPorts(pod: Pod, inUse: HostPortSet | undefined): AdmissionFailure | undefined {
  if (!inUse || !hostPortsOf(pod).some((port) => inUse.conflicts(port))) return undefined;
  return failed('NodePorts', "node(s) didn't have free ports for the requested pod ports");
}

const isExtendedResource = (name: string): boolean => name.includes('/') && !name.includes('kubernetes.io/');

/** Counts a shrinking container with its actual resources. */
function withActual(pod: Pod): Pod {
  const statuses = [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])];
  let changed = false;
  const counted = (container: Pod['spec']['containers'][number]): Pod['spec']['containers'][number] => {
    const actual = statuses.find(({ name }) => name === container.name)?.resources?.requests;
    const granted = container.resources?.requests;
    if (!actual || !granted) return container;
    const requests: Record<string, string> = { ...granted };
    // The actual requests include those of devices, which the pod's total has already.
    const expected = containerWithExtra(pod, container).resources?.requests ?? {};
    for (const [name, amount] of Object.entries(actual)) {
      if (Object.hasOwn(requests, name) && compareQuantities(amount, expected[name] ?? '0') <= 0) continue;
      requests[name] = amount;
      changed = true;
    }
    return { ...container, resources: { ...container.resources, requests } };
  };
  const containers = pod.spec.containers.map(counted);
  const initContainers = pod.spec.initContainers?.map(counted);
  if (!changed) return pod;
  return { ...pod, spec: { ...pod.spec, containers, ...(initContainers && { initContainers }) } };
}

/** Whether `pod` requests more CPU or memory than its other version. */
export function requestsMore(pod: Pod, than: Pod): boolean {
  const [now, before] = [podTotals(pod.spec, 'requests'), podTotals(than.spec, 'requests')];
  return (['cpu', 'memory'] as const).some((name) => compareQuantities(now[name] ?? '0', before[name] ?? '0') > 0);
}
