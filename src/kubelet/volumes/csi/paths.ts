import { createHash } from 'node:crypto';
import { join } from 'node:path';

/** Where the kubelet's directory is on nodes of other clusters, and in what is written for them. */
export const STANDARD_ROOT = '/var/lib/kubelet';

/** Where a volume's mounts lie, as the kubelet of Kubernetes has them: drivers look for things there. */
export class CsiPaths {
  /** The kubelet's directory. */
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  get registry(): string {
    return join(this.root, 'plugins_registry');
  }

  get pods(): string {
    return join(this.root, 'pods');
  }

  /**
   * Where a path of a driver is on this node, and how the driver sees paths of the kubelet: drivers run in containers that
   * have our directory where they expect the kubelet's.
   */
  ownPath(path: string): { readonly path: string; readonly seen: (path: string) => string } {
    if (!path.startsWith(`${STANDARD_ROOT}/`) || this.root === STANDARD_ROOT) return { path, seen: (own) => own };
    return {
      path: this.root + path.slice(STANDARD_ROOT.length),
      seen: (own) => (own.startsWith(`${this.root}/`) ? STANDARD_ROOT + own.slice(this.root.length) : own),
    };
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
