import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { claimNamesOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { SIZED_NAME } from '../../../kube/api/helpers/sized-volumes.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { mount, unmountBelow } from '../../../lib/fs/mount.ts';
import { mountsBelow } from '../../../lib/fs/mount-table.ts';
import type { Logger } from '../../../lib/log.ts';
import { forgetUser, recordUser } from './block-users.ts';
import { growMounted, mountFlagsOf, prepareForMount } from './file-systems.ts';
import { listFrozen, thawIfAbandoned } from './freeze.ts';
import { allocate, findImage, hasMarker, type Image, isAllocated, requireImage, setMarker } from './image.ts';
import {
  attachBlock,
  detachBlock,
  ensureFreeDeviceNode,
  loopDevicesOf,
  refreshSize,
  tryDirectIo,
} from './loop-devices.ts';
import type { VolumeDirectory } from './volume-directory.ts';

const KIND = 'skiff.dev~sized';

const entries = async (dir: string): Promise<string[]> =>
  (await readdir(dir).catch(ignoreErrno('ENOENT', 'ENOTDIR'))) ?? [];

export interface PodVolumesOptions {
  readonly volumes: VolumeDirectory;
  /** DATA_DIR/agent/kubelet/pods */
  readonly podsDir: string;
  readonly log: Logger;
  /** Called after a volume was given to a pod or taken from one. */
  readonly onChange?: (name: string) => void;
}

/**
 * Gives sized volumes to pods. Each pod mounts the image itself: mount(8) reuses its loop device, and the kernel frees
 * that with the last mount. A block volume has no mount, so a file in the pod's directory records its use.
 */
export class SizedPodVolumes {
  readonly #options: PodVolumesOptions;

  constructor(options: PodVolumesOptions) {
    this.#options = options;
  }

  pathOf(podUid: string, name: string): string {
    return join(this.#options.podsDir, podUid, 'volumes', KIND, name);
  }

  /** Returns the mount point, or the device. Idempotent. */
  async publish(podUid: string, name: string, isBlock: boolean, mountOptions: readonly string[]): Promise<string> {
    const { volumes, onChange } = this.#options;
    if (!SIZED_NAME.test(name)) throw new Error(`volumeHandle ${JSON.stringify(name)} must look like sized-UID`);
    const path = this.pathOf(podUid, name);
    const published = await volumes.lock.run(name, async () => {
      const image = await requireImage(volumes, name);
      if (isBlock !== (image.format === 'block'))
        throw new Error(`the volume has the format ${image.format}, which its volumeMode does not match`);
      const isAttached = (await loopDevicesOf(image.file)).length > 0;
      if (!isAttached && !(await isAllocated(image))) await allocate(image);
      await setMarker(image, 'unused', false);
      await mkdir(dirname(path), { recursive: true, mode: 0o750 });
      if (isBlock) {
        await writeFile(path, '');
        await recordUser(volumes, name, podUid);
        return attachBlock(image.file);
      }
      if (!isAttached) await prepareForMount(image);
      await this.#mount(image, path, mountOptions);
      return path;
    });
    onChange?.(name);
    return published;
  }

  /** The mount point or the device, if the pod has the volume now. */
  async published(podUid: string, name: string): Promise<string | undefined> {
    const path = this.pathOf(podUid, name);
    const image = SIZED_NAME.test(name) && existsSync(path) ? await findImage(this.#options.volumes, name) : undefined;
    if (image?.format === 'block') return (await loopDevicesOf(image.file))[0];
    return image && (await mountsBelow(path)).length > 0 ? path : undefined;
  }

  /** Whether a copy has paused the pod, or frozen one of its file systems. */
  async isPaused(pod: Pod): Promise<boolean> {
    if (claimNamesOf(pod).length === 0) return false;
    const { uid = '' } = pod.metadata;
    return (await listFrozen(this.#options.volumes)).some(
      ({ name, freezers }) => existsSync(this.pathOf(uid, name)) || freezers.replaceAll('_', '-').includes(`pod${uid}`),
    );
  }

  /** Takes back all of a pod's sized volumes. Its containers must have stopped. */
  async unpublish(podUid: string): Promise<void> {
    const { podsDir, volumes, onChange } = this.#options;
    for (const name of (await entries(this.pathOf(podUid, ''))).filter((one) => SIZED_NAME.test(one))) {
      const path = this.pathOf(podUid, name);
      await volumes.lock.run(name, async () => {
        await thawIfAbandoned(volumes, name);
        await unmountBelow(path);
        const image = await findImage(volumes, name);
        if (image?.format !== 'block') return;
        const isShared = (await entries(podsDir)).some((uid) => uid !== podUid && existsSync(this.pathOf(uid, name)));
        if (!isShared) await detachBlock(image.file);
        await forgetUser(volumes, name, podUid);
        await rm(path, { force: true });
      });
      onChange?.(name);
    }
  }

  /** For a node whose agent and containers have stopped. */
  async unpublishAll(): Promise<void> {
    for (const uid of await entries(this.#options.podsDir)) await this.unpublish(uid);
  }

  async #mount(image: Image, path: string, mountOptions: readonly string[]): Promise<void> {
    const { volumes, log } = this.#options;
    if ((await mountsBelow(path)).length > 0) return;
    await mkdir(path, { recursive: true, mode: 0o750 });
    await ensureFreeDeviceNode();
    // The pods share one file system, so "ro" is applied to their containers' mounts.
    const options = mountOptions.flatMap((list) => list.split(',')).filter((option) => option !== 'ro');
    await mount('-t', image.format, '-o', ['loop', ...mountFlagsOf(image), ...options].join(), '--', image.file, path);
    await thawIfAbandoned(volumes, image.name);
    const [device = ''] = await loopDevicesOf(image.file);
    await tryDirectIo(device);
    if (!hasMarker(image, 'grow')) return;
    // The pod can run with the old size.
    await refreshSize(device)
      .then(() => growMounted(image, device, path))
      .catch((error: unknown) => log.warn({ volume: image.name, why: messageOf(error) }, 'cannot grow a file system'));
  }
}
