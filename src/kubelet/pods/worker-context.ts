import type { Pod } from '../../api/core/v1.gen.ts';
import type { EventRecorder } from '../../client/recorder.ts';
import type { Clock } from '../../utils/clock.ts';
import type { Logger } from '../../utils/log.ts';
import type { AdmissionFailure } from '../allocation/admission.ts';
import type { AllocationManager } from '../allocation/manager.ts';
import type { ResizePlan } from '../allocation/resize-plan.ts';
import type { PodCgroups } from '../cgroups/pod-cgroups.ts';
import type { NodeDevices } from '../devices/node-devices.ts';
import type { KubeletMetrics } from '../metrics/kubelet-metrics.ts';
import type { ProbeManager } from '../probes/manager.ts';
import type { RuntimeCache } from '../runtime/cache.ts';
import type { Executor } from '../runtime/executor.ts';
import type { NetworkPolicyHooks } from '../runtime/network-policy-hooks.ts';
import type { Terminator } from '../runtime/terminator.ts';
import type { StartGateOptions } from '../support/start-gate.ts';
import type { KeyedBackoff } from '../util/backoff.ts';
import type { MountImage, VolumeManager } from '../volumes/types.ts';
import type { StatusManager } from './status-manager.ts';

/** What all pods' workers share. */
export interface WorkerContext extends StartGateOptions {
  readonly metrics: KubeletMetrics;
  readonly cache: RuntimeCache;
  readonly executor: Executor;
  readonly terminator: Terminator;
  readonly probes: ProbeManager;
  readonly statuses: StatusManager;
  readonly volumes: VolumeManager;
  readonly devices: NodeDevices;
  readonly mountImage: MountImage;
  /** Takes all of a pod's volumes down. */
  readonly unmount: (uid: string) => Promise<void>;
  readonly cgroups: PodCgroups;
  readonly allocation: AllocationManager;
  /** Whether the node takes the pod; resolves when that can be said. One that `runs` already has been taken. */
  readonly admit: (pod: Pod, runs: boolean) => Promise<AdmissionFailure | undefined>;
  /** Changes what running containers have of CPU and memory. Rejects with an Error for people. */
  readonly resize: (pod: Pod, plan: ResizePlan) => Promise<void>;
  /** Restarts of containers. */
  readonly crashes: KeyedBackoff;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly hostIPs: () => readonly string[];
  readonly networkPolicy?: NetworkPolicyHooks;
  /** Why pods cannot have a network; undefined: they can. */
  readonly networkError: () => string | undefined;
  /** The same for cgroups. */
  readonly cgroupError: () => Promise<string | undefined>;
  /** Nothing of the pod is left here, and the server does not know it either. */
  readonly onGone: (uid: string) => void;
}
