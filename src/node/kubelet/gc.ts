import { statSync } from 'node:fs';
import { link, readdir, rename, rm, statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Pod } from '../../kube/api/core/v1.gen.ts';
import { allContainers } from '../../kube/api/helpers/pod-containers.ts';
import type { EventRecorder } from '../../kube/client/recorder.ts';
import type { Tracer } from '../../kube/component-base/tracing/tracer.ts';
import { quantityUnits } from '../../kube/schema/scalars/quantity.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { ignoreErrno } from '../../lib/errors/errno.ts';
import type { Logger } from '../../lib/log.ts';
import type { ImageStore } from '../container-runtime/containerd/image-store.ts';
import { type CriClient, ignoreNotFound } from '../container-runtime/cri/client.ts';
import { isLoaded } from '../container-runtime/images/loaded.ts';
import { withDefaultTag } from '../container-runtime/oci/image-name.ts';
import { logFieldsOf } from '../container-runtime/util/grpc.ts';
import { milliseconds } from './config/setting.ts';
import type { KubeletConfig } from './config/settings.ts';
import { removeTerminationLog } from './container/pod-files.ts';
import type { RuntimePod } from './container/state.ts';
import type { PullRecords } from './images/pull-records.ts';
import type { RuntimeCache } from './runtime/cache.ts';

export interface GarbageOptions {
  readonly config: KubeletConfig;
  readonly cri: Pick<
    CriClient,
    | 'imageStatus'
    | 'listContainers'
    | 'listImages'
    | 'removeImage'
    | 'removeContainer'
    | 'removePodSandbox'
    | 'reopenContainerLog'
  >;
  readonly imageStore: Pick<ImageStore, 'list'>;
  /** For an external runtime, whose other images are not this node's to remove. */
  readonly ownImages?: Pick<PullRecords, 'hasAdded' | 'removed'> | undefined;
  readonly trimSharedCache?: () => Promise<void>;
  readonly cache: Pick<RuntimeCache, 'pods' | 'refresh'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly tracer?: Tracer;
  readonly recorder: EventRecorder;
  readonly node: { kind: string; name: string; uid: string };
  /** A directory on the image file system. */
  readonly imageDir: string;
  readonly podsDir: string;
  readonly activePods: () => readonly Pod[];
}

const CONTAINER_GC_INTERVAL_MS = 60_000;
const IMAGE_GC_INTERVAL_MS = 300_000;

/** Removes old container instances, sandboxes and logs, and unused images. */
export class GarbageCollector {
  readonly #options: GarbageOptions;
  readonly #imagesSeen = new Map<string, { readonly since: number; lastUsed: number }>();
  #stopped = false;

  constructor(options: GarbageOptions) {
    this.#options = options;
  }

