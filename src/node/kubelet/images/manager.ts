import { emulationOf } from '../../../kube/api/contracts/emulation.ts';
import type { Pod, Secret } from '../../../kube/api/core/v1.gen.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { CachedPulls } from '../../container-runtime/cache/cached-pulls.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';
import type { Image, PodSandboxConfig } from '../../container-runtime/cri/types.ts';
import type { EmulatedImages } from '../../container-runtime/images/emulated-images.ts';
import { withDefaultTag } from '../../container-runtime/oci/image-name.ts';
import { KeyedBackoff } from '../../container-runtime/util/backoff.ts';
import { RpcError, rpcMessage } from '../../container-runtime/util/rpc-error.ts';
import { containerFieldPath, podUid } from '../container/pod.ts';
import { type Credential, credentialsFor } from './credentials.ts';
import { invalidNameMessage } from './invalid-name.ts';
import type { PullRecords } from './pull-records.ts';
import { STALL_MS, withWatchdog } from './pull-watchdog.ts';

/** An image is unavailable. `reason` is that of the container's waiting state. */
export class ImageError extends Error {
  readonly reason:
    | 'ErrImagePull'
    | 'ImagePullBackOff'
    | 'ErrImageNeverPull'
    | 'InvalidImageName'
    | 'ImageInspectError'
    | 'RegistryUnavailable'
    | 'SignatureValidationFailed';
  /** Milliseconds until a retry. */
  readonly retryAfter: number | undefined;

  constructor(reason: ImageError['reason'], message: string, retryAfter?: number) {
    super(message);
    this.name = 'ImageError';
    this.reason = reason;
    this.retryAfter = retryAfter;
  }
}

/** A container, or an image volume if it has no name. */
export interface ImageUser {
  readonly name?: string;
  readonly image?: string;
  readonly imagePullPolicy?: string | undefined;
}

export interface ImageManagerOptions {
  readonly cri: Pick<CriClient, 'imageStatus' | 'pullImage'>;
  readonly pullRecords: Pick<PullRecords, 'allows' | 'record'>;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  /** The pod's imagePullSecrets that exist. */
  readonly pullSecrets: (pod: Pod) => Promise<readonly Secret[]>;
  /** Their credentials are tried after the pod's own. */
  readonly providers?: { credentialsFor(pod: Pod, image: string): Promise<readonly Credential[]> };
  /** See WatchdogOptions. Absent: stalled pulls are not detected. */
  readonly progress?: () => Promise<string>;
  readonly sharedCache?: (() => Promise<Pick<CachedPulls, 'turn' | 'pull'>>) | undefined;
  /** Absent: the node has no emulator. */
  readonly emulated?: Pick<EmulatedImages, 'isEmulated' | 'variantOf' | 'pullImage'> | undefined;
  readonly onPulled?: () => void;
  /** Maximum concurrent pulls. */
  readonly parallel?: number;
}

const INITIAL_BACKOFF_MS = 10_000;
const MAX_BACKOFF_MS = 300_000;

/** Pulls images before containers are created. */
export class ImageManager {
  readonly #options: ImageManagerOptions;
  readonly #backoff: KeyedBackoff;
  readonly #waiting: (() => void)[] = [];
  /** Image IDs by pod UID. A container can restart even while its pull secret cannot be read. */
  readonly #allowed = new Map<string, Set<string>>();
  /** Why the last pull failed, by pod UID and image name. */
  readonly #failures = new Map<string, Map<string, string>>();
  #free: number;

  constructor(options: ImageManagerOptions) {
    this.#options = options;
    this.#backoff = new KeyedBackoff(options.clock, INITIAL_BACKOFF_MS, MAX_BACKOFF_MS);
    this.#free = options.parallel ?? 5;
  }

