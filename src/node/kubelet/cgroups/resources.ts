import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { withExtraResources } from '../../../kube/api/helpers/extra-resources.ts';
import { type AnyContainer, isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import { podQosClass } from '../../../kube/api/helpers/pod-qos.ts';
import { containerTotals, podTotals } from '../../../kube/api/helpers/pod-resources.ts';
import { quantityMillis, quantityUnits } from '../../../kube/schema/scalars/quantity.ts';
import type { LinuxContainerResources } from '../../container-runtime/cri/types.ts';

/** A pod's totals, in millicores and bytes. A limit is absent unless every container has one. */
export interface PodResources {
  readonly cpuRequest: number;
  readonly memoryRequest: number;
  readonly cpuLimit: number | undefined;
  readonly memoryLimit: number | undefined;
}

export function podResources(pod: Pod): PodResources {
  const { spec } = pod;
  const requests = podTotals(withExtraResources(pod).spec, 'requests');
  const limits = podTotals(withExtraResources(pod, 'limits').spec, 'limits');
  const containers = [...(spec.initContainers ?? []), ...spec.containers];
  const isLimited = (resource: 'cpu' | 'memory', value: (text: string | undefined) => number): boolean =>
    value(spec.resources?.limits?.[resource]) > 0 ||
    containers.every(({ resources }) => value(resources?.limits?.[resource]) > 0);
  return {
    cpuRequest: quantityMillis(requests.cpu),
    memoryRequest: quantityUnits(requests.memory),
    cpuLimit: isLimited('cpu', quantityMillis) ? quantityMillis(limits.cpu) : undefined,
    memoryLimit: isLimited('memory', quantityUnits) ? quantityUnits(limits.memory) : undefined,
  };
}

const MIN_SHARES = 2;
const MAX_SHARES = 262_144;
/** Microseconds. */
export const QUOTA_PERIOD = 100_000;
const MIN_QUOTA = 1_000;
/** Millicores. The kernel refuses a quota of 2^44 microseconds, and no machine has a million CPUs. */
export const MAX_CPU_LIMIT = 1e9;

/** Converts millicores to cpu.shares of cgroup v1. */
export function cpuShares(milliCpu: number): number {
  return Math.min(Math.max(Math.floor((milliCpu * 1024) / 1000), MIN_SHARES), MAX_SHARES);
}

/** Converts millicores to a CFS quota in microseconds per `QUOTA_PERIOD`. */
export function cpuQuota(milliCpu: number): { readonly quota: number; readonly period: number } {
  return {
    quota: Math.max((Math.min(milliCpu, MAX_CPU_LIMIT) * QUOTA_PERIOD) / 1000, MIN_QUOTA),
    period: QUOTA_PERIOD,
  };
}

/** The inverse of `cpuShares`, for statuses. 0 means none. */
export function milliCpuOfShares(shares: number): number {
  return shares >= MIN_SHARES ? Math.ceil((shares * 1000) / 1024) : 0;
}

export function milliCpuOfQuota(quota: number, period: number): number {
  return quota > 0 && period > 0 ? Math.floor((quota * 1000) / period) : 0;
}

const GUARANTEED_ADJUSTMENT = -997;

/**
 * The container's oom_score_adj: -1000 is never killed, 1000 is killed first.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/node-pressure-eviction/#node-out-of-memory-behavior
 */
export function oomScoreAdjustment(pod: Pod, container: AnyContainer, memoryCapacity: number): number {
  if (pod.spec.priorityClassName === 'system-node-critical') return GUARANTEED_ADJUSTMENT;
  const qos = podQosClass(pod);
  if (qos === 'Guaranteed') return GUARANTEED_ADJUSTMENT;
  if (qos === 'BestEffort') return 1000;
  const share = remainingMemory(pod);
  const request = (of: AnyContainer) => quantityUnits(of.resources?.requests?.memory);
  const score = (memory: number) => 1000 - Math.trunc((1000 * (memory + share)) / memoryCapacity);
  let adjustment = score(request(container));
  // A sidecar must not be killed before the main containers.
  const isInit = pod.spec.initContainers?.some(({ name }) => name === container.name);
  if (isInit && isSidecar(container)) {
    adjustment = Math.min(adjustment, score(Math.min(...pod.spec.containers.map(request))));
  }
  if (adjustment < 1000 + GUARANTEED_ADJUSTMENT) return 1000 + GUARANTEED_ADJUSTMENT;
  return adjustment === 1000 ? 999 : adjustment;
}

/** Each container's share of the pod-level memory request that no container claims (KEP-2837). */
function remainingMemory({ spec }: Pod): number {
  const whole = quantityUnits(spec.resources?.requests?.memory);
  if (whole === 0) return 0;
  const own = quantityUnits(containerTotals(spec, 'requests').memory);
  return Math.trunc((whole - own) / (spec.containers.length + (spec.initContainers?.length ?? 0)));
}

/** `memoryCapacity` is the node's, in bytes. A missing container limit falls back to the pod-level one. */
export function containerResources(pod: Pod, container: AnyContainer, memoryCapacity: number): LinuxContainerResources {
  const { requests = {}, limits = {} } = container.resources ?? {};
  const whole = pod.spec.resources?.limits;
  const cpuLimit = quantityMillis(limits.cpu) || quantityMillis(whole?.cpu);
  const request = requests.cpu === undefined && cpuLimit > 0 ? cpuLimit : quantityMillis(requests.cpu);
  const memoryLimit = quantityUnits(limits.memory) || quantityUnits(whole?.memory);
  const { quota, period } = cpuQuota(cpuLimit);
  return {
    cpuShares: cpuShares(request),
    ...(cpuLimit > 0 && { cpuQuota: quota, cpuPeriod: period }),
    ...(memoryLimit > 0 && { memoryLimitInBytes: memoryLimit }),
    oomScoreAdj: oomScoreAdjustment(pod, container, memoryCapacity),
  };
}
