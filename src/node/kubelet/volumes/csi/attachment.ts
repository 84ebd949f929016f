import { type Node, nodes } from '../../../../kube/api/core/v1.gen.ts';
import { attachmentName, uniqueVolumeName } from '../../../../kube/api/helpers/volume-attachments.ts';
import { unlessNotFound } from '../../../../kube/api/machinery/errors.ts';
import { type VolumeAttachment, volumeattachments } from '../../../../kube/api/storage/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import type { Informer } from '../../../../kube/client/informer.ts';
import type { Clock } from '../../../../lib/async/clock.ts';
import type { VolumeRecord } from './records.ts';

/** The kubelet's timeout for attaching and mounting a pod's volumes. */
const TIMEOUT = 123_000;
/** How often a waiting mount asks whether it still needs the attachment. */
const RECHECK_MS = 10_000;
/** The gRPC status code. */
const RESOURCE_EXHAUSTED = 8;

/** A volume was not attached to the node in time. */
export class NotAttachedError extends Error {
  override readonly name = 'NotAttachedError';
  /** The driver cannot attach more volumes to the node. */
  readonly isOverLimit: boolean;

  constructor({ isOverLimit = false } = {}) {
    super();
    this.isOverLimit = isOverLimit;
  }
}

/**
 * Coordinates with the attach/detach controller through the Node's status: `volumesInUse` prevents a detach, and
 * `volumesAttached` allows a mount.
 */
export class Attachments {
  readonly #client: Client;
  readonly #nodes: Informer<Node>;
  readonly #nodeName: string;
  readonly #clock: Clock;
  readonly #inUse: Set<string>;
  #writing: Promise<void> = Promise.resolve();

  /** `inUse`: volumes left mounted by an earlier agent. */
  constructor(options: {
    readonly client: Client;
    readonly nodes: Informer<Node>;
    readonly nodeName: string;
    readonly clock: Clock;
    readonly inUse: readonly Pick<VolumeRecord, 'driverName' | 'volumeHandle'>[];
  }) {
    this.#client = options.client;
    this.#nodes = options.nodes;
    this.#nodeName = options.nodeName;
    this.#clock = options.clock;
    this.#inUse = new Set(
      options.inUse.map(({ driverName, volumeHandle }) => uniqueVolumeName(driverName, volumeHandle)),
    );
  }

  /** Resolves with the publish context once the volume is attached, or with undefined once that is not required. */
  async wait(
    driver: string,
    handle: string,
    isRequired: () => Promise<boolean>,
    signal: AbortSignal,
  ): Promise<Readonly<Record<string, string>> | undefined> {
    const name = uniqueVolumeName(driver, handle);
    const deadline = this.#clock.now() + TIMEOUT;
    await this.#use(name, true);
    for (;;) {
      const isAttached = await this.#untilAttached(name, Math.min(RECHECK_MS, deadline - this.#clock.now()), signal);
      if (!(await isRequired())) return undefined;
      if (isAttached) return (await this.#get(driver, handle)).status.attachmentMetadata ?? {};
      if (this.#clock.now() >= deadline) throw new NotAttachedError();
    }
  }

  /** Whether the driver's last attempt to attach the volume failed with ResourceExhausted. */
  async isExhausted(driver: string, handle: string): Promise<boolean> {
    const attachment = await this.#get(driver, handle).catch(unlessNotFound);
    return attachment?.status.attachError?.errorCode === RESOURCE_EXHAUSTED;
  }

  #get(driver: string, handle: string): Promise<VolumeAttachment> {
    return this.#client.resource(volumeattachments).get('', attachmentName(driver, handle, this.#nodeName));
  }

  isInUse(driver: string, handle: string): boolean {
    return this.#inUse.has(uniqueVolumeName(driver, handle));
  }

  /** Removes an unmounted volume from `volumesInUse`, so that it can be detached. */
  release(driver: string, handle: string): Promise<void> {
    return this.#use(uniqueVolumeName(driver, handle), false);
  }

  #use(name: string, isUsed: boolean): Promise<void> {
    if (this.#inUse.has(name) === isUsed) return this.#writing;
    if (isUsed) this.#inUse.add(name);
    else this.#inUse.delete(name);
    return this.#write();
  }

  /** Corrects status.volumesInUse: a missing entry lets a mounted volume be detached, and a stale one blocks a detach. */
  async repair({ metadata, status }: Node): Promise<void> {
    if (metadata.name !== this.#nodeName) return;
    const listed = status.volumesInUse ?? [];
    if (listed.length !== this.#inUse.size || [...this.#inUse].some((name) => !listed.includes(name)))
      await this.#write();
  }

  #write(): Promise<void> {
    const write = async () => {
      const body = { status: { volumesInUse: [...this.#inUse].sort() } };
      await this.#client.resource(nodes).patch('', this.#nodeName, { type: 'merge', body }, { subresource: 'status' });
    };
    this.#writing = this.#writing.then(write, write);
    return this.#writing;
  }

  /** Returns false if the volume is not attached within `ms`. */
  async #untilAttached(name: string, ms: number, signal: AbortSignal): Promise<boolean> {
    const isAttached = () =>
      this.#nodes.store.get('', this.#nodeName)?.status.volumesAttached?.some((one) => one.name === name) ?? false;
    if (isAttached()) return true;
    const attached = new AbortController();
    const check = () => isAttached() && attached.abort();
    const remove = this.#nodes.addHandler({ onAdd: check, onUpdate: check });
    await this.#clock.sleep(Math.max(0, ms), AbortSignal.any([signal, attached.signal]));
    remove();
    signal.throwIfAborted();
    return isAttached();
  }
}
