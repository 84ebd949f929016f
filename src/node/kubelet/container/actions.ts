import { controlOf } from '../../../kube/api/contracts/container-control.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { type AnyContainer, isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import { containerHash } from '../../container-runtime/cri/labels.ts';
import { controlledStart, isStartRequested } from './control.ts';
import { hasFinished, hasRun, KILLED } from './history.ts';
import { restartsAfterExit, shouldStart } from './pod.ts';
import { restartsAll } from './restart-all.ts';
import { findContainer, type RuntimeContainer, type RuntimePod } from './state.ts';

/** Why a container is killed. Liveness and startup failures are distinguished from normal stops. */
export type KillReason = 'StartupProbe' | 'LivenessProbe' | 'FailedPostStartHook' | 'Unknown' | '';

export interface ContainerToKill {
  readonly container: AnyContainer;
  readonly id: string;
  /** Text of the Killing event. */
  readonly message: string;
  readonly reason: KillReason;
  /** Replaces the pod's grace period. */
  readonly graceSeconds?: number | undefined;
}

/** The actions that bring the runtime's state in line with the pod's spec. */
export interface PodActions {
  /** Stop all containers and the sandbox before anything else. */
  readonly killPod: boolean;
  readonly createSandbox: boolean;
  /** The sandbox to use, where none is created. */
  readonly sandboxId: string | undefined;
  /** The attempt number of the sandbox to create. */
  readonly attempt: number;
  readonly start: readonly AnyContainer[];
  readonly kill: readonly ContainerToKill[];
}

/** Results of the probes that trigger restarts, by container ID. Undefined means no result yet. */
export interface ProbeResults {
  liveness(containerId: string): boolean | undefined;
  startup(containerId: string): boolean | undefined;
}

/** What one container needs, regardless of the others. */
interface Step {
  readonly container: AnyContainer;
  readonly status: RuntimeContainer | undefined;
  readonly kill?: ContainerToKill | undefined;
  readonly start?: boolean;
  /** The next init container may start: this one has succeeded, or is a sidecar that has started. */
  readonly unblocks?: boolean;
}

/**
 * Decides what a running pod needs, without I/O. Backoff is not applied, so a container to start may still have to wait.
 * `resizes` are the IDs of containers that must restart to get their allocated resources.
 * https://kubernetes.io/docs/concepts/workloads/pods/pod-lifecycle/
 */
export function computePodActions(
  pod: Pod,
  runtime: RuntimePod | undefined,
  probes: ProbeResults,
  resizes: ReadonlySet<string> = new Set(),
): PodActions {
  const sandbox = runtime?.sandboxes[0];
  if (!sandbox || sandboxProblem(pod, runtime)) {
    const start = firstInNewSandbox(pod, runtime);
    const attempt = sandbox ? sandbox.attempt + 1 : 0;
    return { killPod: true, createSandbox: start.length > 0, sandboxId: undefined, attempt, start, kill: [] };
  }

  const stepOf = (role: Role, container: AnyContainer, status: RuntimeContainer | undefined): Step =>
    status?.state === 'running' && role !== 'init'
      ? runningStep(pod, role, container, status, probes, resizes)
      : idleStep(pod, role, container, status);
  // Init containers run again in a new sandbox.
  const current = runtime && { ...runtime, containers: runtime.containers.filter((c) => c.sandboxId === sandbox.id) };
  const inSandbox = ({ name }: AnyContainer) => findContainer(current, name);
  const init = (pod.spec.initContainers ?? []).map((c) => stepOf(isSidecar(c) ? 'sidecar' : 'init', c, inSandbox(c)));
  const position = pod.spec.containers.some(inSandbox) ? init.length : initPosition(init);
  const initStep = init[position];
  const foreground = initStep
    ? [initStep]
    : pod.spec.containers.map((c) => stepOf('main', c, findContainer(runtime, c.name)));
  // Sidecars and ephemeral containers do not keep a pod alive.
  const killPod = !foreground.some(({ start, status }) => start || status?.state === 'running');
  const sidecars = init.slice(0, position).filter(({ container }) => isSidecar(container));
  const ephemeral = (pod.spec.ephemeralContainers ?? []).filter(
    (c) => !findContainer(runtime, c.name) && !hasFinished(pod, c),
  );
  const steps = [...sidecars, ...foreground];
  return {
    killPod,
    createSandbox: false,
    sandboxId: sandbox.id,
    attempt: sandbox.attempt,
    start: killPod ? [] : [...ephemeral, ...steps.flatMap(({ start, container }) => (start ? container : []))],
    kill: killPod ? [] : steps.flatMap(({ kill }) => kill ?? []),
  };
}

