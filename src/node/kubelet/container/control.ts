// What a container's control annotation overrides in its restart policy.
import {
  type ContainerControl,
  controlAnnotation,
  controlOf,
  stopsOnFailure,
} from '../../../kube/api/contracts/container-control.ts';
import { HOLD_ANNOTATION } from '../../../kube/api/contracts/node-stopped.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { findContainer, type RuntimeContainer, type RuntimePod } from './state.ts';

/** Only for regular containers: a pod's author must not skip or hold an init container that admission has injected. */
export function containerControl(pod: Pod, name: string): ContainerControl | undefined {
  const control = controlOf(pod, name);
  return control && pod.spec.containers.some((one) => one.name === name) ? control : undefined;
}

interface LastRun {
  readonly restartCount: number;
  readonly exit?: { readonly exitCode: number; readonly reason?: string } | undefined;
}

const VANISHED = { exitCode: 137, reason: 'ContainerStatusUnknown' };

/** The runtime has no instance after `skiff down`, so the pod's status is the fallback. */
function lastRun(pod: Pod, name: string, instance: RuntimeContainer | undefined): LastRun | undefined {
  if (instance)
    return { restartCount: instance.restartCount, exit: instance.state === 'exited' ? instance : undefined };
  const status = pod.status?.containerStatuses?.find((one) => one.name === name);
  return (
    status && { restartCount: status.restartCount, exit: status.state.running ? VANISHED : status.state.terminated }
  );
}

/** The reasons for an exit that nobody saw, as after a power failure. */
const LOST = ['Unknown', VANISHED.reason];

const holdsLostContainers = ({ metadata, spec }: Pod) =>
  spec.restartPolicy === 'Never' && metadata.annotations?.[HOLD_ANNOTATION] === 'true';

/** Whether a container must start or must not. Undefined leaves it to the restart policy. */
export function controlledStart(pod: Pod, name: string, instance: RuntimeContainer | undefined): boolean | undefined {
  const control = containerControl(pod, name);
  if (!control) return undefined;
  if (control.stop) return false;
  const last = lastRun(pod, name, instance);
  if (last && last.restartCount < (control.minRestartCount ?? 0)) return true;
  if (!last?.exit) return undefined;
  if (LOST.includes(last.exit.reason ?? '')) return holdsLostContainers(pod) ? false : undefined;
  return last.exit.exitCode !== 0 && stopsOnFailure(control, last.restartCount) ? false : undefined;
}

const decisions = (pod: Pod, runtime: RuntimePod | undefined) =>
  pod.spec.containers.map(({ name }) => controlledStart(pod, name, findContainer(runtime, name)));

/** Whether the pod stays although nothing runs, because a container may be started again. */
export const isHeld = (pod: Pod, runtime: RuntimePod | undefined): boolean =>
  decisions(pod, runtime).some((start) => start !== undefined);

export const isStartRequested = (pod: Pod, runtime: RuntimePod | undefined): boolean =>
  decisions(pod, runtime).includes(true);

export const hasControlChanged = (before: Pod, after: Pod): boolean =>
  after.spec.containers
    .map(({ name }) => controlAnnotation(name))
    .some((key) => before.metadata.annotations?.[key] !== after.metadata.annotations?.[key]);

/** A requested start has no backoff, nor have the init containers that must succeed again in its new sandbox. */
export function skipsBackoff(pod: Pod, runtime: RuntimePod | undefined, last: RuntimeContainer): boolean {
  if (controlledStart(pod, last.name, findContainer(runtime, last.name))) return true;
  const isRerun = last.exitCode === 0 && last.sandboxId !== runtime?.sandboxes[0]?.id;
  return isRerun && isStartRequested(pod, runtime);
}
