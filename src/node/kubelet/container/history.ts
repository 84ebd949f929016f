import type { ContainerStatus, Pod } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { lookupBy } from '../../../lib/collections/lookup.ts';
import { controlledStart } from './control.ts';
import { restartsAfterExit } from './pod.ts';
import { hasRestartAllRule } from './restart-all.ts';

// `skiff down` removes containers from the runtime. Afterwards only the pod's status tells what has run.

export const statusNamed = lookupBy<ContainerStatus>(({ name }) => name);

/** The exit code of a killed container, as restart rules see it. */
export const KILLED = 137;

/** Whether a regular or ephemeral container that the runtime does not have has run and must not run again. */
export function hasFinished(pod: Pod, container: AnyContainer): boolean {
  const { containerStatuses, ephemeralContainerStatuses } = pod.status;
  if (lastExitCode(statusNamed(ephemeralContainerStatuses, container.name)) !== undefined) return true;
  const exitCode = lastExitCode(statusNamed(containerStatuses, container.name));
  const controlled = controlledStart(pod, container.name, undefined);
  if (controlled !== undefined) return !controlled && exitCode !== undefined;
  // A restart of all containers removes finished ones in order to run them again.
  return exitCode !== undefined && !hasRestartAllRule(pod) && !restartsAfterExit(pod, container, exitCode);
}

/** Whether any init or regular container of the pod has run. */
export function hasRun({ status: { initContainerStatuses = [], containerStatuses = [] } }: Pod): boolean {
  return [...initContainerStatuses, ...containerStatuses].some((status) => lastExitCode(status) !== undefined);
}

function lastExitCode(status: ContainerStatus | undefined): number | undefined {
  return status?.state.running ? KILLED : (status?.state.terminated ?? status?.lastState.terminated)?.exitCode;
}
