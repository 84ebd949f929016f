import { failedWithNode, NODE_STOPPED } from '../../../kube/api/contracts/node-stopped.ts';
import type { ContainerState, ContainerStatus, Pod, PodCondition, PodStatus } from '../../../kube/api/core/v1.gen.ts';
import { type AnyContainer, allContainers, isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import { qosClass } from '../../../kube/api/helpers/pod-qos.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { hasName } from '../../../lib/collections/lookup.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';
import type { PodLimits } from '../cgroups/pod-cgroups.ts';
import { isHeld } from '../container/control.ts';
import { hasFinished, statusNamed } from '../container/history.ts';
import { restartsAfterExit, shouldStart } from '../container/pod.ts';
import { ALL_RESTARTING, hasRestartAllRule, planRestartAll, removedForRestart } from '../container/restart-all.ts';
import { findContainer, isStopped, type RuntimeContainer, type RuntimePod } from '../container/state.ts';
import { limitMessages } from './limit-messages.ts';
import { containerResourcesStatus, podResourcesStatus } from './resources-status.ts';
import { volumeMountStatus } from './volume-mount-status.ts';

export interface StatusInput {
  readonly pod: Pod;
  readonly runtime: RuntimePod | undefined;
  /** Waiting reason and message by container name. */
  readonly waiting: ReadonlyMap<string, { readonly reason: string; readonly message: string }>;
  /** Results of the running containers' probes, by container id; absent: no such probe, or no result yet. */
  readonly started: (containerId: string) => boolean | undefined;
  readonly ready: (containerId: string) => boolean | undefined;
  readonly hostIPs: readonly string[];
  /** No container of the pod will run again. */
  readonly terminal: boolean;
  /** Why the kubelet itself ended the pod. */
  readonly failed?: { readonly reason: string; readonly message: string };
  /** The pod failed admission; `failed` has the reason. */
  readonly rejected?: boolean;
  /** The message of the DisruptionTarget condition. */
  readonly disruption?: string;
  /** The limits of the pod's cgroup, if it has one. */
  readonly limits?: PodLimits;
  /** The pod's resize conditions. */
  readonly resize?: readonly PodCondition[];
  /** The cluster's version. Default: the baseline. */
  readonly minor?: Minor;
  readonly now: number;
}

/** Has what the status of every container needs, since a pod may have thousands. */
interface IndexedInput extends StatusInput {
  /** By container name, the newest first. */
  readonly instances: ReadonlyMap<string, readonly RuntimeContainer[]>;
  /** Whether a regular container has an instance. */
  readonly hasBegun: boolean;
  /** Empty unless the pod is terminal. */
  readonly waitingForInit: ReadonlySet<string>;
}

function withIndex(input: StatusInput): IndexedInput {
  const instances = Map.groupBy(input.runtime?.containers ?? [], ({ name }) => name);
  const hasBegun = input.pod.spec.containers.some(({ name }) => instances.has(name));
  return { ...input, instances, hasBegun, waitingForInit: new Set(input.terminal ? waitingForInit(input) : []) };
}

/** Computes a pod's status from its runtime state. Pure; omits other writers' conditions. */
export function podStatus(input: StatusInput): PodStatus {
  const { pod, runtime, hostIPs, now } = input;
  const old = pod.status ?? {};
  if (input.rejected) return rejectedStatus(input);
  // After an agent restart, only the stored status shows that the pod was rejected.
  if (old.phase === 'Failed' && old.reason && !old.containerStatuses?.length && !runtime)
    return rejectedStatus({ ...input, failed: { reason: old.reason, message: old.message ?? '' } });
  const indexed = withIndex(input);
  const lists = (specs: readonly AnyContainer[] | undefined, before: readonly ContainerStatus[] | undefined) =>
    (specs ?? []).map((spec) => limitMessages(pod, containerStatus(indexed, spec, statusNamed(before, spec.name))));
  const init = lists(pod.spec.initContainers, old.initContainerStatuses);
  const containers = lists(pod.spec.containers, old.containerStatuses);
  // As in Kubernetes, an ephemeral container is never started or ready.
  const ephemeral = lists(pod.spec.ephemeralContainers, old.ephemeralContainerStatuses).map(
    ({ started: _, ...status }) => ({ ...status, ready: false }),
  );
  // Report Failed only after the containers have stopped, or other pods would be given resources still in use.
  const ended = input.terminal && old.phase !== 'Succeeded' ? input.failed : undefined;
  const phase = ended
    ? 'Failed'
    : // A terminal phase is final.
      old.phase === 'Failed' || old.phase === 'Succeeded'
      ? old.phase
      : whileEnding(input, whileHeld(input, acrossRestarts(input, podPhase(pod, init, containers, input.terminal))));
  const podIPs = pod.spec.hostNetwork ? hostIPs : (runtime?.sandboxes.find((s) => s.ready)?.ips ?? []);
  // An ending pod keeps its last address. One that waits for a new sandbox must not: another pod may get it.
  const isEnding = input.failed || pod.metadata.deletionTimestamp || phase === 'Failed' || phase === 'Succeeded';
  const isReleased = !isEnding && isStopped(runtime);
  const kept = podIPs.length || isReleased ? podIPs : (old.podIPs ?? []).map((p) => p.ip);
  const failed = ended ?? (old.reason ? { reason: old.reason, message: old.message ?? '' } : undefined);
  const status: PodStatus = {
    ...(pod.metadata.generation !== undefined && { observedGeneration: pod.metadata.generation }),
    phase,
    ...(failed && { reason: failed.reason, message: failed.message }),
    ...(hostIPs[0] && { hostIP: hostIPs[0], hostIPs: hostIPs.map((ip) => ({ ip })) }),
    ...(kept[0] && { podIP: kept[0], podIPs: kept.map((ip) => ({ ip })) }),
    startTime: old.startTime ?? formatTime(now),
    ...(init.length && { initContainerStatuses: init }),
    containerStatuses: containers,
    ...(ephemeral.length && { ephemeralContainerStatuses: ephemeral }),
    qosClass: old.qosClass ?? qosClass(pod.spec),
    ...podResourcesStatus(pod, phase, input.limits),
  };
  return { ...status, conditions: podConditions(indexed, status) };
}

/** A rejected pod has no container statuses. */
function rejectedStatus({ pod, failed, now }: StatusInput): PodStatus {
  const old = pod.status ?? {};
  return {
    ...(pod.metadata.generation !== undefined && { observedGeneration: pod.metadata.generation }),
    phase: 'Failed',
    ...failed,
    startTime: old.startTime ?? formatTime(now),
    qosClass: old.qosClass ?? qosClass(pod.spec),
    conditions: [],
  };
}

function containerStatus(input: IndexedInput, spec: AnyContainer, old: ContainerStatus | undefined): ContainerStatus {
  const { pod, instances, waiting } = input;
  const [newest, before] = instances.get(spec.name) ?? [];
  const isInit = hasName(pod.spec.initContainers, spec.name);
  const base = {
    name: spec.name,
    image: spec.image ?? '',
    imageID: '',
    ready: false,
    restartCount: old?.restartCount ?? 0,
    lastState: {},
    started: false,
    ...volumeMountStatus(spec, newest),
  };
  if (!newest) return withoutInstance(input, base, old, isInit, hasFinished(pod, spec));

  let state = stateOf(newest);
  let lastState: ContainerState = before
    ? stateOf(before)
    : newest.restartCount > 0 && old?.lastState
      ? old.lastState // the earlier instance has been removed meanwhile
      : {};
  const running = newest.state === 'running';
  const why = waiting.get(spec.name);
  if (!running && why && shouldStart(pod, spec, newest)) {
    if (state.terminated) lastState = state;
    state = { waiting: why.message ? why : { reason: why.reason } };
  }
  const started = running && (input.started(newest.id) ?? !spec.startupProbe);
  const ready = running
    ? isInit && !isSidecar(spec)
      ? false
      : started && (input.ready(newest.id) ?? !spec.readinessProbe)
    : isInit && !isSidecar(spec) && state.terminated?.exitCode === 0;
  return {
    ...base,
    state,
    lastState,
    image: newest.image || base.image,
    imageID: newest.imageId,
    containerID: containerId(newest),
    restartCount: newest.restartCount,
    ready,
    started,
    ...(newest.user && { user: newest.user }),
    ...(spec.lifecycle?.stopSignal && { stopSignal: spec.lifecycle.stopSignal }),
    ...containerResourcesStatus(spec, newest, old),
  };
}

/** The status of a container that has no instance in the runtime. */
function withoutInstance(
  input: IndexedInput,
  base: Omit<ContainerStatus, 'state'>,
  old: ContainerStatus | undefined,
  isInit: boolean,
  isFinished: boolean,
): ContainerStatus {
  const { pod, hasBegun, waiting, terminal } = input;
  const unknown = {
    terminated: {
      reason: 'ContainerStatusUnknown',
      message: 'The container could not be located when the pod was terminated',
      exitCode: 137,
    },
  };
  const wasRestarting = pod.status?.conditions?.some(
    ({ type, status }) => type === ALL_RESTARTING && status === 'True',
  );
  if (wasRestarting && old?.containerID && !terminal)
    return {
      ...base,
      state: { waiting: removedForRestart },
      lastState: { terminated: { ...removedForRestart, exitCode: 137 } },
    };
  // A terminated container stays terminated after its instance is removed.
  if (old?.state.terminated && (terminal || isInit || isFinished)) return { ...old, ready: isInit && old.ready };
  const hasRun = old !== undefined && (!old.state.waiting || old.lastState.terminated !== undefined);
  if (isFinished || (terminal && (hasRun || !input.waitingForInit.has(base.name))))
    return { ...base, ...(old && { lastState: old.lastState }), state: unknown };
  const fallback = pod.spec.initContainers?.length && !hasBegun ? 'PodInitializing' : 'ContainerCreating';
  const why = waiting.get(base.name);
  const state = { waiting: why ? (why.message ? why : { reason: why.reason }) : { reason: fallback } };
  if (!old?.state.running) return { ...base, ...(old && { lastState: old.lastState }), state };
  const lost = {
    ...unknown.terminated,
    message: 'The container could not be located when the pod was deleted.  The container used to be Running',
  };
  return { ...base, restartCount: old.restartCount + 1, lastState: { terminated: lost }, state };
}

/** The names of the containers behind an init container that never completed (a sidecar: never started). */
function waitingForInit({ pod, runtime }: StatusInput): string[] {
  const blocker = (pod.spec.initContainers ?? []).findIndex((spec) => {
    const instance = findContainer(runtime, spec.name);
    const state = instance ? stateOf(instance) : statusNamed(pod.status?.initContainerStatuses, spec.name)?.state;
    return isSidecar(spec) ? !state || state.waiting : state?.terminated?.exitCode !== 0;
  });
  const behind = blocker < 0 ? [] : allContainers(pod).slice(blocker + 1);
  return behind.map(({ name }) => name);
}

const containerId = ({ runtimeName = 'containerd', id }: RuntimeContainer): string => `${runtimeName}://${id}`;

function stateOf(container: RuntimeContainer): ContainerState {
  const time = (ms: number) => (ms ? formatTime(ms) : undefined);
  switch (container.state) {
    case 'running':
      return { running: { startedAt: formatTime(container.startedAt) } };
    case 'exited': {
      const startedAt = time(container.startedAt);
      const finishedAt = time(container.finishedAt);
      return {
        terminated: {
          exitCode: container.exitCode,
          reason: container.reason || (container.exitCode === 0 ? 'Completed' : 'Error'),
          ...(container.message && { message: container.message }),
          ...(startedAt && { startedAt }),
          ...(finishedAt && { finishedAt }),
          containerID: containerId(container),
        },
      };
    }
    default:
      return { waiting: { reason: 'ContainerCreating' } };
  }
}

type Phase = NonNullable<PodStatus['phase']>;

/** A restart of all containers neither ends a pod nor takes it back to Pending. */
function acrossRestarts({ pod, runtime, terminal }: StatusInput, phase: Phase): Phase {
  if (terminal || phase === 'Running' || !hasRestartAllRule(pod)) return phase;
  return phase === 'Pending' || planRestartAll(pod, runtime) ? (pod.status?.phase ?? 'Pending') : phase;
}

/** A pod that the node ends must not become Succeeded because its containers exit with 0 before its sandbox has stopped. */
function whileEnding({ pod, failed }: StatusInput, phase: Phase): Phase {
  return failed && (phase === 'Failed' || phase === 'Succeeded') ? (pod.status?.phase ?? 'Pending') : phase;
}

function whileHeld({ pod, runtime, terminal }: StatusInput, phase: Phase): Phase {
  return !terminal && (phase === 'Failed' || phase === 'Succeeded') && isHeld(pod, runtime) ? 'Running' : phase;
}

/** A container that was removed for a restart of all counts as one that has yet to run. */
const lastExit = ({ lastState: { terminated } }: ContainerStatus) =>
  terminated?.reason === removedForRestart.reason ? undefined : terminated;

/** https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/#pod-phase */
function podPhase(
  pod: Pod,
  init: readonly ContainerStatus[],
  containers: readonly ContainerStatus[],
  terminal: boolean,
): Phase {
  const { initContainers = [] } = pod.spec;
  const hasBegun = containers.some((c) => !c.state.waiting || lastExit(c));
  const exitOf = (status: ContainerStatus | undefined) => status?.state.terminated ?? (status && lastExit(status));
  const isFinal = (spec: AnyContainer | undefined, code: number) => !spec || !restartsAfterExit(pod, spec, code);
  const unfinishedInit = initContainers
    .map((spec, i) => ({ spec, status: init[i], exitCode: exitOf(init[i])?.exitCode }))
    .filter(
      ({ spec, status }) =>
        !hasBegun && (isSidecar(spec) ? !status?.started : status?.state.terminated?.exitCode !== 0),
    );
  const hasRunningSidecar = initContainers.some((spec, i) => isSidecar(spec) && init[i]?.state.running);
  if (unfinishedInit.some(({ spec, exitCode }) => !isSidecar(spec) && exitCode && isFinal(spec, exitCode)))
    return hasRunningSidecar ? 'Pending' : 'Failed';

  // Undefined for a container that is running or has never run.
  const exitCodes = containers.map((status) => (status.state.running ? undefined : exitOf(status)?.exitCode));
  const result = exitCodes.length > 0 && exitCodes.every((code) => code === 0) ? 'Succeeded' : 'Failed';
  if (terminal && !containers.some(({ state }) => state.running)) return result;
  const hasAllStarted = containers.length > 0 && containers.every((status) => status.state.running || exitOf(status));
  if (unfinishedInit.length > 0 || !hasAllStarted) return 'Pending';
  const isOver =
    exitCodes.every((code, i) => code !== undefined && isFinal(pod.spec.containers[i], code)) && !hasRunningSidecar;
  return isOver ? result : 'Running';
}

function whyNoSandbox(runtime: RuntimePod | undefined): string {
  const [newest] = runtime?.sandboxes ?? [];
  if (!newest) return 'no pod sandbox exists';
  return newest.ready ? 'pod sandbox has no IP address' : 'pod sandbox is not ready';
}

function podConditions(input: IndexedInput, status: PodStatus): PodCondition[] {
  const { pod, runtime, now } = input;
  const old = pod.status?.conditions ?? [];
  const generation = pod.metadata.generation;
  const condition = (type: string, holds: boolean, reason?: string, message?: string): PodCondition => {
    const text = holds ? 'True' : 'False';
    const before = old.find((c) => c.type === type);
    return {
      type,
      ...(generation !== undefined && { observedGeneration: generation }),
      status: text,
      lastTransitionTime:
        before?.status === text && before.lastTransitionTime ? before.lastTransitionTime : formatTime(now),
      ...(reason && { reason }),
      ...(message && { message }),
    };
  };
  const done = status.phase === 'Succeeded';
  const sandbox = runtime?.sandboxes.some((s) => s.ready && (pod.spec.hostNetwork || s.ips.length > 0)) ?? false;
  const initialized = (): PodCondition => {
    const incomplete = (pod.spec.initContainers ?? [])
      .filter((spec, i) => {
        const s = status.initContainerStatuses?.[i];
        return isSidecar(spec) ? !s?.started : !s?.ready;
      })
      .map((c) => c.name);
    if (done) return condition('Initialized', true, 'PodCompleted');
    // A pod stays initialized once its main containers exist, whatever happens to its init containers later.
    if (incomplete.length === 0 || input.hasBegun || status.phase === 'Running') return condition('Initialized', true);
    const message = `containers with incomplete status: [${incomplete.join(' ')}]`;
    return condition('Initialized', false, 'ContainersNotInitialized', message);
  };
  const unready = [
    ...(pod.spec.initContainers ?? []).filter(
      (spec, i) => isSidecar(spec) && !status.initContainerStatuses?.[i]?.ready,
    ),
    ...pod.spec.containers.filter((_, i) => !status.containerStatuses?.[i]?.ready),
  ].map((c) => c.name);
  const containersReady = (type: string): PodCondition => {
    if (done) return condition(type, false, 'PodCompleted');
    // A pod that the node ends has no deletionTimestamp, so only this takes it out of its Services.
    if (status.phase === 'Failed' || input.failed) return condition(type, false, 'PodFailed');
    if (unready.length === 0) return condition(type, true);
    return condition(type, false, 'ContainersNotReady', `containers with unready status: [${unready.join(' ')}]`);
  };
  const ready = (): PodCondition => {
    const gates = (pod.spec.readinessGates ?? []).flatMap(({ conditionType }) => {
      const gate = old.find((c) => c.type === conditionType);
      if (!gate)
        return [`corresponding condition of pod readiness gate ${JSON.stringify(conditionType)} does not exist.`];
      if (gate.status === 'True') return [];
      return [`the status of pod readiness gate ${JSON.stringify(conditionType)} is not "True", but ${gate.status}`];
    });
    const base = containersReady('Ready');
    if (base.status !== 'True' || gates.length === 0) return base;
    return condition('Ready', false, 'ReadinessGatesNotReady', gates.join(', '));
  };
  const restarting = (): PodCondition => {
    if (done || status.phase === 'Failed') return condition(ALL_RESTARTING, false, done ? 'PodCompleted' : 'PodFailed');
    if (!planRestartAll(pod, runtime)) return condition(ALL_RESTARTING, false);
    return condition(ALL_RESTARTING, true, 'RestartAllContainersStarted', 'container exited with restart policy rule');
  };
  return [
    ...(status.phase === 'Failed' || done ? [] : (input.resize ?? [])),
    sandbox || (input.minor ?? baselineMinor) < 37
      ? condition('PodReadyToStartContainers', sandbox)
      : condition('PodReadyToStartContainers', false, 'PodSandboxNotReady', whyNoSandbox(runtime)),
    initialized(),
    ready(),
    containersReady('ContainersReady'),
    condition('PodScheduled', true),
    ...(hasRestartAllRule(pod) ? [restarting()] : []),
    ...(input.disruption && input.terminal
      ? [condition('DisruptionTarget', true, 'TerminationByKubelet', input.disruption)]
      : status.phase === 'Failed' && wasInterrupted(input)
        ? [condition('DisruptionTarget', true, NODE_STOPPED, 'The node was stopped while the pod was running')]
        : []),
  ];
}

/** A stop of the node removes the containers, while the stored status still has them running. */
function wasInterrupted({ pod, runtime, failed }: StatusInput): boolean {
  if (failedWithNode(pod)) return true;
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const wasRunning = [...initContainerStatuses, ...containerStatuses].some(({ state }) => state.running);
  return wasRunning && !runtime?.containers.length && !failed && !pod.metadata.deletionTimestamp;
}
