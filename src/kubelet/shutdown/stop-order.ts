// The order in which pods stop when their node does, and the time that each gets.
import type { Pod, Service } from '../../api/core/v1.gen.ts';
import { allContainers } from '../../api/helpers/pod-containers.ts';
import { labelSet } from '../../api/machinery/labels.ts';
import type { Clock } from '../../utils/async/clock.ts';
import { isCritical } from '../container/pod.ts';
import { waitAtMost } from '../volumes/util/wait-at-most.ts';

/** For a stop that nobody watches and could cut short: a shutdown of the host, or of the driver's container. */
export const UNATTENDED_STOP_SECONDS = 600;

/** What a stop may take beyond its grace period: the 2 s that follow a hook, SIGKILL, and the sandbox. */
export const OVERRUN_SECONDS = 10;

export interface PodToStop {
  /** "namespace/name" */
  readonly name: string;
  /** Lower stages stop first. */
  readonly stage: number;
  readonly graceSeconds: number;
  /** Runs the hooks, sends the signal, and kills what is left after `seconds`. */
  stop(seconds: number): Promise<void>;
}

/** The pods of a node that starts no container until `resume`. */
export interface PausedPods {
  readonly pods: readonly PodToStop[];
  resume(): void;
}

/** Callers stop before the pods that they may call, and the node's plugins last. */
export function stopStage(pod: Pod, services: readonly Service[]): number {
  if (isCritical(pod)) return 3;
  const selects = ({ metadata, spec: { selector = {} } }: Service) =>
    metadata.namespace === pod.metadata.namespace &&
    Object.keys(selector).length > 0 &&
    labelSet(selector).matches(pod.metadata.labels);
  if (!services.some(selects)) return 0;
  return allContainers(pod).some(({ lifecycle }) => lifecycle?.preStop) ? 1 : 2;
}

/** The time that the stages take if every pod uses up its grace period. */
export function longestStop(pods: readonly Pick<PodToStop, 'stage' | 'graceSeconds'>[]): number {
  const longest = new Map<number, number>();
  for (const { stage, graceSeconds } of pods) longest.set(stage, Math.max(graceSeconds, longest.get(stage) ?? 0));
  return [...longest.values()].reduce((sum, seconds) => sum + seconds, 0);
}

export interface StopObserver {
  /** The pod is killed `seconds` from now, unless it stops before. */
  stopping(pod: PodToStop, seconds: number): void;
  /** `outcome` is "killed" if the pod used all of its time. */
  stopped(pod: PodToStop, outcome: 'stopped' | 'killed' | { readonly error: unknown }): void;
}

/**
 * Stops the pods stage by stage, all within `timeoutSeconds`. A pod does not wait for earlier stages if that would
 * shorten its own grace period. After `cancelled`, no further pod is stopped.
 */
export async function stopInOrder(
  pods: readonly PodToStop[],
  options: { readonly timeoutSeconds: number; readonly clock: Clock; readonly cancelled?: AbortSignal },
  observer: StopObserver,
): Promise<void> {
  const { timeoutSeconds, clock, cancelled } = options;
  const stop = async (pod: PodToStop, turn: Promise<unknown>) => {
    const seconds = Math.min(pod.graceSeconds, timeoutSeconds);
    await (timeoutSeconds === Infinity ? turn : waitAtMost(clock, (timeoutSeconds - seconds) * 1000, turn));
    if (cancelled?.aborted) return;
    observer.stopping(pod, seconds);
    const deadline = clock.now() + seconds * 1000;
    let outcome: Parameters<StopObserver['stopped']>[1] = { error: new Error('the container runtime did not answer') };
    const attempt = pod.stop(seconds).then(
      () => {
        outcome = clock.now() < deadline || pod.graceSeconds === 0 ? 'stopped' : 'killed';
      },
      (error: unknown) => {
        outcome = { error };
      },
    );
    await waitAtMost(clock, (seconds + OVERRUN_SECONDS) * 1000, attempt);
    observer.stopped(pod, outcome);
  };
  let earlier: Promise<unknown> = Promise.resolve();
  for (const stage of [...new Set(pods.map((pod) => pod.stage))].sort((a, b) => a - b)) {
    const turn = earlier;
    earlier = Promise.all([turn, ...pods.filter((pod) => pod.stage === stage).map((pod) => stop(pod, turn))]);
  }
  await earlier;
}
