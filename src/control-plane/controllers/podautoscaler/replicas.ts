/**
 * Computes replica counts from usage and targets. All values are in milli-units.
 * https://kubernetes.io/docs/concepts/workloads/autoscaling/horizontal-pod-autoscale/#algorithm-details
 */

import type { Container, Pod } from '../../../kube/api/core/v1.gen.ts';
import { extraResourcesOf } from '../../../kube/api/helpers/extra-resources.ts';
import { isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import { podTotals } from '../../../kube/api/helpers/pod-resources.ts';
import { isPodReady, podCondition } from '../../../kube/api/helpers/pod-status.ts';
import { quantityMilliValue } from '../../../kube/schema/scalars/quantity.ts';
import { timeToMs } from '../../../kube/schema/scalars/time.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';

/** One pod's metric value. */
export interface Sample {
  readonly value: bigint;
  /** End of the sample window, in milliseconds since the epoch. */
  readonly time: number;
  /** Length of the sample window in milliseconds. */
  readonly window: number;
}

/** By pod name. */
export type Samples = ReadonlyMap<string, Sample>;

/** A usage ratio between 1 - down and 1 + up causes no scaling. */
export interface Tolerances {
  readonly down: number;
  readonly up: number;
}

export interface Proposal {
  readonly replicas: number;
  /** The average per pod, or the object's value. */
  readonly usage: bigint;
  /** Percent of the pods' requests, for a Utilization target. */
  readonly utilization?: number;
}

/** CPU usage during startup is not representative. */
const CPU_INITIALIZATION_MS = 5 * 60_000;
/** A pod whose Ready condition became False this soon after its start has never been ready. */
const INITIAL_READINESS_MS = 30_000;
const MAX_REPLICAS = 2 ** 31 - 1;

const isWithin = (ratio: number, { down, up }: Tolerances): boolean => 1 - down <= ratio && ratio <= 1 + up;
const roundUp = (replicas: number): number => Math.min(Math.ceil(replicas), MAX_REPLICAS);
const divideUp = (amount: bigint, by: bigint): bigint => (amount + by - 1n) / by;

/** Computes the ratio of usage to target. */
export interface UsageRatio {
  /** Throws if no sample matches a known pod. */
  read(amounts: ReadonlyMap<string, bigint>): Omit<Proposal, 'replicas'> & { readonly ratio: number };
  /** The usage assumed for a pod with a missing metric when scaling down. */
  assumed(pod: string): bigint;
}

const sum = (amounts: Iterable<bigint>): bigint => {
  let total = 0n;
  for (const amount of amounts) total += amount;
  return total;
};

export function averageValueRatio(target: bigint): UsageRatio {
  return {
    read(amounts) {
      const usage = sum(amounts.values()) / BigInt(amounts.size);
      return { usage, ratio: Number(usage) / Number(target) };
    },
    assumed: () => target,
  };
}

/** `target` is a percentage of the pods' requests. Throws if a pod or container lacks the request. */
export function utilizationRatio(
  target: number,
  pods: readonly Pod[],
  resource: string,
  container?: string,
  minor = baselineMinor,
): UsageRatio {
  const requests = new Map(pods.map((pod) => [pod.metadata.name, requestOf(pod, resource, container, minor)]));
  return {
    read(amounts) {
      const known = [...amounts].filter(([name]) => requests.has(name));
      const requested = sum(known.map(([name]) => requests.get(name) ?? 0n));
      if (requested === 0n) throw new Error('no metrics returned matched known pods');
      const used = sum(known.map(([, amount]) => amount));
      // The status holds an int32, which a request such as 400m of memory would exceed.
      const utilization = Math.min(Number((used * 100n) / requested), 2 ** 31 - 1);
      return { utilization, usage: used / BigInt(known.length), ratio: utilization / target };
    },
    assumed: (name) => ((requests.get(name) ?? 0n) * BigInt(Math.max(100, target))) / 100n,
  };
}

function requestOf(pod: Pod, resource: string, container: string | undefined, minor: Minor): bigint {
  const { spec } = pod;
  const { name } = pod.metadata;
  const whole = spec.resources?.requests?.[resource];
  // From 1.38 a pod-level request counts without the pod's overhead, and only for its own resource.
  if (container === undefined && minor >= 38 && whole !== undefined) return quantityMilliValue(whole);
  if (container === undefined && minor < 38 && Object.keys(spec.resources?.requests ?? {}).length > 0) {
    const request = podTotals(spec, 'requests')[resource];
    if (request === undefined) throw new Error(`missing pod-level request for ${resource} in Pod ${name}`);
    return quantityMilliValue(request);
  }
  const sidecars = (spec.initContainers ?? []).filter(isSidecar);
  const all: readonly Container[] = [...spec.containers, ...sidecars];
  const counted = container === undefined ? all : all.filter((one) => one.name === container);
  if (counted.length === 0) throw new Error(`container ${container} not found in Pod ${name}`);
  // Devices may bring a resource. A container has what its devices offer, and the pod has each device once.
  const extra = container === undefined ? extraResourcesOf(pod)?.requests : extraResourcesOf(pod, container)?.limits;
  return (
    quantityMilliValue(extra?.[resource] ?? '0') +
    sum(
      counted.map((one) => {
        const request =
          one.resources?.requests?.[resource] ?? (extraResourcesOf(pod, one.name)?.limits[resource] && '0');
        if (request === undefined)
          throw new Error(`missing request for ${resource} in container ${one.name} of Pod ${name}`);
        return quantityMilliValue(request);
      }),
    )
  );
}

export interface Measured {
  /** The pods that match the target's selector. */
  readonly pods: readonly Pod[];
  readonly samples: Samples;
  /** CPU samples of starting pods are ignored. */
  readonly isCpu: boolean;
  /** Otherwise a succeeded pod counts as one whose metric is missing. */
  readonly ignoresSucceeded?: boolean;
  readonly current: number;
  readonly tolerances: Tolerances;
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/**
 * The proposal for a per-pod metric. Pods without a usable sample get a conservative usage that dampens scaling.
 * `gaugeOf` is only called if there are samples. Throws if there are no pods or no samples.
 */
export function replicasForPods(measured: Measured, gaugeOf: () => UsageRatio): Proposal {
  const { pods, samples, current, tolerances } = measured;
  if (pods.length === 0) throw new Error('no pods returned by selector while calculating replica count');
  const states = new Map(pods.map((pod) => [pod.metadata.name, sampleState(pod, measured)]));
  const usable = [...samples]
    .filter(([name]) => (states.get(name) ?? 'usable') === 'usable')
    .map(([name, { value }]) => [name, value] as const);
  if (usable.length === 0) throw new Error('did not receive metrics for targeted pods (pods might be unready)');

  const gauge = gaugeOf();
  const { ratio, ...reported } = gauge.read(new Map(usable));
  const direction = Math.sign(ratio - 1);
  const assumed = [...states].flatMap(([name, state]) => {
    if (direction > 0) return state === 'missing' || state === 'starting' ? [[name, 0n] as const] : [];
    return state === 'missing' ? [[name, gauge.assumed(name)] as const] : [];
  });
  if (assumed.length === 0) {
    const count = [...states.values()].filter((state) => state === 'usable').length;
    return { ...reported, replicas: isWithin(ratio, tolerances) ? current : roundUp(ratio * count) };
  }
  // The assumed usage may cancel the scaling, but must not reverse its direction.
  const dampened = gauge.read(new Map([...usable, ...assumed])).ratio;
  const change = roundUp(dampened * (usable.length + assumed.length)) - current;
  const holds = !isWithin(dampened, tolerances) && [dampened - 1, change].every((n) => Math.sign(n) === direction);
  return { ...reported, replicas: holds ? current + change : current };
}

function sampleState(
  pod: Pod,
  { samples, isCpu, now, ignoresSucceeded }: Measured,
): 'usable' | 'starting' | 'missing' | 'gone' {
  const hasEnded = pod.status.phase === 'Failed' || (ignoresSucceeded && pod.status.phase === 'Succeeded');
  if (pod.metadata.deletionTimestamp !== undefined || hasEnded) return 'gone';
  const sample = samples.get(pod.metadata.name);
  if (pod.status.phase === 'Pending' || (sample && isCpu && isStarting(pod, sample, now))) return 'starting';
  return sample ? 'usable' : 'missing';
}

function isStarting(pod: Pod, { time, window }: Sample, now: number): boolean {
  const ready = podCondition(pod, 'Ready');
  if (!ready || !pod.status.startTime) return true;
  const started = timeToMs(pod.status.startTime);
  const changed = ready.lastTransitionTime ? timeToMs(ready.lastTransitionTime) : 0;
  const unready = ready.status === 'False';
  // During initialization, the whole sample window must follow the pod becoming ready.
  if (started + CPU_INITIALIZATION_MS > now) return unready || time < changed + window;
  return unready && started + INITIAL_READINESS_MS > changed;
}

/** For a Value target. Throws if there are no pods, unless the target is scaled to zero. */
export function replicasForValue(
  usage: bigint,
  target: bigint,
  { pods, current, tolerances }: Pick<Measured, 'pods' | 'current' | 'tolerances'>,
): Proposal {
  const ratio = Number(usage) / Number(target);
  if (current === 0) return { usage, replicas: roundUp(ratio) };
  if (isWithin(ratio, tolerances)) return { usage, replicas: current };
  if (pods.length === 0) {
    throw new Error('unable to calculate ready pods: no pods returned by selector while calculating replica count');
  }
  const ready = pods.filter((pod) => pod.status.phase === 'Running' && isPodReady(pod)).length;
  return { usage, replicas: roundUp(ratio * ready) };
}

/** For an AverageValue target of an object or external metric. `replicas` is the current number of pods. */
export function replicasForAverage(usage: bigint, target: bigint, replicas: number, tolerances: Tolerances): Proposal {
  const ratio = Number(usage) / (Number(target) * replicas);
  return {
    usage: replicas > 0 ? divideUp(usage, BigInt(replicas)) : usage,
    replicas: isWithin(ratio, tolerances) ? replicas : roundUp(Number(usage) / Number(target)),
  };
}
