import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { logFieldsOf } from '../../container-runtime/util/grpc.ts';
import type { AdmissionFailure } from '../allocation/admission.ts';
import { amountsOf } from '../allocation/amounts.ts';
import type { PodLimits } from '../cgroups/pod-cgroups.ts';
import { podDescription, podUid } from '../container/pod.ts';
import { ImageError } from '../images/manager.ts';
import type { PodVolumes } from '../volumes/types.ts';
import { AttachLimitError, VolumeErrors } from '../volumes/util/errors.ts';
import type { WorkerContext } from './worker-context.ts';

export interface SandboxRequest {
  readonly pod: Pod;
  /** Undefined: create one. */
  readonly id: string | undefined;
  readonly attempt: number;
  readonly signal: AbortSignal;
  readonly onLimits: (limits: PodLimits | undefined) => void;
  /** A failure that the containers' statuses should show. */
  readonly onWaiting: (reason: string, message: string) => void;
  /** The pod cannot run on this node. */
  readonly onRejected: (refusal: AdmissionFailure) => void;
}

export interface ReadySandbox {
  readonly id: string;
  readonly attempt: number;
  readonly volumes: PodVolumes;
}

/** Ensures the cgroup, volumes, devices and sandbox. Returns undefined, after an event, if one is not ready. */
export async function setUpSandbox(context: WorkerContext, request: SandboxRequest): Promise<ReadySandbox | undefined> {
  const { pod, attempt, signal } = request;
  if (!(await setUpCgroup(context, request))) return undefined;
  const volumes = await mountVolumes(context, request);
  if (!volumes || (await context.devices.prepare(pod, signal))) return undefined;
  signal.throwIfAborted();
  const id = request.id ?? (await createSandbox(context, request));
  return id === undefined ? undefined : { id, attempt, volumes };
}

async function setUpCgroup(context: WorkerContext, { pod, id, onLimits }: SandboxRequest): Promise<boolean> {
  const { allocation, cgroups, recorder } = context;
  const exited = (context.cache.get(podUid(pod))?.containers ?? []).filter(({ state }) => state === 'exited');
  const prepare = async () => {
    await cgroups.create(pod);
    await cgroups.killLeftovers(pod, id === undefined ? undefined : exited.map((container) => container.id));
  };
  const failure = (await context.cgroupError()) ?? (await prepare().catch(messageOf));
  if (failure) {
    recorder.event(pod, 'Warning', 'FailedToCreatePodContainer', `unable to create the pod cgroup: ${failure}`);
    return false;
  }
  onLimits(await cgroups.current(pod));
  if (pod.spec.resources && !allocation.actuatedPod(podUid(pod)))
    allocation.setActuatedPod(podUid(pod), amountsOf(pod.spec.resources));
  return true;
}

async function mountVolumes(
  { mountImage, recorder, volumes }: WorkerContext,
  { pod, signal, onWaiting, onRejected }: SandboxRequest,
): Promise<PodVolumes | undefined> {
  try {
    return await volumes.mount(pod, signal, mountImage);
  } catch (error) {
    if (signal.aborted) throw error;
    for (const one of error instanceof VolumeErrors ? error.errors : [error])
      if (one instanceof ImageError) onWaiting(one.reason, one.message);
      else if (one instanceof AttachLimitError) onRejected(one);
      else recorder.event(pod, 'Warning', 'FailedMount', messageOf(one));
    return undefined;
  }
}

async function createSandbox(
  { executor, log, metrics }: WorkerContext,
  { pod, attempt, onWaiting }: SandboxRequest,
): Promise<string | undefined> {
  try {
    const id = await executor.createSandbox(pod, attempt);
    metrics.sandboxAttempted(pod, false);
    return id;
  } catch (error) {
    metrics.sandboxAttempted(pod, true);
    log.warn({ ...logFieldsOf(error), pod: podDescription(pod) }, 'cannot create a sandbox');
    const { runtimeClassName } = pod.spec;
    if (runtimeClassName) {
      const message = `no sandbox with RuntimeClass ${runtimeClassName}; see the FailedCreatePodSandBox event`;
      onWaiting('CreatePodSandboxError', message);
    }
    return undefined;
  }
}
