import type { ContainerUser, LifecycleHandler } from '../../../kube/api/core/v1.gen.ts';
import { lookupBy } from '../../../lib/collections/lookup.ts';

const instanceNamed = lookupBy<RuntimeContainer>(({ name }) => name);

/**
 * A pod's state in the runtime, from which actions and statuses are computed. Times are milliseconds since the epoch,
 * or 0 if unset.
 */
export interface RuntimePod {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  /** Newest first. */
  readonly sandboxes: readonly RuntimeSandbox[];
  /** Newest first. */
  readonly containers: readonly RuntimeContainer[];
}

export interface RuntimeSandbox {
  readonly id: string;
  readonly attempt: number;
  readonly ready: boolean;
  readonly createdAt: number;
  /** Of the pod's RuntimeClass, if it was created with one. */
  readonly handler?: string;
  /** The containers that had a control annotation when it was created. */
  readonly controlled?: readonly string[];
  /** Empty for pods on the host's network. */
  readonly ips: readonly string[];
}

export type RuntimeContainerState = 'created' | 'running' | 'exited' | 'unknown';

export interface RuntimeContainer {
  readonly id: string;
  /** The scheme of its containerID, unless that is "containerd". */
  readonly runtimeName?: string;
  readonly name: string;
  readonly sandboxId: string;
  readonly state: RuntimeContainerState;
  readonly restartCount: number;
  /** See `containerHash`. */
  readonly hash: string;
  readonly createdAt: number;
  readonly startedAt: number;
  readonly finishedAt: number;
  readonly exitCode: number;
  readonly reason: string;
  /** The runtime's message, or the container's termination message. */
  readonly message: string;
  /** As the runtime resolved it: a name with tag. */
  readonly image: string;
  readonly imageId: string;
  readonly logPath: string;
  /** The host path of its termination log. */
  readonly terminationLog?: string | undefined;
  /** The pod's grace period when the container was created. */
  readonly graceSeconds: number | undefined;
  /** See `recordedPod`. */
  readonly preStop?: LifecycleHandler;
  readonly sidecarPosition?: number;
  /** See `stopSignalOf` and `logLimitAnnotation`. */
  readonly stopSignal?: string | undefined;
  readonly logLimit?: string | undefined;
  /** The user and groups of its first process, if the runtime reports them. */
  readonly user?: ContainerUser;
  /** Container paths of its recursive read-only mounts. */
  readonly recursiveReadOnly?: readonly string[];
  /** The resources that the runtime reports, if it does. CPU in millicores, memory in bytes. */
  readonly resources?: {
    readonly cpuRequest: number | undefined;
    readonly cpuLimit: number | undefined;
    readonly memoryLimit: number | undefined;
  };
}

/** The newest instance of a container. */
export function findContainer(pod: RuntimePod | undefined, name: string): RuntimeContainer | undefined {
  return instanceNamed(pod?.containers, name);
}

/** Whether no sandbox is ready and no container may be running. */
export function isStopped(pod: RuntimePod | undefined): boolean {
  return (
    !pod ||
    (pod.sandboxes.every((s) => !s.ready) && pod.containers.every((c) => c.state === 'exited' || c.state === 'created'))
  );
}
