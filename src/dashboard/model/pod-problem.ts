import type { ContainerStatus, Pod } from '../../api/core/v1.gen.ts';
import { podCondition } from '../../api/helpers/pod-status.ts';
import { afterGrace, type Problem } from './problem.ts';

const PULL_REMEDY = 'Check the image name and tag, and the imagePullSecrets of the pod.';

const WAITING_REMEDIES = new Map([
  ['ErrImagePull', PULL_REMEDY],
  ['ImagePullBackOff', PULL_REMEDY],
  ['InvalidImageName', 'Correct the image name.'],
  ['ErrImageNeverPull', 'Load the image onto the node, or change imagePullPolicy.'],
  ['CreateContainerConfigError', 'Create the missing ConfigMap or Secret, or correct the container.'],
  ['CreateContainerError', 'Check the command, mounts and security context of the container.'],
  ['RunContainerError', 'Check the command, mounts and security context of the container.'],
]);

/** The most specific reason why a pod is not doing its work. */
export function podProblem(pod: Pod): Problem | undefined {
  const { metadata, status } = pod;
  if (metadata.deletionTimestamp) return stuckTerminating(pod, metadata.deletionTimestamp);
  if (status.phase === 'Succeeded') return undefined;
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  if (status.phase === 'Failed') {
    const cause = status.message ?? containers.map(exitText).find(Boolean) ?? 'The pod failed.';
    return { layer: 'containers', severity: 'warning', reason: status.reason ?? 'Failed', cause };
  }
  const scheduled = podCondition(pod, 'PodScheduled');
  if (scheduled?.status === 'False') {
    const gated = scheduled.reason === 'SchedulingGated';
    return {
      layer: 'resources',
      severity: gated ? 'warning' : 'error',
      reason: scheduled.reason ?? 'Unschedulable',
      // The rest of the message is about preemption.
      cause:
        scheduled.message?.replace(/ (no new claims to deallocate, )?preemption: .*$/s, '') ?? 'No node is feasible.',
      remedy: gated ? 'Remove its scheduling gates.' : 'Change its requests, selectors or tolerations, or add a node.',
    };
  }
  return containers.map((container) => containerProblem(container, pod)).find(Boolean) ?? slowProblem(pod, containers);
}

function stuckTerminating({ metadata, spec }: Pod, deadline: string): Problem {
  const cause = metadata.finalizers?.length
    ? `Deletion waits for the finalizers ${metadata.finalizers.join(', ')}.`
    : `Node ${spec.nodeName} has not confirmed that the containers stopped.`;
  return { layer: 'containers', severity: 'warning', reason: 'Terminating', cause, after: afterGrace(deadline) };
}

function exitText({ name, state, lastState }: ContainerStatus): string | undefined {
  const exit = state?.terminated ?? lastState?.terminated;
  if (!exit) return undefined;
  if (exit.reason === 'OOMKilled') return `Container ${name} ran out of memory and was killed.`;
  const detail = exit.message ? `: ${exit.message.trim().slice(0, 300)}` : '.';
  return exit.exitCode === 0 ? undefined : `Container ${name} exited with code ${exit.exitCode}${detail}`;
}

function containerProblem(container: ContainerStatus, pod: Pod): Problem | undefined {
  const { name, state, lastState, restartCount } = container;
  const reason = state?.waiting?.reason ?? '';
  const remedy = WAITING_REMEDIES.get(reason);
  if (remedy) {
    const cause = `Container ${name}: ${state?.waiting?.message ?? reason}`;
    return { layer: 'containers', severity: 'error', reason, cause, remedy };
  }
  // A crashing container alternates between waiting and terminated.
  const crashed = restartCount > 0 && !!state?.terminated?.exitCode && pod.spec.restartPolicy !== 'Never';
  if (reason !== 'CrashLoopBackOff' && !crashed) return undefined;
  const outOfMemory = (state?.terminated ?? lastState?.terminated)?.reason === 'OOMKilled';
  return {
    layer: 'containers',
    severity: 'error',
    reason: outOfMemory ? 'OOMKilled' : 'CrashLoopBackOff',
    cause: exitText(container) ?? `Container ${name} keeps exiting with code 0, and is restarted.`,
    remedy: outOfMemory ? 'Raise its memory limit.' : 'Read the logs of the previous container.',
  };
}

function slowProblem(pod: Pod, containers: readonly ContainerStatus[]): Problem | undefined {
  const { metadata, spec, status } = pod;
  const after = afterGrace(metadata.creationTimestamp);
  if (!spec.nodeName) {
    const cause = `Scheduler ${spec.schedulerName} has not considered the pod.`;
    const remedy = 'Check that this scheduler is running.';
    return { layer: 'orchestration', severity: 'warning', reason: 'NotScheduled', cause, remedy, after };
  }
  if (status.phase !== 'Running') {
    const waiting = containers.find(({ state }) => state?.waiting)?.state?.waiting;
    const cause = waiting?.message ?? `The containers have not started on node ${spec.nodeName}.`;
    const remedy = "The pod's events name the volume, image or network step that it waits for.";
    return { layer: 'containers', severity: 'warning', reason: waiting?.reason ?? 'Pending', cause, remedy, after };
  }
  const ready = podCondition(pod, 'Ready');
  if (ready?.status === 'True') return undefined;
  return {
    layer: 'applications',
    severity: 'warning',
    reason: 'NotReady',
    cause: ready?.message ?? `The pod is not ready on node ${spec.nodeName}.`,
    remedy: "The pod's events show failing readiness probes.",
    after: afterGrace(ready?.lastTransitionTime),
  };
}
