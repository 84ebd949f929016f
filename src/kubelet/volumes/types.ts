import type { Pod, Volume } from '../../api/core/v1.gen.ts';
import type { VolumeUsage } from './util/volume-usage.ts';

/** One bind mount of a container, in the runtime's terms. */
export interface ContainerMount {
  readonly hostPath: string;
  readonly containerPath: string;
  readonly readonly: boolean;
  readonly propagation: 'PROPAGATION_PRIVATE' | 'PROPAGATION_HOST_TO_CONTAINER' | 'PROPAGATION_BIDIRECTIONAL';
  /** As in the pod's volumeMount. */
  readonly recursiveReadOnly?: string;
  /** Where SELinux is in use, its files get the pod's label. */
  readonly relabel?: boolean;
  /** It cannot be an idmapped mount. */
  readonly keepsHostIds?: boolean;
}

/** One block device that a container is given (`volumeDevices`). */
export interface ContainerDevice {
  readonly hostPath: string;
  readonly containerPath: string;
  /** Of "rwm". */
  readonly permissions: string;
}

/** A pod's volumes, once all of them are set up on the node. */
export interface PodVolumes {
  /**
   * The mounts of one container (init, ephemeral or ordinary), in the order of its volumeMounts; made anew for every
   * start, since sub-paths are resolved, checked and made at that moment. `env` is for `subPathExpr`.
   * Rejects with `ContainerConfigError` when a mount cannot be made (CreateContainerConfigError).
   */
  mountsFor(
    container: string,
    env: ReadonlyMap<string, string>,
  ): Promise<{ readonly mounts: readonly ContainerMount[]; readonly devices: readonly ContainerDevice[] }>;
  /** A text file in a volume, for `fileKeyRef`; undefined if there is none. */
  readFile(volume: string, path: string): Promise<string | undefined>;
  /** Mount options of its volumes that the runtime may drop. */
  readonly unenforcedOptions?: readonly string[];
  /** Supplemental groups that the volumes ask for (fsGroup is added by the kubelet itself). */
  readonly groups?: readonly number[];
}

/** Makes the files of an image volume appear; answers with their directory. */
export type MountImage = (pod: Pod, volume: Volume) => Promise<string>;

/**
 * Sets up and tears down the volumes of pods, and keeps the live ones (configMap, secret, projected, downwardAPI)
 * current by itself. Level-triggered: `mount` of what is mounted already answers at once; after a restart of the
 * agent it takes over what it finds on disk.
 */
export interface VolumeManager {
  /**
   * Rejects with an Error whose message is that of the FailedMount event when a volume cannot be set up (yet); the
   * caller tries again with backoff.
   */
  mount(pod: Pod, signal: AbortSignal, images: MountImage): Promise<PodVolumes>;
  /**
   * The pod has changed, or is seen for the first time: files that show its labels or annotations follow, and the
   * files of a pod that has run since before the agent are taken over.
   */
  update(pod: Pod): void;
  /** Brings all projected files up to date now, because their timers cannot be trusted after a clock jump. */
  refresh(): void;
  /** Unmounts and deletes the volumes of a pod that has ended. They cannot be set up again until `remove`. */
  unmount(podUid: string): Promise<void>;
  /** Like `unmount`, for a pod that no longer exists: deletes its whole directory and forgets it. */
  remove(podUid: string): Promise<void>;
  /** The uids of pods that have something left on disk (for cleaning up after a restart). */
  mountedPods(): Promise<readonly string[]>;
  /** Of a mounted claim or CSI volume. Undefined where it cannot be known. */
  usage(pod: Pod, volume: Volume): Promise<VolumeUsage | undefined>;
  /** Stops live updates; leaves mounts as they are. */
  stop(): Promise<void>;
}
