import { type Node, nodes } from '../../../../kube/api/core/v1.gen.ts';
import { attachmentName, uniqueVolumeName } from '../../../../kube/api/helpers/volume-attachments.ts';
import { volumeattachments } from '../../../../kube/api/storage/v1.gen.ts';
import type { Client } from '../../../../kube/client/client.ts';
import type { Informer } from '../../../../kube/client/informer.ts';
import type { Clock } from '../../../../lib/async/clock.ts';
import type { VolumeRecord } from './records.ts';

/** The kubelet's timeout for attaching and mounting a pod's volumes. */
const TIMEOUT = 123_000;

/** A volume was not attached to the node in time. */
export class NotAttachedError extends Error {
  override readonly name = 'NotAttachedError';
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

  /** Resolves with the publish context once the volume is attached. */
  async wait(driver: string, handle: string, signal: AbortSignal): Promise<Readonly<Record<string, string>>> {
    const name = uniqueVolumeName(driver, handle);
    await this.#use(name, true);
    await this.#untilAttached(name, signal);
    const attachment = attachmentName(driver, handle, this.#nodeName);
    return (await this.#client.resource(volumeattachments).get('', attachment)).status.attachmentMetadata ?? {};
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

  async #untilAttached(name: string, signal: AbortSignal): Promise<void> {
    const isAttached = (node: Node | undefined) => node?.status.volumesAttached?.some((one) => one.name === name);
    if (isAttached(this.#nodes.store.get('', this.#nodeName))) return;
    let remove = () => {};
    const attached = new Promise<void>((resolve) => {
      const check = (node: Node) => {
        if (node.metadata.name === this.#nodeName && isAttached(node)) resolve();
      };
      remove = this.#nodes.addHandler({ onAdd: check, onUpdate: (_, node) => check(node) });
    });
    const over = new AbortController();
    const timeout = this.#clock.sleep(TIMEOUT, over.signal).then(() => {
      if (!over.signal.aborted) throw new NotAttachedError();
    });
    const aborted = new Promise<never>((_, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason), { once: true, signal: over.signal });
    });
    try {
      if (signal.aborted) throw signal.reason;
      await Promise.race([attached, timeout, aborted]);
    } finally {
      remove();
      over.abort();
    }
  }
}