  start(): void {
    const { clock, config, log, tracer } = this.#options;
    const traced = (name: string, work: () => Promise<void>) => (tracer ? () => tracer.trace(name, {}, work) : work);
    const every = (ms: number, what: string, work: () => Promise<void>) => {
      clock.after(ms, () => {
        if (this.#stopped) return;
        work()
          .catch((error: unknown) => log.warn({ err: error }, `cannot ${what}`))
          .finally(() => every(ms, what, work));
      });
    };
    every(
      CONTAINER_GC_INTERVAL_MS,
      'remove old containers',
      traced('Containers/GarbageCollect', () => this.collectContainers()),
    );
    every(
      IMAGE_GC_INTERVAL_MS,
      'remove unused images',
      traced('Images/GarbageCollect', () => this.collectImages()),
    );
    every(milliseconds(config.containerLogMonitorInterval), 'rotate logs', () => this.rotateLogs());
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Keeps the two newest instances of each container and the newest that has run, and the newest sandbox of each pod. */
  async collectContainers(): Promise<void> {
    for (const pod of this.#options.cache.pods())
      await this.#collectPod(pod).catch(this.#warn('remove old containers', { uid: pod.uid }));
  }

  async #collectPod(pod: RuntimePod): Promise<void> {
    const { cri, cache, podsDir } = this.#options;
    const seen = new Map<string, number>();
    const hasExited = new Set<string>();
    let removed = false;
    const kept = new Set<string>();
    for (const { id, name, state, sandboxId, logPath, terminationLog } of pod.containers) {
      const count = (seen.get(name) ?? 0) + 1;
      seen.set(name, count);
      // It may still hold the writable layer that its successors were to get.
      const isLastRun = state === 'exited' && !hasExited.has(name);
      if (isLastRun) hasExited.add(name);
      // Removal kills, and a container in an unknown state may be running.
      if (count <= 2 || isLastRun || state === 'running' || state === 'unknown') {
        kept.add(sandboxId);
        continue;
      }
      await cri.removeContainer(id).catch(ignoreNotFound);
      await removeLogs(logPath);
      await removeTerminationLog(podsDir, pod.uid, name, terminationLog);
      removed = true;
    }
    for (const [i, sandbox] of pod.sandboxes.entries()) {
      if (i === 0 || sandbox.ready || kept.has(sandbox.id)) continue;
      await cri.removePodSandbox(sandbox.id).catch(ignoreNotFound);
      removed = true;
    }
    if (removed) await cache.refresh(pod.uid);
  }

  /** For `catch`: one failure must not keep the remaining items from being collected. */
  #warn(what: string, about: object): (error: unknown) => void {
    return (error) => this.#options.log.warn({ ...about, ...logFieldsOf(error) }, `cannot ${what}`);
  }

  /** Removes all garbage, under disk pressure. */
  async reclaim(): Promise<void> {
    await this.collectContainers();
    await this.collectImages(true);
  }

  /** Removes unused images, least recently used first, while the disk is too full, past their maximum age, or `all`. Loaded images stay. */
  async collectImages(all = false): Promise<void> {
    const { cri, clock, config, imageStore, node, ownImages, recorder } = this.#options;
    await this.#options.trimSharedCache?.().catch(this.#warn('trim the image cache', {}));
    const now = clock.now();
    const resolved = new Map<string, string | undefined>();
    const used = await this.#usedImages(resolved);
    const images = await cri.listImages();
    const present = new Set(images.map((i) => i.id));
    for (const id of this.#imagesSeen.keys()) if (!present.has(id)) this.#imagesSeen.delete(id);
    for (const image of images) {
      const seen = this.#imagesSeen.get(image.id) ?? { since: now, lastUsed: 0 };
      if (isUsed(image, used)) seen.lastUsed = now;
      this.#imagesSeen.set(image.id, seen);
    }
    let toFree = all ? Number.MAX_SAFE_INTEGER : await this.#excessBytes();
    const maxAge = milliseconds(config.imageMaximumGCAge) || Number.POSITIVE_INFINITY;
    const age = (id: string) => this.#imagesSeen.get(id) ?? { since: now, lastUsed: now };
    const isExpired = (id: string) => now - Math.max(age(id).since, age(id).lastUsed) > maxAge;
    if (toFree <= 0 && !images.some(({ id }) => isExpired(id))) return;
    const records = await imageStore.list();
    const candidates = images
      .filter((i) => ownImages?.hasAdded(i.id) ?? true)
      .filter((i) => !i.pinned && !isUsed(i, used) && !isLoaded(i, records))
      .filter((i) => now - age(i.id).since >= milliseconds(config.imageMinimumGCAge))
      .sort((a, b) => age(a.id).lastUsed - age(b.id).lastUsed || age(a.id).since - age(b.id).since);
    for (const image of candidates) {
      if (toFree <= 0 && !isExpired(image.id)) continue;
      // Removals are slow, and meanwhile the image may have been loaded again or a pod may have come for it.
      if (isLoaded(image, await imageStore.list()) || isUsed(image, await this.#usedImages(resolved))) continue;
      await cri.removeImage(image.id).then(
        () => {
          toFree -= Number(image.size);
          return ownImages?.removed(image.id);
        },
        this.#warn('remove an unused image', { image: image.id }),
      );
    }
    if (toFree > 0 && !all) {
      const message = `Failed to garbage collect required amount of images. Attempted to free ${Math.ceil(toFree)} bytes more.`;
      recorder.event(node, 'Warning', 'FreeDiskSpaceFailed', message);
    }
  }

  /**
   * The images of all containers in the runtime, another kubelet's included, and those that active pods have yet to
   * use. `resolved` caches image IDs by name.
   */
  async #usedImages(resolved: Map<string, string | undefined>): Promise<Set<string>> {
    const { activePods, cri } = this.#options;
    const used = new Set((await cri.listContainers()).map(({ imageRef }) => imageRef));
    for (const name of activePods().flatMap(imageNames)) {
      if (!resolved.has(name)) resolved.set(name, (await cri.imageStatus(name))?.id);
      const id = resolved.get(name);
      if (id) used.add(id);
    }
    return used;
  }

  /** What the image filesystem holds above the low threshold, once it has reached the high one. */
  async #excessBytes(): Promise<number> {
    const { config, imageDir, log } = this.#options;
    const disk = await statfs(imageDir);
    const percent = 100 - Math.floor((100 * disk.bavail) / disk.blocks);
    // A threshold of 100 disables image garbage collection.
    if (percent < config.imageGCHighThresholdPercent || config.imageGCHighThresholdPercent === 100) return 0;
    log.info({ percent }, 'the disk is nearly full, removing unused images');
    return ((percent - config.imageGCLowThresholdPercent) * disk.blocks * disk.bsize) / 100;
  }

  /** Renames oversized logs, and has the runtime reopen those and deleted ones. */
  async rotateLogs(): Promise<void> {
    const { cache, config, cri } = this.#options;
    const maxBytes = quantityUnits(config.containerLogMaxSize);
    for (const { id, state, logPath, logLimit = '' } of cache.pods().flatMap((pod) => pod.containers)) {
      const [bytes, files] = logLimit.split(':').map(Number);
      const maxFiles = Math.min(files || Number.POSITIVE_INFINITY, config.containerLogMaxFiles);
      if (state !== 'running' || !logPath) continue;
      const size = sizeOf(logPath);
      if (size === undefined) await cri.reopenContainerLog(id).catch(this.#warn('reopen a deleted log', { logPath }));
      else if (size >= Math.min(bytes || maxBytes, maxBytes))
        await this.#rotate(id, logPath, maxFiles).catch(this.#warn('rotate a log', { logPath }));
    }
  }

  async #rotate(id: string, logPath: string, maxFiles: number): Promise<void> {
    const { clock, cri } = this.#options;
    const rotated = (await rotatedLogs(logPath)).sort();
    for (const old of rotated.slice(0, Math.max(0, rotated.length - (maxFiles - 2)))) await rm(old, { force: true });
    const time = new Date(clock.now()).toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-');
    const aside = `${logPath}.${time}`;
    await rename(logPath, aside);
    try {
      await cri.reopenContainerLog(id);
    } catch (error) {
      // A call that timed out may have opened the new log, which a rename would overwrite.
      await link(aside, logPath).then(() => rm(aside), ignoreErrno('EEXIST'));
      throw error;
    }
  }
}

/** The valid image names of a pod's containers and volumes. */
function imageNames(pod: Pod): string[] {
  const ofVolumes = (pod.spec.volumes ?? []).map(({ image }) => image?.reference);
  return [...allContainers(pod).map(({ image }) => image), ...ofVolumes].flatMap((name) => {
    try {
      return name ? withDefaultTag(name) : [];
    } catch {
      return [];
    }
  });
}

function isUsed(
  image: { readonly id: string; readonly repoDigests: readonly string[] },
  used: ReadonlySet<string>,
): boolean {
  return used.has(image.id) || image.repoDigests.some((digest) => used.has(digest));
}

/** Undefined if it is missing. Synchronous: the inode of an open log is cached, and the thread pool would cost ten times the call. */
function sizeOf(file: string): number | undefined {
  try {
    return statSync(file, { throwIfNoEntry: false })?.size;
  } catch {
    return 0;
  }
}

async function rotatedLogs(file: string): Promise<string[]> {
  const names = await readdir(dirname(file)).catch(() => []);
  return names.filter((name) => name.startsWith(`${basename(file)}.`)).map((name) => join(dirname(file), name));
}

async function removeLogs(file: string): Promise<void> {
  if (!file) return;
  for (const path of [file, ...(await rotatedLogs(file))]) await rm(path, { force: true });
}