  /** Pulls the image according to its policy, and records events. Rejects with ImageError. */
  ensure(pod: Pod, container: ImageUser, sandbox?: PodSandboxConfig): Promise<Image> {
    return this.#ensureVariant(pod, container, sandbox).catch((error: unknown) => {
      if (error instanceof ImageError) this.#recordEvent(pod, container, 'Warning', 'Failed', `Error: ${error.reason}`);
      throw error;
    });
  }

  /** The emulated variant is kept under its digest, so that the tag still gives other pods the node's own. */
  async #ensureVariant(pod: Pod, container: ImageUser, sandbox: PodSandboxConfig | undefined): Promise<Image> {
    const { emulated } = this.#options;
    const image = await this.#ensure(pod, container, sandbox);
    const wanted = emulated && emulationOf(pod);
    if (!emulated || !wanted || (await emulated.isEmulated(image))) return image;
    const variant = await emulated.variantOf(container.image ?? '');
    if (variant) return this.#ensure(pod, { ...container, image: variant }, sandbox);
    const message = `Image ${JSON.stringify(container.image)} has no variant for ${wanted} on this node, so it is used as it is`;
    this.#recordEvent(pod, container, 'Warning', 'ImageNotEmulated', message);
    return image;
  }

  async #ensure(pod: Pod, container: ImageUser, sandbox: PodSandboxConfig | undefined): Promise<Image> {
    const { cri, clock, pullRecords, pullSecrets } = this.#options;
    const allowed = getOrCreate(this.#allowed, podUid(pod), () => new Set<string>());
    const name = container.image ?? '';
    const emitEvent = (type: 'Normal' | 'Warning', reason: string, message: string) =>
      this.#recordEvent(pod, container, type, reason, message);

    let image: string;
    try {
      image = withDefaultTag(name);
    } catch (error) {
      const message = invalidNameMessage(name, error);
      emitEvent('Warning', 'InspectFailed', message);
      throw new ImageError('InvalidImageName', message);
    }
    const policy = container.imagePullPolicy ?? (image.endsWith(':latest') ? 'Always' : 'IfNotPresent');
    const credentials = async () => [
      ...credentialsFor(image, await pullSecrets(pod)),
      ...((await this.#options.providers?.credentialsFor(pod, image)) ?? []),
    ];
    let present: Image | undefined;
    try {
      present = policy === 'Always' ? undefined : await cri.imageStatus(image);
      if (present && !allowed.has(present.id) && (await pullRecords.allows(present, credentials)))
        allowed.add(present.id);
    } catch (error) {
      const message = `Failed to inspect image ${JSON.stringify(image)}: ${rpcMessage(error)}`;
      emitEvent('Warning', 'InspectFailed', message);
      throw new ImageError('ImageInspectError', message);
    }
    if (present && allowed.has(present.id)) {
      const words = `Container image ${JSON.stringify(name)} already present on machine and can be accessed by the pod`;
      emitEvent('Normal', 'Pulled', words);
      return present;
    }
    if (policy === 'Never') {
      const message = `Container image ${JSON.stringify(name)} is not present with pull policy of Never`;
      emitEvent('Warning', 'ErrImageNeverPull', message);
      throw new ImageError('ErrImageNeverPull', message);
    }

    const key = `${podUid(pod)}_${name}`;
    const wait = this.#backoff.remainingSinceUpdate(key);
    if (wait > 0) {
      const message = `Back-off pulling image ${JSON.stringify(name)}`;
      emitEvent('Normal', 'BackOff', message);
      // The status would otherwise lose the cause, often before a client has seen it.
      const cause = this.#failures.get(podUid(pod))?.get(name);
      throw new ImageError('ImagePullBackOff', cause ? `${message}: ErrImagePull: ${cause}` : message, wait);
    }
    emitEvent('Normal', 'Pulling', `Pulling image ${JSON.stringify(name)}`);
    const asked = clock.now();
    try {
      const stalled = `Pulling image ${JSON.stringify(name)} has made no progress for ${STALL_MS / 1000}s; check its registry`;
      const onStall = () => emitEvent('Warning', 'PullStalled', stalled);
      const onWait = () =>
        emitEvent(
          'Normal',
          'PullWaiting',
          `Waiting for another node of this machine to download ${JSON.stringify(name)}`,
        );
      const { found, started } = await this.#pull(image, await credentials(), sandbox, { onStall, onWait });
      allowed.add(found.id);
      const took = `${goMilliseconds(clock.now() - started)} (${goMilliseconds(clock.now() - asked)} including waiting)`;
      emitEvent(
        'Normal',
        'Pulled',
        `Successfully pulled image ${JSON.stringify(name)} in ${took}. Image size: ${found.size} bytes.`,
      );
      this.#backoff.forget(key);
      return found;
    } catch (error) {
      // Kubernetes leaves out the code Unknown, which says nothing.
      const why = error instanceof RpcError && error.code === 'Unknown' ? error.message : rpcMessage(error);
      emitEvent('Warning', 'Failed', `Failed to pull image ${JSON.stringify(name)}: ${why}`);
      this.#backoff.next(key, clock.now());
      getOrCreate(this.#failures, podUid(pod), () => new Map<string, string>()).set(name, why);
      throw new ImageError('ErrImagePull', why, this.#backoff.remainingSinceUpdate(key));
    }
  }

  forget(uid: string): void {
    this.#backoff.forget(`${uid}_`);
    this.#allowed.delete(uid);
    this.#failures.delete(uid);
  }

  async #pull(
    image: string,
    credentials: readonly Credential[],
    sandbox: PodSandboxConfig | undefined,
    report: { readonly onStall: () => void; readonly onWait: () => void },
  ): Promise<{ found: Image; started: number }> {
    const { cri, clock, progress, pullRecords, emulated } = this.#options;
    const cache = this.#options.sharedCache && (await this.#options.sharedCache());
    const auths = credentials.map(({ auth }) => auth);
    // Before the slot, which a wait for another node must not hold.
    const endTurn = cache && (await cache.turn(image, auths, report.onWait));
    let hasSlot = true;
    const freeSlot = () => {
      if (!hasSlot) return;
      hasSlot = false;
      endTurn?.();
      const next = this.#waiting.shift();
      if (next) next();
      else this.#free++;
    };
    // One hung registry must not hold up the pulls from others.
    const onStall = () => {
      report.onStall();
      freeSlot();
    };
    const download = async (credential: Credential | undefined) => {
      const start = (signal?: AbortSignal) => (emulated ?? cri).pullImage(image, credential?.auth, sandbox, signal);
      const found = await cri.imageStatus(
        await (progress ? withWatchdog({ clock, progress, onStall }, start) : start()),
      );
      if (!found) throw new Error(`image ${JSON.stringify(image)} disappeared after it was pulled`);
      this.#options.onPulled?.();
      return found;
    };
    const pull = (credential: Credential | undefined) =>
      cache ? cache.pull(image, credential?.auth, () => download(credential)) : download(credential);
    if (this.#free > 0) this.#free--;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    const started = clock.now();
    try {
      let failure: unknown;
      for (const credential of credentials.length ? credentials : [undefined]) {
        try {
          return { found: await pullRecords.record(image, credential, () => pull(credential)), started };
        } catch (error) {
          failure = error;
        }
      }
      throw failure;
    } finally {
      freeSlot();
    }
  }

  #recordEvent(pod: Pod, user: ImageUser, type: 'Normal' | 'Warning', reason: string, message: string): void {
    const { name, namespace, uid, resourceVersion } = pod.metadata;
    const fieldPath = user.name === undefined ? {} : { fieldPath: containerFieldPath(pod, user.name) };
    const reference = { kind: 'Pod', apiVersion: 'v1', name, namespace, uid, resourceVersion, ...fieldPath };
    this.#options.recorder.event(reference, type, reason, message);
  }
}

/** Go's time.Duration cut to milliseconds: "734ms", "1.5s", "1m2.25s", "0s". */
function goMilliseconds(ms: number): string {
  const whole = Math.max(0, Math.trunc(ms));
  if (whole === 0) return '0s';
  if (whole < 1000) return `${whole}ms`;
  const minutes = Math.floor(whole / 60_000);
  const seconds = (whole % 60_000) / 1000;
  return minutes ? `${minutes}m${seconds}s` : `${seconds}s`;
}
