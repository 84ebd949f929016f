import type { Pod, Volume } from '../../api/core/v1.gen.ts';
import type { Family } from '../../utils/metrics.ts';
import type { GroupUsage } from '../cgroups/usage.ts';
import type { CriClient } from '../cri/client.ts';
import type { VolumeUsage } from '../volumes/util/volume-usage.ts';

/** A container as the servers of logs and streams find it. */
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

/** What the kubelet's server (logs, exec, attach, port-forward, /pods, /stats) may ask of the kubelet. */
export interface KubeletBackend {
  readonly nodeName: string;
  readonly cri: CriClient;
  /** Root of the logs of containers: `<logDir>/<ns>_<pod>_<uid>/<container>/<n>.log`. */
  readonly logDir: string;
  /** Of the volumes and other files of pods, by their uids. */
  readonly podsDir: string;
  /** What /metrics and /metrics/probes have counted. */
  readonly metrics: { readonly kubelet: Family; readonly probes: Family };
  /** Pods bound to this node, with their newest status. */
  pods(): readonly Pod[];
  pod(namespace: string, name: string): Pod | undefined;
  /** The newest instance of a container (init, ephemeral or ordinary), or the one before it. */
  container(pod: Pod, container: string, previous?: boolean): ContainerRef | undefined;
  /** The id of the pod's ready sandbox, for port-forward. */
  sandbox(pod: Pod): string | undefined;
  /** What a container uses, by the runtime's id, a pod, or all of them together; undefined: it is not there. */
  usage(pod?: Pod, container?: string): Promise<GroupUsage | undefined>;
  /** Paths besides layers, logs and volumes that count as the pod's ephemeral storage. */
  writableFiles(pod: Pod): readonly string[];
  /** Of a claim or CSI volume. */
  volumeUsage(pod: Pod, volume: Volume): Promise<VolumeUsage | undefined>;
  /** One of the processes of a container, by the runtime's id. */
  processOf(pod: Pod, container: string): Promise<number | undefined>;
  /** Calls back whenever something about the pod's containers has changed; returns the function that stops it. */
  onPodChange(uid: string, changed: () => void): () => void;
}

/** As much of it as the server uses. */
export interface ServerBackend extends Omit<KubeletBackend, 'cri'> {
  readonly cri: Pick<CriClient, 'exec' | 'attach' | 'portForward' | 'execSync' | 'listContainerStats' | 'imageFsInfo'> &
    ExitSource;
}

/** What the other half of the kubelet gives: an HTTPS server that is listening. */
export interface StreamsServer {
  readonly port: number;
  stop(): Promise<void>;
}

export type StartStreamsServer = (backend: ServerBackend) => Promise<StreamsServer>;

/** Parts that only a real runtime has. */
export type ExitSource = Partial<Pick<CriClient, 'subscribeEvents' | 'endpoint'>>;
