// CRI takes only the node's own platform from an index, but any manifest that is named by its digest.
import { randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { text } from 'node:stream/consumers';
import * as v from 'valibot';
import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { validateJson } from '../../../lib/validate.ts';
import { contentPath } from '../containerd/content-path.ts';
import type { ImageStore } from '../containerd/image-store.ts';
import type { Leases } from '../containerd/orphaned-snapshots.ts';
import type { CriClient } from '../cri/client.ts';
import type { AuthConfig, Image, PodSandboxConfig } from '../cri/types.ts';
import { variantFor, variantsIn } from '../oci/image-index.ts';
import { fullImageName, repositoryOf } from '../oci/image-name.ts';
import { untilCriSynced } from './load.ts';

const MAX_BLOB_BYTES = 4 << 20;
/** If the agent dies, containerd ends the lease after this long. */
const LEASE_MS = 3_600_000;

export interface EmulatedImagesOptions {
  readonly architecture: string;
  readonly containerdDir: string;
  readonly cri: Pick<CriClient, 'imageStatus' | 'pullImage'>;
  readonly store: Pick<ImageStore, 'list' | 'put'>;
  readonly leases: Pick<Leases, 'create' | 'resources' | 'delete'>;
  readonly clock: Clock;
}

/** The images of the architecture that this node emulates. */
export class EmulatedImages {
  readonly #options: EmulatedImagesOptions;

  constructor(options: EmulatedImagesOptions) {
    this.#options = options;
  }

  async isEmulated({ id }: Image): Promise<boolean> {
    const { architecture } = validateJson(v.object({ architecture: v.optional(v.string()) }), await this.#read(id));
    return architecture !== undefined && architecture === this.#options.architecture;
  }

  /** The name of the emulated variant of an image that the node has, if its index lists one. */
  async variantOf(name: string): Promise<string | undefined> {
    const target = await this.#targetOf(name);
    return target && this.#variantIn(target.digest, name);
  }

  /** Like CRI's. If the image has no variant for the node itself, the emulated one gets its name. */
  async pullImage(
    name: string,
    auth: AuthConfig | undefined,
    sandbox?: PodSandboxConfig,
    signal?: AbortSignal,
  ): Promise<string> {
    const { cri, store } = this.#options;
    const pull = (image: string, lease?: string) => cri.pullImage(image, auth, sandbox, signal, lease);
    try {
      return await pull(name);
    } catch (error) {
      const variant = lacksPlatform(error) && (await this.#askRegistry(name, pull));
      if (!variant) throw error;
      const id = await pull(variant);
      const target = await this.#targetOf(variant);
      if (!target) throw new Error(`image ${JSON.stringify(variant)} disappeared after it was pulled`);
      await store.put({ name: fullImageName(name), target, labels: {} });
      await untilCriSynced(async () => (await cri.imageStatus(name))?.id === id);
      return id;
    }
  }

  /** Repeats the failed pull under a lease, which keeps the index. containerd's mirrors, logins and CAs thus apply. */
  async #askRegistry(name: string, pull: (image: string, lease: string) => Promise<string>) {
    const { leases, clock } = this.#options;
    const lease = `skiff-index-${randomUUID()}`;
    await leases.create(lease, { 'containerd.io/gc.expire': new Date(clock.now() + LEASE_MS).toISOString() });
    try {
      await pull(name, lease).catch((error: unknown) => {
        if (!lacksPlatform(error)) throw error;
      });
      const index = (await leases.resources(lease)).find(({ type }) => type === 'content');
      return index && (await this.#variantIn(index.id, name));
    } finally {
      await leases.delete(lease);
    }
  }

  async #variantIn(index: string, name: string): Promise<string | undefined> {
    const variant = variantFor(variantsIn(await this.#read(index)), this.#options.architecture);
    return variant && `${repositoryOf(name)}@${variant.digest}`;
  }

  async #targetOf(name: string) {
    const qualified = fullImageName(name);
    return (await this.#options.store.list()).find((record) => record.name === qualified)?.target;
  }

  #read(digest: string): Promise<string> {
    return text(createReadStream(contentPath(this.#options.containerdDir, digest), { end: MAX_BLOB_BYTES }));
  }
}

const lacksPlatform = (error: unknown) => messageOf(error).includes('no match for platform');
