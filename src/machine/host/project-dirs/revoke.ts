// Takes a path away from a namespace once none of its workloads names it.
import type { FileHandle } from 'node:fs/promises';
import { flock } from '../../../lib/fs/flock.ts';
import { hasGrants, keepGrantsFor, openGrantLock } from './grants.ts';

const LOCK_TIMEOUT_SECONDS = 60;

/** A command grants its paths long before it creates the workloads, so it holds them until it is done or has ended. */
export class GrantHolder {
  readonly #dataDir: string;
  readonly #held = new Map<string, FileHandle[]>();

  constructor(dataDir: string) {
    this.#dataDir = dataDir;
  }

  async hold(namespace: string): Promise<void> {
    const lock = await openGrantLock(this.#dataDir, namespace);
    this.#held.set(namespace, [...(this.#held.get(namespace) ?? []), lock]);
    if (!(await flock(lock.fd, ['--shared', `--timeout=${LOCK_TIMEOUT_SECONDS}`])))
      throw new Error(`another command is changing the paths that namespace ${namespace} may mount: try again`);
  }

  /** Ends one `hold`, if there is any. While others hold the paths, the last of them revokes. */
  async release(namespace: string, pathsInUse: () => Promise<readonly string[]>): Promise<void> {
    await this.#held.get(namespace)?.pop()?.close();
    if (!hasGrants(this.#dataDir, namespace)) return;
    await using lock = await openGrantLock(this.#dataDir, namespace);
    if (await flock(lock.fd, ['--exclusive', '--nonblock']))
      keepGrantsFor(this.#dataDir, namespace, await pathsInUse());
  }
}