/** Why the pod's sandbox cannot be used. Undefined if it can, or if the pod has none. */
export function sandboxProblem(pod: Pod, runtime: RuntimePod | undefined): string | undefined {
  const [sandbox, ...older] = runtime?.sandboxes ?? [];
  if (!sandbox) return undefined;
  if (!sandbox.ready) return 'the container runtime reports it as not ready';
  if (!pod.spec.hostNetwork && sandbox.ips.length === 0) return 'it has no network interface with an IP address';
  return older.some(({ ready }) => ready) ? 'an older sandbox of the pod is still running' : undefined;
}

type Role = 'init' | 'sidecar' | 'main';

/** The index of the init container that the pod waits for, or `init.length` once none is left to wait for. */
function initPosition(init: readonly Step[]): number {
  const newest = init.findLastIndex(({ status }) => status);
  return newest < 0 || init[newest]?.unblocks ? newest + 1 : newest;
}

/** The containers to start in a new sandbox. None if the pod has nothing left to run. */
function firstInNewSandbox(pod: Pod, runtime: RuntimePod | undefined): readonly AnyContainer[] {
  const { containers, initContainers = [], restartPolicy } = pod.spec;
  const runsOnce = restartPolicy === 'Never' && !containers.some((c) => c.restartPolicy || c.restartPolicyRules);
  const hasBegun = hasRun(pod) || (runtime?.sandboxes.length && runtime.containers.length);
  if (runsOnce && hasBegun && !isStartRequested(pod, runtime)) return [];
  const unfinished = containers.filter((container) => {
    const status = findContainer(runtime, container.name);
    const controlled = controlledStart(pod, container.name, status);
    if (controlled !== undefined) return controlled;
    if (!status) return !hasFinished(pod, container);
    return status.state !== 'exited' || restartsAfterExit(pod, container, status.exitCode);
  });
  return unfinished.length > 0 && initContainers.length > 0 ? initContainers.slice(0, 1) : unfinished;
}

/** For a container that is not running, or an init container, which has no probes. */
function idleStep(pod: Pod, role: Role, container: AnyContainer, status: RuntimeContainer | undefined): Step {
  const step = { container, status };
  if (role === 'init' && status?.state === 'running') return step;
  if (role === 'init' && status?.state === 'exited') {
    if (status.exitCode === 0) return { ...step, unblocks: true };
    return { ...step, start: restartsAfterExit(pod, container, status.exitCode) };
  }
  if (role === 'main' && (!shouldStart(pod, container, status) || (!status && hasFinished(pod, container))))
    return step;
  return { ...step, start: true, kill: status?.state === 'unknown' ? unknown(container, status) : undefined };
}

function runningStep(
  pod: Pod,
  role: Role,
  container: AnyContainer,
  status: RuntimeContainer,
  probes: ProbeResults,
  resizes: ReadonlySet<string>,
): Step {
  const step = { container, status };
  const control = role === 'main' ? controlOf(pod, container.name) : undefined;
  const restarts = controlledStart(pod, container.name, status) === true;
  if (control && (restarts || control.stop === 'now')) {
    const message = `Container ${container.name} was asked to ${restarts ? 'restart' : 'stop'}`;
    const { graceSeconds } = control;
    return { ...step, start: restarts, kill: { container, id: status.id, message, reason: '', graceSeconds } };
  }
  const kill = reasonToKill(container, status, probes, role === 'main' ? 'Container' : 'Init container');
  if (kill) {
    const isProbeFailure = role === 'main' && kill.reason !== '';
    const start = !isProbeFailure || (restartsAfterExit(pod, container, KILLED) && !restartsAll(container, KILLED));
    return { ...step, start, kill: start ? { ...kill, message: `${kill.message}, will be restarted` } : kill };
  }
  if (resizes.has(status.id)) return { ...step, start: true, kill: resized(container, status) };
  return { ...step, unblocks: !container.startupProbe || probes.startup(status.id) === true };
}

/** Why a running container cannot stay as it is, if so. */
function reasonToKill(
  container: AnyContainer,
  status: RuntimeContainer,
  probes: ProbeResults,
  subject: string,
): ContainerToKill | undefined {
  const because = (what: string, reason: KillReason): ContainerToKill => ({
    container,
    id: status.id,
    message: `${subject} ${container.name} ${what}`,
    reason,
  });
  if (status.hash !== containerHash(container)) return because('definition changed', '');
  if (probes.liveness(status.id) === false) return because('failed liveness probe', 'LivenessProbe');
  if (probes.startup(status.id) === false) return because('failed startup probe', 'StartupProbe');
  return undefined;
}

function unknown(container: AnyContainer, status: RuntimeContainer): ContainerToKill {
  const message = `Container is in "unknown" state, try killing it before restart`;
  return { container, id: status.id, message, reason: 'Unknown' };
}

function resized(container: AnyContainer, status: RuntimeContainer): ContainerToKill {
  return { container, id: status.id, message: `Container ${container.name} resize requires restart`, reason: '' };
}
