/** Whether a pod's status has caught up with what its containers did. The kubelets need different times for that. */

import type { ContainerStatus, Event, Pod } from '../../src/kube/api/core/v1.gen.ts';
import { allContainers, isSidecar } from '../../src/kube/api/helpers/pod-containers.ts';
import { isPodTerminal } from '../../src/kube/api/helpers/pod-status.ts';
import { isConditionTrue } from '../../src/kube/api/machinery/conditions.ts';
import { restartsAfterExit } from '../../src/node/kubelet/container/pod.ts';
import type { PodRecord } from './runtime-record.ts';

/** The kubelet retries these for ever. */
const OBSTACLES = /^(FailedMount|FailedCreatePodSandBox|FailedToCreatePodContainer)$/;

/** The peer gives up on a cache or an object after a second, which a busy machine can take. */
export const isTransient = ({ message = '' }: Pick<Event, 'message'>): boolean =>
  /failed to sync \w+ cache|not registered|no relationship found/.test(message);

export const containerStatuses = ({ status }: Pod): ContainerStatus[] => [
  ...(status?.initContainerStatuses ?? []),
  ...(status?.containerStatuses ?? []),
  ...(status?.ephemeralContainerStatuses ?? []),
];

export const wordsOf = (pod: Pod, name: string): string[] => {
  const { command = [], args = [] } = allContainers(pod).find((one) => one.name === name) ?? {};
  return (command[1] ?? args[0] ?? '').split(',');
};

/** A container that fails at every start, and now waits for its next. */
export function isCrashLooping(pod: Pod, { name, state, lastState, restartCount }: ContainerStatus): boolean {
  const spec = allContainers(pod).find((one) => one.name === name);
  if (!spec || isPodTerminal(pod)) return false;
  // Kubernetes shows such a sidecar as terminated, and drops its last state when it prunes init containers.
  const losesLastState = isSidecar(spec) && pod.spec.restartPolicy === 'Never' && state.terminated;
  if (!lastState.terminated && !losesLastState) return false;
  if (state.waiting)
    return /^(CrashLoopBackOff|RunContainerError|PostStartHookError)$/.test(state.waiting.reason ?? '');
  return restartCount > 0 && !!state.terminated?.exitCode && restartsAfterExit(pod, spec, state.terminated.exitCode);
}

export function isAtRest(pod: Pod, events: readonly Event[], { calls, instances }: PodRecord): boolean {
  if (calls.some(({ method, ended }) => ended === undefined && method !== 'ExecSync')) return false;
  const statuses = containerStatuses(pod);
  if (isPodTerminal(pod))
    return (
      !statuses.some(({ state }) => state.running) &&
      !pod.status?.conditions?.some(({ type, status }) => type === 'PodReadyToStartContainers' && status === 'True')
    );
  if (pod.metadata.deletionTimestamp || (pod.spec.activeDeadlineSeconds ?? 60) < 60 || statuses.length === 0)
    return false;
  if (
    !instances.some(({ container }) => container) &&
    events.some((e) => OBSTACLES.test(e.reason ?? '') && !isTransient(e))
  )
    return true;
  if (!isConditionTrue(pod.status?.conditions, 'PodReadyToStartContainers') && instances.length > 0) return false;
  const isResizing = pod.status?.conditions?.some(({ type }) => type === 'PodResizeInProgress');
  if (pod.status?.observedGeneration !== pod.metadata.generation) return false;
  if (isResizing || statuses.length < allContainers(pod).length) return false;

  const stateOf = (status: ContainerStatus): 'moving' | 'blocked' | 'done' => {
    const { name, state, containerID, ready, started } = status;
    const spec = allContainers(pod).find((one) => one.name === name);
    const newest = instances.findLast(({ container }) => container === name);
    const isStopped = calls.some(
      (call) => call.method === 'StopContainer' && call.container === name && call.attempt === newest?.attempt,
    );
    if (!spec || (state.running && isStopped) || (newest && !containerID?.endsWith(newest.id))) return 'moving';
    if (isCrashLooping(pod, status)) return status.restartCount > 0 ? 'blocked' : 'moving';
    if (state.waiting)
      return /^(ContainerCreating|PodInitializing)$/.test(state.waiting.reason ?? '') ? 'moving' : 'blocked';
    if (state.terminated) {
      const isInit = pod.spec.initContainers?.includes(spec) && !isSidecar(spec);
      const isOver = (isInit && state.terminated.exitCode === 0) || pod.spec.ephemeralContainers?.includes(spec);
      return isOver || !restartsAfterExit(pod, spec, state.terminated.exitCode) ? 'done' : 'moving';
    }
    const output = newest?.output ?? '';
    if (!/^staying$/m.test(output) || /^terminated$/m.test(output)) return 'moving';
    if (pod.spec.ephemeralContainers?.includes(spec)) return 'done';
    const isNewImage = spec.image === status.image;
    return isNewImage && started && (ready || wordsOf(pod, name).includes('unready')) ? 'done' : 'moving';
  };
  for (const status of pod.status?.initContainerStatuses ?? [])
    if (stateOf(status) !== 'done') return stateOf(status) === 'blocked';
  // Otherwise the phase is about to become terminal.
  const hasLiveContainer = pod.status?.containerStatuses?.some(
    (one) => !one.state.terminated || isCrashLooping(pod, one),
  );
  return !!hasLiveContainer && statuses.every((status) => stateOf(status) !== 'moving');
}
