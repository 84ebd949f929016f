// Opens restored volumes to pods. A restored replica would catch up from one that still runs, which undoes the restore.
import { HOLD_ANNOTATION, HOLD_FOR_REPLICAS, holdOf } from '../../kube/api/helpers/local-volumes.ts';
import type { Client } from '../../kube/client/client.ts';
import { type ClusterVolume, podsUsing, updateVolume } from './cluster-volumes.ts';
import { isBare, stopPods } from './stop-pods.ts';
import { type NodeAccess, NodeVolumes } from './transfer/node-volumes.ts';

export interface OpenOptions {
  readonly client: Client;
  readonly access: NodeAccess;
  /** Whether a node that does not answer may still be reconnecting to the restored server. */
  readonly awaitsSilentNodes: boolean;
}

const namespaceOf = ({ owner }: ClusterVolume) => owner?.namespace;

/** Opens the restored ones of `volumes`, except in a namespace where a pod uses the old data of an `unsent` one. */
export async function openRestored(
  options: OpenOptions,
  volumes: readonly ClusterVolume[],
  unsent: readonly ClusterVolume[],
): Promise<void> {
  const closed = Map.groupBy(
    volumes.filter(({ object }) => holdOf(object) === HOLD_FOR_REPLICAS),
    namespaceOf,
  );
  const openExcept = async (blocking: readonly ClusterVolume[]) => {
    const blocked = new Set(blocking.map(namespaceOf));
    for (const [namespace, some] of closed) {
      if (blocked.has(namespace)) continue;
      for (const volume of some) await updateVolume(options.client, volume, { [HOLD_ANNOTATION]: null });
      closed.delete(namespace);
    }
  };
  const old = unsent.filter((volume) => volume.kind === 'volume' && closed.has(namespaceOf(volume)));
  // Asking a node can take until its timeout, which other namespaces need not wait for.
  await openExcept(old);
  const byNode = [...Map.groupBy(old, ({ node }) => node)];
  await openExcept((await Promise.all(byNode.map(([node, some]) => stopUsers(options, node, some)))).flat());
}

/** Returns the volumes to wait for. A pod without a controller is not waited for, since it may run for ever. */
async function stopUsers(
  { client, access, awaitsSilentNodes }: OpenOptions,
  nodeName: string,
  volumes: readonly ClusterVolume[],
): Promise<readonly ClusterVolume[]> {
  const node = new NodeVolumes(access, nodeName);
  const inUse: ClusterVolume[] = [];
  for (const volume of volumes) {
    // The delivery reports the node's failure.
    const state = await node.stat(volume.directory).catch(() => undefined);
    access.signal?.throwIfAborted();
    if (!state) return awaitsSilentNodes ? volumes : inUse;
    if (!state.user) continue;
    const running = await podsUsing(client, volume);
    if (running.some(isBare)) continue;
    await stopPods(client, running, volume.node, state.user);
    inUse.push(volume);
  }
  return inUse;
}
