import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { type AnyContainer, allContainers } from '../../../kube/api/helpers/pod-containers.ts';
import { memoized } from '../../../lib/collections/lookup.ts';
import { restartAction } from './pod.ts';
import { findContainer, type RuntimeContainer, type RuntimePod } from './state.ts';

const ACTION = 'RestartAllContainers';

/** The type of the pod's condition. */
export const ALL_RESTARTING = 'AllContainersRestarting';

/** The status reason and message of a container that was removed for the restart. */
export const removedForRestart = {
  reason: 'RestartingAllContainers',
  message: 'The container is removed because RestartAllContainers in place',
} as const;

export const hasRestartAllRule = memoized((pod: Pod): boolean =>
  allContainers(pod).some(({ restartPolicyRules }) => restartPolicyRules?.some(({ action }) => action === ACTION)),
);

export const restartsAll = (container: AnyContainer, exitCode: number): boolean =>
  restartAction(container, exitCode) === ACTION;

export interface RestartAllPlan {
  /** The instance whose exit triggered the restart. */
  readonly trigger: RuntimeContainer;
  /** In this order. The trigger is last, so that an agent that is killed halfway finds the reason again. */
  readonly remove: readonly RuntimeContainer[];
}

/**
 * The containers to remove so that a pod restarts in its sandbox from the first init container. Undefined if no rule
 * matches.
 * https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#restart-all-containers
 */
export function planRestartAll(pod: Pod, runtime: RuntimePod | undefined): RestartAllPlan | undefined {
  const sandbox = runtime?.sandboxes[0];
  // Sidecars that were stopped with the sandbox of a completed pod must not bring it back.
  if (!runtime || !sandbox?.ready || pod.metadata.deletionTimestamp) return undefined;
  const specs = [...(pod.spec.initContainers ?? []), ...pod.spec.containers];
  for (const spec of specs) {
    const trigger = findContainer(runtime, spec.name);
    if (trigger?.state !== 'exited' || trigger.sandboxId !== sandbox.id || !restartsAll(spec, trigger.exitCode))
      continue;
    const others = runtime.containers.filter((one) => one !== trigger && specs.some(({ name }) => name === one.name));
    return { trigger, remove: [...others.reverse(), trigger] };
  }
  return undefined;
}
