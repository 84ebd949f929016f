import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import type { AuthConfig } from '../cri/types.ts';
import { fullImageName, parseImageName, repositoryOf } from '../oci/image-name.ts';
import type { ContentStore } from './content-store.ts';
import type { CacheDirectory } from './directory.ts';
import type { Entry } from './eviction.ts';
import { takeTurn } from './turns.ts';
import { publicVault, type Vault, vaultOf } from './vault.ts';

/** If the agent dies during a pull, containerd frees the blobs after this long. */
const LEASE_MS = 3_600_000;

export interface CachedPullsOptions {
  readonly directory: CacheDirectory;
  readonly content: Pick<ContentStore, 'blobsOf' | 'fileOf' | 'has' | 'lease' | 'endLease' | 'write'>;
  /** See `nodeLogins`. */
  readonly nodeLogins: (registry: string) => Promise<readonly string[]>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Gives pulls the blobs that the cache has, and adds theirs. No failure of the cache fails a pull. */
export class CachedPulls {
  readonly #options: CachedPullsOptions;
  /** The ends of this node's turns and waits, by image. */
  readonly #turns = new Map<string, Promise<void>>();
  /** By image, so that several pods do not copy the same blobs. */
  readonly #copies = new Map<string, Promise<unknown>>();
  /** The newest one, since deriving its key is slow on purpose. */
  #lastVault: { readonly login: string; readonly vault: Promise<Vault> } | undefined;

  constructor(options: CachedPullsOptions) {
    this.#options = options;
  }

  /** Waits while another pod or node downloads the image. Call the result once the pull has ended or stalled. */
  async turn(name: string, auths: readonly AuthConfig[], onWait: () => void): Promise<() => void> {
    const { directory, clock } = this.#options;
    const image = fullImageName(name);
    const isMissing = await this.#try(image, 'read', async () => {
      if (directory.limit() === 0) return false;
      const vaults = [publicVault];
      for (const auth of auths.length > 0 ? auths : [undefined]) vaults.push(await this.#vault(image, auth));
      for (const entry of vaults.flatMap((vault) => directory.entry(image, vault) ?? []))
        if (await directory.isComplete(entry)) return false;
      return true;
    });
    const current = this.#turns.get(image);
    if (!isMissing || current) {
      if (isMissing) await current;
      return () => {};
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#turns.set(image, promise);
    const unlock = await this.#try(image, 'lock', () => takeTurn(directory.path, image, clock, onWait));
    return () => {
      if (this.#turns.get(image) !== promise) return;
      this.#turns.delete(image);
      unlock?.();
      resolve();
    };
  }

  /** Runs `pull`, which asks the registry as always. The image is in the cache before this returns. */
  async pull<T extends { readonly id: string }>(
    name: string,
    auth: AuthConfig | undefined,
    pull: () => Promise<T>,
  ): Promise<T> {
    const { content, directory, clock } = this.#options;
    const image = fullImageName(name);
    const vault = await this.#try(image, 'read', async () =>
      directory.limit() > 0 ? this.#vault(image, auth) : undefined,
    );
    if (!vault) return pull();
    let lease: Promise<string> | undefined;
    const leased = () => {
      lease ??= content.lease(clock.now() + LEASE_MS);
      return lease;
    };
    try {
      await this.#try(image, 'read', () => this.#inOrder(image, () => this.#offer(image, vault, leased)));
      const pulled = await pull();
      await this.#try(image, 'write', () => this.#inOrder(image, () => this.#keep(image, pulled.id, vault)));
      return pulled;
    } finally {
      await lease?.then((id) => content.endLease(id)).catch(() => {});
    }
  }

  async #vault(image: string, auth: AuthConfig | undefined): Promise<Vault> {
    const { domain } = parseImageName(image);
    const logins = [...(auth ? [JSON.stringify(auth)] : []), ...(await this.#options.nodeLogins(domain))];
    if (logins.length === 0) return publicVault;
    const login = JSON.stringify([domain, logins]);
    if (this.#lastVault?.login !== login) this.#lastVault = { login, vault: vaultOf(domain, login) };
    return this.#lastVault.vault;
  }

  /** The image, or else the one of its repository that was used last, which often has layers in common with it. */
  async #bestEntry(image: string, vaults: readonly Vault[]): Promise<Entry | undefined> {
    const { directory } = this.#options;
    const [exact] = vaults.flatMap((vault) => directory.entry(image, vault) ?? []);
    if (exact) return exact;
    const related = (await directory.entries())
      .filter(
        (entry) => repositoryOf(entry.image) === repositoryOf(image) && vaults.some(({ id }) => id === entry.vault),
      )
      .sort((a, b) => b.usedAt - a.usedAt);
    return related.find(({ blobs }) => blobs.some(({ digest }) => image.endsWith(`@${digest}`))) ?? related[0];
  }

  async #offer(image: string, own: Vault, leased: () => Promise<string>): Promise<void> {
    const { content, directory, log } = this.#options;
    const entry = await this.#bestEntry(image, [own, publicVault]);
    const vault = entry?.vault === own.id ? own : publicVault;
    for (const blob of entry?.blobs ?? []) {
      if (!(await directory.has(blob)) || (await content.has(blob))) continue;
      await content.write(await leased(), blob, directory.read(blob, vault)).catch((error: unknown) => {
        log.warn({ image, blob: blob.digest, why: messageOf(error) }, 'dropped a blob from the image cache');
        return directory.discard(blob);
      });
    }
  }

  async #keep(image: string, id: string, own: Vault): Promise<void> {
    const { content, directory, log } = this.#options;
    const found = await content.blobsOf(image);
    // The name may belong to another image by now, such as a loaded one.
    if (!found.some(({ digest }) => digest === id)) return;
    // A login adds nothing to an image that anyone could pull.
    const open = new Set(directory.entry(image, publicVault)?.blobs.map(({ digest }) => digest));
    const vault = found.every(({ digest }) => open.has(digest)) ? publicVault : own;
    const blobs = found.map((blob) => ({ ...blob, file: vault.fileOf(blob.digest) }));
    if (!(await directory.add({ image, vault: vault.id, blobs }, vault, (digest) => content.fileOf(digest))))
      log.warn({ image }, 'the image does not fit into the image cache: see "skiff image cache"');
  }

  async #inOrder(image: string, work: () => Promise<void>): Promise<void> {
    const done = (this.#copies.get(image) ?? Promise.resolve()).then(work, work);
    this.#copies.set(image, done);
    try {
      await done;
    } finally {
      if (this.#copies.get(image) === done) this.#copies.delete(image);
    }
  }

  async #try<T>(image: string, verb: string, work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      // A TOML error quotes its file, which may hold a password.
      const [why] = messageOf(error).split('\n');
      this.#options.log.warn({ image, why }, `cannot ${verb} the image cache; the pull goes on without it`);
      return undefined;
    }
  }
}
