import { createHash } from 'node:crypto';
import { join } from 'node:path';

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

/** CSI mount paths. They match Kubernetes' kubelet, because drivers depend on the layout. */
export class CsiPaths {
  /** The kubelet's directory. */
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  get pods(): string {
    return join(this.root, 'pods');
  }

  /** The staging path, shared by all pods on the node. */
  staging(driver: string, handle: string, volume: string, isBlock: boolean): string {
    if (isBlock) return join(this.#plugin, 'volumeDevices', 'staging', volume);
    return join(this.#plugin, driver, sha256(handle), 'globalmount');
  }

  /** The parent directory of a pod's CSI volumes. */
  volumes(podUid: string): string {
    return join(this.pods, podUid, 'volumes', 'kubernetes.io~csi');
  }

  /** The publish target path: a directory or a device. */
  target(podUid: string, volume: string, isBlock: boolean): string {
    if (isBlock) return join(this.#plugin, 'volumeDevices', 'publish', volume, podUid);
    return join(this.volumes(podUid), volume, 'mount');
  }

  /** The metadata needed to tear down a pod's volume. */
  record(podUid: string, volume: string): string {
    return join(this.volumes(podUid), volume, 'vol_data.json');
  }

  /** Has a directory for each volume that its last pod has left and that is not unstaged yet. */
  get unstaging(): string {
    return join(this.root, 'plugins', 'skiff.dev', 'unstaging');
  }

  unstagingDir(key: string): string {
    return join(this.unstaging, sha256(key));
  }

  get #plugin(): string {
    return join(this.root, 'plugins', 'kubernetes.io', 'csi');
  }
}
