import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import type { KeyedBackoff } from '../../container-runtime/util/backoff.ts';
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
import type { MountImage, VolumeManager, VolumeResize } from '../volumes/types.ts';
import type { StatusManager } from './status-manager.ts';

/** What all pods' workers share. */
export interface WorkerContext extends StartGateOptions {
  readonly metrics: KubeletMetrics;
  readonly tracer?: Tracer;
  readonly cache: RuntimeCache;
  readonly executor: Executor;
  readonly terminator: Terminator;
  readonly probes: ProbeManager;
  readonly statuses: StatusManager;
  readonly volumes: VolumeManager;
  readonly devices: NodeDevices;
  readonly mountImage: MountImage;
  /** Unmounts all of a pod's volumes. */
  readonly unmount: (uid: string) => Promise<void>;
  readonly cgroups: PodCgroups;
  readonly allocation: AllocationManager;
  /** Resolves with the rejection, if any. A pod that already `runs` is always admitted. */
  readonly admit: (pod: Pod, runs: boolean) => Promise<AdmissionFailure | undefined>;
  /** Empty where the cluster's version keeps a memory volume at its first size. */
  readonly volumeResizes: (pod: Pod) => readonly VolumeResize[];
  /** Resizes running containers in place. Rejects with a user-facing error. */
  readonly resize: (pod: Pod, plan: ResizePlan) => Promise<void>;
  /** Crash loop backoff. */
  readonly crashes: KeyedBackoff;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  readonly hostIPs: () => readonly string[];
  readonly networkPolicy?: NetworkPolicyHooks;
  /** Why the pod network is not ready; undefined if it is. */
  readonly networkError: () => string | undefined;
  /** The same for cgroups. */
  readonly cgroupError: () => Promise<string | undefined>;
  /** Called when the pod is gone from both the node and the API server. */
  readonly onGone: (uid: string) => void;
}
