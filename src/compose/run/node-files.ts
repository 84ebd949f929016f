import { type ContainerStatus, type Pod, persistentvolumeclaims, persistentvolumes } from '../../api/core/v1.gen.ts';
import { objectName } from '../convert/manifest.ts';
import { POLL_MS, type Session } from './inventory.ts';

/** A directory of a node that is deleted with its container or pod. */
export interface TransientVolume {
  readonly container: string;
  /** In the container. */
  readonly target: string;
  /** On the node. */
  readonly path: string;
}

/** The disks of the nodes on this machine. */
export interface NodeFiles {
  /** The pod's disk-backed `emptyDir` and image volumes. Undefined if no node that this command can read has the pod. */
  transientVolumes(pod: Pod): Promise<readonly TransientVolume[] | undefined>;
  /** Moves a volume into an empty directory, with its container's last writes. False, and no change, if that has files. */
  move(pod: Pod, volume: TransientVolume, destination: string): Promise<boolean>;
  /**
   * Copies the image's files at a stopped container's VOLUME paths into the directories for those paths, unless they have
   * files. Returns the paths that it found.
   */
  seed(pod: Pod, container: string, destinations: ReadonlyMap<string, string>): Promise<readonly string[]>;
}

export const hasStarted = ({ containerID, lastState }: ContainerStatus): boolean =>
  Boolean(containerID || lastState?.terminated);

/** Waits until a claim is bound. Undefined if its volume is not a directory of a node. */
export async function claimDirectory(
  { client, clock, deadline, project }: Session,
  name: string,
): Promise<string | undefined> {
  const namespace = objectName(project);
  for (; ; await clock.sleep(POLL_MS)) {
    const { spec, status } = await client.resource(persistentvolumeclaims).get(namespace, name);
    if (status.phase === 'Bound' && spec.volumeName)
      return (await client.resource(persistentvolumes).get('', spec.volumeName)).spec.local?.path;
    if (clock.now() > deadline)
      throw new Error(`the claim ${name} is not bound: see "kubectl describe -n ${namespace} pvc ${name}"`);
  }
}
