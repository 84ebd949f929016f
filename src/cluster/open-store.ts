import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { LmdbStore } from '../store/lmdb.ts';
import type { Store } from '../store/store.ts';
import type { Clock } from '../utils/clock.ts';
import type { Logger } from '../utils/log.ts';
import { type EtcdFlags, openEtcd, usesEtcd } from './open-etcd.ts';

export type { EtcdFlags };

export interface OpenedStore {
  readonly store: Store;
  /** Other API servers may use it, too. */
  readonly shared: boolean;
  /** How much it takes, where that can be seen from here. */
  readonly bytes: () => number;
  /** Resolves when etcd was restored and the store must be reopened. */
  readonly invalidated?: Promise<Error>;
}

/** The embedded store, or etcd where the flags name its servers. `directory` is for the embedded one. */
export async function openStore(
  flags: EtcdFlags,
  directory: string,
  options: { readonly clock: Clock; readonly log: Logger },
): Promise<OpenedStore> {
  if (!usesEtcd(flags)) {
    const store = await LmdbStore.open({ path: directory, ...options });
    return { store, shared: false, bytes: () => directoryBytes(directory) };
  }
  const store = await openEtcd(flags, options);
  return { store, shared: true, bytes: () => 0, invalidated: store.invalidated };
}

/** Bytes of the files in a directory. */
function directoryBytes(path: string): number {
  return readdirSync(path).reduce((sum, name) => sum + statSync(join(path, name)).size, 0);
}
