import { createHash } from 'node:crypto';
import { join } from 'node:path';

/** Where a volume's mounts lie, as the kubelet of Kubernetes has them: drivers look for things there. */
export class CsiPaths {
  /** The kubelet's directory. */
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  get pods(): string {
    return join(this.root, 'pods');
  }

  /** The directory of a volume that is staged once for all pods of the node. */
  staging(driver: string, handle: string, volume: string, isBlock: boolean): string {
    if (isBlock) return join(this.#plugin, 'volumeDevices', 'staging', volume);
    return join(this.#plugin, driver, createHash('sha256').update(handle).digest('hex'), 'globalmount');
  }

  /** Of all volumes of a pod. */
  volumes(podUid: string): string {
    return join(this.pods, podUid, 'volumes', 'kubernetes.io~csi');
  }

  /** Where a pod sees a volume: a directory, or a device. */
  target(podUid: string, volume: string, isBlock: boolean): string {
    if (isBlock) return join(this.#plugin, 'volumeDevices', 'publish', volume, podUid);
    return join(this.volumes(podUid), volume, 'mount');
  }

  /** What is known of a pod's volume, for taking it down again. */
  record(podUid: string, volume: string): string {
    return join(this.volumes(podUid), volume, 'vol_data.json');
  }

  get #plugin(): string {
    return join(this.root, 'plugins', 'kubernetes.io', 'csi');
  }
}
