import type { ContainerStatus, Pod, PodStatus, ResourceRequirements } from '../../../kube/api/core/v1.gen.ts';
import { withExtraResources } from '../../../kube/api/helpers/extra-resources.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { podTotals } from '../../../kube/api/helpers/pod-resources.ts';
import { quantityMillis } from '../../../kube/schema/scalars/quantity.ts';
import { cpuQuantity, memoryQuantity } from '../allocation/amounts.ts';
import type { PodLimits } from '../cgroups/pod-cgroups.ts';
import { cpuQuota, MAX_CPU_LIMIT, milliCpuOfQuota, milliCpuOfShares } from '../cgroups/resources.ts';
import type { RuntimeContainer } from '../container/state.ts';

/** The kernel's minimums, in millicores. Smaller requests and limits are reported as specified. */
const MIN_CPU_REQUEST = 2;
const MIN_CPU_LIMIT = 10;

type List = Record<string, string>;

/** A limit that was capped for the kernel, or that a double cannot hold, is reported as specified. */
const cpuLimitText = (milliCpu: number, specified: string | undefined): string =>
  milliCpu >= MAX_CPU_LIMIT && specified ? specified : cpuQuantity(milliCpu);
const memoryLimitText = (bytes: number, specified: string | undefined): string =>
  !Number.isSafeInteger(bytes) && specified ? specified : memoryQuantity(bytes);

/** A container's allocated and actual resources, which differ only during a resize. `spec` has the allocated ones. */
export function containerResourcesStatus(
  spec: AnyContainer,
  instance: RuntimeContainer,
  old: ContainerStatus | undefined,
): Pick<ContainerStatus, 'allocatedResources' | 'resources'> {
  const granted = spec.resources ?? {};
  return {
    ...(granted.requests && { allocatedResources: granted.requests }),
    resources: instance.state === 'running' ? actualResources(granted, instance, old) : granted,
  };
}

function actualResources(
  granted: ResourceRequirements,
  instance: RuntimeContainer,
  old: ContainerStatus | undefined,
): ResourceRequirements {
  const before = old?.state.running && old.containerID?.endsWith(instance.id) ? old.resources : undefined;
  const actual = instance.resources;
  const { limits, requests } = granted;
  const keep = (list: List, name: string, from: Readonly<List> | undefined) => {
    const amount = from?.[name];
    if (amount !== undefined) list[name] = amount;
  };
  const newLimits: List = { ...limits };
  if (actual?.cpuLimit === undefined) keep(newLimits, 'cpu', before?.limits);
  else if (actual.cpuLimit > MIN_CPU_LIMIT || quantityMillis(limits?.cpu) > MIN_CPU_LIMIT)
    newLimits.cpu = cpuLimitText(actual.cpuLimit, limits?.cpu);
  if (actual?.memoryLimit === undefined) keep(newLimits, 'memory', before?.limits);
  else newLimits.memory = memoryLimitText(actual.memoryLimit, limits?.memory);
  const newRequests: List = { ...requests };
  if (actual?.cpuRequest === undefined) keep(newRequests, 'cpu', before?.requests);
  else if (actual.cpuRequest > MIN_CPU_REQUEST || quantityMillis(requests?.cpu) > MIN_CPU_REQUEST) {
    newRequests.cpu = cpuQuantity(actual.cpuRequest);
  }
  return { ...(limits && { limits: newLimits }), ...(requests && { requests: newRequests }) };
}

/** The same at pod level (KEP-5419), read from the pod's cgroup. */
export function podResourcesStatus(
  pod: Pod,
  phase: PodStatus['phase'],
  actual: PodLimits | undefined,
): Pick<PodStatus, 'allocatedResources' | 'resources'> {
  const requests = podTotals(withExtraResources(pod).spec, 'requests');
  const granted = {
    ...pod.spec.resources,
    requests,
    limits: podTotals(withExtraResources(pod, 'limits').spec, 'limits'),
  };
  const resources = phase === 'Running' && actual ? ofGroup(pod.spec.resources ?? {}, requests, actual) : granted;
  return {
    ...(Object.keys(requests).length > 0 && { allocatedResources: requests }),
    resources: withoutEmpty(resources),
  };
}

function ofGroup(granted: ResourceRequirements, totals: Readonly<List>, actual: PodLimits): ResourceRequirements {
  const requests: List = { ...granted.requests };
  const limits: List = { ...granted.limits };
  const cpuRequest = milliCpuOfShares(actual.shares);
  if (cpuRequest > MIN_CPU_REQUEST || quantityMillis(requests.cpu) > MIN_CPU_REQUEST)
    requests.cpu = cpuQuantity(cpuRequest);
  if (requests.memory === undefined && totals.memory !== undefined) requests.memory = totals.memory;
  const cpuLimit = milliCpuOfQuota(actual.quota ?? 0, cpuQuota(0).period);
  if (cpuLimit > MIN_CPU_LIMIT || (cpuLimit > 0 && quantityMillis(limits.cpu) > MIN_CPU_LIMIT))
    limits.cpu = cpuLimitText(cpuLimit, limits.cpu);
  if (actual.memory !== undefined) limits.memory = memoryLimitText(actual.memory, limits.memory);
  return { ...granted, requests, limits };
}

function withoutEmpty({ requests = {}, limits = {}, ...rest }: ResourceRequirements): ResourceRequirements {
  const some = (list: Readonly<List>) => Object.keys(list).length > 0;
  return { ...rest, ...(some(limits) && { limits }), ...(some(requests) && { requests }) };
}
