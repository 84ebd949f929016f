import { dirname } from 'node:path';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import { verifyLayer } from '../../container-runtime/containerd/layer-stamp.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';
import type { RuntimeContainer } from '../container/state.ts';

/** The container's start goes first. */
const DELAY_MS = 2000;
/** A missing or unusable program fails at once. */
const FAILED_START_MS = 5000;
const MAX_IMAGES = 1000;

type Seen = Pick<RuntimeContainer, 'id' | 'image' | 'imageId' | 'state' | 'exitCode' | 'startedAt' | 'finishedAt'>;

interface Options {
  readonly cri: Pick<CriClient, 'snapshotMounts'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly verify?: typeof verifyLayer;
}

const failedAtOnce = ({ state, exitCode, startedAt, finishedAt }: Seen) =>
  state === 'exited' && exitCode !== 0 && (startedAt <= 0 || finishedAt - startedAt < FAILED_START_MS);

/** Verifies an image's overlay layers when this agent first sees a container of it, and when one fails at once. */
export class LayerGuard {
  readonly #options: Options;
  readonly #known = new Set<string>();
  readonly #queued = new Set<string>();
  #work = Promise.resolve();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Takes a pod's containers before and after a change. */
  observe(before: readonly Seen[] = [], after: readonly Seen[] = []): void {
    for (const container of after) {
      const { id, image, imageId } = container;
      const hasJustFailed = failedAtOnce(container) && before.find((one) => one.id === id)?.state !== 'exited';
      // The pause image is replaced instead.
      if (image !== pauseImage && !this.#queued.has(imageId) && (hasJustFailed || !this.#known.has(imageId)))
        this.#queue(container);
    }
  }

  #queue({ id, image, imageId }: Seen): void {
    const { cri, clock, log, verify = verifyLayer } = this.#options;
    if (this.#known.size >= MAX_IMAGES) this.#known.clear();
    for (const set of [this.#known, this.#queued]) set.add(imageId);
    // Now, because the container may soon be removed.
    const mounts = cri.snapshotMounts('overlayfs', id).catch(() => []);
    const run = async () => {
      await clock.sleep(DELAY_MS);
      this.#queued.delete(imageId);
      const lower = (await mounts)[0]?.options.find((option) => option.startsWith('lowerdir='));
      const startedAt = clock.now();
      for (const dir of lower?.slice('lowerdir='.length).split(':') ?? []) await verify(dirname(dir), image);
      // Many failing pods then take a twentieth of a CPU at most.
      await clock.sleep(Math.min(20 * Math.max(0, clock.now() - startedAt), 600_000));
    };
    this.#work = this.#work
      .then(run)
      .catch((error: unknown) => log.debug({ err: error, image }, 'cannot verify an image'));
  }
}
