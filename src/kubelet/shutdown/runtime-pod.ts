import type { Pod, Service } from '../../api/core/v1.gen.ts';
import { recordedPod } from '../container/recorded-pod.ts';
import type { RuntimePod } from '../container/state.ts';
import { gracePeriod } from '../container/termination.ts';
import type { Terminator } from '../runtime/terminator.ts';
import { type PodToStop, stopStage } from './stop-order.ts';

export function describeStop(pod: Pod, runtime: RuntimePod | undefined, services: readonly Service[]) {
  const { namespace, name } = pod.metadata;
  return { name: `${namespace}/${name}`, stage: stopStage(pod, services), graceSeconds: gracePeriod(pod, runtime) };
}

/** A pod without a worker: the agent is dead, or has started without the API server. */
export function runtimePodToStop(
  terminator: Pick<Terminator, 'killPod'>,
  runtime: RuntimePod,
  services: readonly Service[],
  pod = recordedPod(runtime),
): PodToStop {
  return { ...describeStop(pod, runtime, services), stop: (seconds) => terminator.killPod(pod, runtime, seconds) };
}
