// Opens restored volumes to pods. A restored replica would catch up from one that still runs, which undoes the restore.
import { HOLD_ANNOTATION, HOLD_FOR_REPLICAS, holdOf } from '../../kube/api/helpers/local-volumes.ts';
import type { Client } from '../../kube/client/client.ts';
import type { Logger } from '../../lib/log.ts';
import { type ClusterVolume, type PodsUsing, podsUsingOnce, updateVolume } from './cluster-volumes.ts';
import { isBare, stopPods } from './stop-pods.ts';
import { type NodeAccess, NodeVolumes } from './transfer/node-volumes.ts';

/** A node counts as down once it has not answered for this long. */
const RECONNECT_MS = 60_000;
/** In `silentSince`, a node that has been reported as down. */
const GIVEN_UP = -Infinity;

export interface OpenOptions {
  readonly client: Client;
  readonly access: NodeAccess;
  readonly log: Logger;
  /** By node, the time of its first failure since it last answered. The caller keeps it between calls. */
  readonly silentSince: Map<string, number>;
}

const namespaceOf = ({ owner }: ClusterVolume) => owner?.namespace;

/**
 * Opens the restored ones of `volumes`, except in a namespace where a pod uses the old data of an `unsent` one. Goes on
 * after a volume that cannot be opened, and then rejects.
 */
export async function openRestored(
  options: OpenOptions,
  volumes: readonly ClusterVolume[],
  unsent: readonly ClusterVolume[],
): Promise<void> {
  const { client } = options;
  const closed = Map.groupBy(
    volumes.filter(({ object }) => holdOf(object) === HOLD_FOR_REPLICAS),
    namespaceOf,
  );
  let failure: unknown;
  const openExcept = async (blocking: readonly ClusterVolume[]) => {
    const blocked = new Set(blocking.map(namespaceOf));
    for (const [namespace, some] of closed) {
      if (blocked.has(namespace)) continue;
      for (const volume of some)
        await updateVolume(client, volume, { [HOLD_ANNOTATION]: null }).catch((error: unknown) => {
          failure ??= error;
        });
      closed.delete(namespace);
    }
  };
  const old = unsent.filter((volume) => volume.kind === 'volume' && closed.has(namespaceOf(volume)));
  // Asking a node can take until its timeout, which other namespaces need not wait for.
  await openExcept(old);
  const podsUsing = podsUsingOnce(client);
  const byNode = [...Map.groupBy(old, ({ node }) => node)];
  await openExcept((await Promise.all(byNode.map(([node, some]) => stopUsers(options, node, some, podsUsing)))).flat());
  if (failure) throw failure;
}

/** Returns the volumes to wait for. A pod without a controller is not waited for, since it may run for ever. */
async function stopUsers(
  { client, access, log, silentSince }: OpenOptions,
  node: string,
  volumes: readonly ClusterVolume[],
  podsUsing: PodsUsing,
): Promise<readonly ClusterVolume[]> {
  const since = silentSince.get(node) ?? access.clock.now();
  const inUse: ClusterVolume[] = [];
  for (const volume of volumes) {
    // The delivery reports the failures of this function.
    const state = await new NodeVolumes(access, node).stat(volume.directory).catch(() => undefined);
    access.signal?.throwIfAborted();
    if (!state) {
      silentSince.set(node, since);
      if (access.clock.now() < since + RECONNECT_MS) return volumes;
      silentSince.set(node, GIVEN_UP);
      if (since !== GIVEN_UP)
        log.warn({ node }, 'not waiting for the pods of a node that does not answer, which may still use old data');
      return inUse;
    }
    if (!state.user) continue;
    const running = await podsUsing(volume);
    if (running.some(isBare)) continue;
    await stopPods(client, running).catch(() => {});
    inUse.push(volume);
  }
  silentSince.delete(node);
  return inUse;
}
