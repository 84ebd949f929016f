import type { Pod, Volume } from '../../../kube/api/core/v1.gen.ts';
import type { ClusterVersion } from '../../../kube/client/cluster-version.ts';
import type { Family } from '../../../lib/metrics.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';
import type { GroupUsage } from '../cgroups/usage.ts';
import type { RuntimePod } from '../container/state.ts';
import type { VolumeUsage } from '../volumes/util/volume-usage.ts';

/** A container instance, for logs and streams. */
export interface ContainerRef {
  /** The runtime's id, without "containerd://". */
  readonly id: string;
  readonly state: 'CONTAINER_CREATED' | 'CONTAINER_RUNNING' | 'CONTAINER_EXITED' | 'CONTAINER_UNKNOWN';
  /** The CRI log file of this instance; rotated siblings are `<logPath>.<timestamp>`. */
  readonly logPath: string;
  readonly restartCount: number;
  readonly tty: boolean;
  readonly stdin: boolean;
}

/** The kubelet state that its server reads for logs, exec, attach, port-forward, /pods and /stats. */
export interface KubeletBackend {
  readonly nodeName: string;
  readonly cri: CriClient;
  /** Root of the logs of containers: `<logDir>/<ns>_<pod>_<uid>/<container>/<n>.log`. */
  readonly logDir: string;
  /** Holds each pod's volumes and files, by UID. */
  readonly podsDir: string;
  readonly version?: ClusterVersion;
  readonly metrics: { readonly kubelet: Family; readonly probes: Family };
  /** Pods bound to this node, with their newest status. */
  pods(): readonly Pod[];
  /** The pods in the runtime, as last read. */
  runtimePods(): Iterable<RuntimePod>;
  pod(namespace: string, name: string): Pod | undefined;
  /** The newest instance of a container (init, ephemeral or ordinary), or the one before it. */
  container(pod: Pod, container: string, previous?: boolean): ContainerRef | undefined;
  /** The id of the pod's ready sandbox, for port-forward. */
  sandbox(pod: Pod): string | undefined;
  /** Usage of a container (by runtime ID), a pod, or all pods; undefined if it has no cgroup. */
  usage(pod?: Pod, container?: string): Promise<GroupUsage | undefined>;
  /** Paths besides layers, logs and volumes that count as the pod's ephemeral storage. */
  writableFiles(pod: Pod): readonly string[];
  /** For a PVC or CSI volume. */
  volumeUsage(pod: Pod, volume: Volume): Promise<VolumeUsage | undefined>;
  /** The PID of any process of a container, given its runtime ID. */
  processOf(pod: Pod, container: string): Promise<number | undefined>;
  /** Subscribes to changes of the pod's containers. Returns the function that unsubscribes. */
  onPodChange(uid: string, changed: () => void): () => void;
}

/** The subset that the server uses. */
export interface ServerBackend extends Omit<KubeletBackend, 'cri'> {
  readonly cri: Pick<CriClient, 'exec' | 'attach' | 'portForward' | 'execSync' | 'listContainerStats' | 'imageFsInfo'> &
    ExitSource;
}

/** The kubelet's listening HTTPS server. */
export interface StreamsServer {
  readonly port: number;
  stop(): Promise<void>;
}

export type StartStreamsServer = (backend: ServerBackend) => Promise<StreamsServer>;

/** Parts that only a real runtime has. */
export type ExitSource = Partial<Pick<CriClient, 'subscribeEvents' | 'endpoint'>>;
