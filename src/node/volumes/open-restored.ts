// Opens restored volumes to pods. A restored replica would catch up from one that still runs, which undoes the restore.
import { isSimulated } from '../../kube/api/contracts/simulated-usage.ts';
import { type Node, nodes } from '../../kube/api/core/v1.gen.ts';
import {
  HOLD_ANNOTATION,
  HOLD_FOR_REPLICAS,
  HOLD_FOR_RESTORE,
  holdOf,
  WAIT_ANNOTATION,
  waitOf,
} from '../../kube/api/helpers/local-volumes.ts';
import { hasOutOfServiceTaint, isNodeReady, OUT_OF_SERVICE_TAINT } from '../../kube/api/helpers/node-conditions.ts';
import type { Client } from '../../kube/client/client.ts';
import { type ClusterVolume, listClusterVolumes, podsUsingOnce, updateVolume } from './cluster-volumes.ts';
import { describeWait, stopPods } from './stop-pods.ts';
import { type NodeAccess, NodeVolumes } from './transfer/node-volumes.ts';

interface Wait {
  /** Undefined if it is not known, so that all namespaces wait. */
  readonly namespace?: string;
  readonly text: string;
}

const namespaceOf = ({ owner }: ClusterVolume) => owner?.namespace ?? '';
const isClosed = ({ object }: ClusterVolume) => holdOf(object) === HOLD_FOR_REPLICAS;
const hasOldData = ({ kind, object }: ClusterVolume) => kind === 'volume' && holdOf(object) === HOLD_FOR_RESTORE;

/**
 * Opens the restored volumes of each namespace in which no node uses old data, and notes on the others what they wait for.
 * Returns whether all are open. Goes on after a volume that cannot be changed, and then rejects.
 */
export async function openRestored(client: Client, access: NodeAccess): Promise<boolean> {
  const volumes = await listClusterVolumes(client);
  const closed = volumes.filter(isClosed);
  if (closed.length === 0) return true;
  const namespaces = new Set(closed.map(namespaceOf));
  const held = volumes.filter((one) => (isClosed(one) || hasOldData(one)) && namespaces.has(namespaceOf(one)));
  const known = new Set(volumes.map(({ directory }) => directory));
  const podsUsing = podsUsingOnce(client);

  // Every node is asked: since the backup, a volume may have moved there, or a replica with a new volume may have started.
  async function stopUsersOn(name: string): Promise<Wait[]> {
    const node = new NodeVolumes(access, name);
    const waits: Wait[] = [];
    for (const directory of (await node.list()) ?? held.map((one) => one.directory)) {
      const volume = held.find((one) => one.directory === directory);
      if (!volume && known.has(directory)) continue;
      const { user } = await node.stat(directory);
      if (!user) continue;
      const running = volume ? (await podsUsing(volume)).filter(({ spec }) => spec.nodeName === name) : [];
      // The wait names the pod, and the next pass tries again. The kubelet stops the pods that the backup lacks.
      await stopPods(client, running).catch(() => {});
      const text = describeWait(running) ?? `${user} on node ${name} still uses ${directory} from before the restore`;
      waits.push({ namespace: volume && namespaceOf(volume), text });
    }
    return waits;
  }

  const ask = (node: Node) => stopUsersOn(node.metadata.name).catch(() => waitsForSilent(node, held));
  const real = (await client.resource(nodes).list('')).items.filter((node) => !isSimulated(node));
  const waits = (await Promise.all(real.map(ask))).flat();
  access.signal?.throwIfAborted();
  let failure: unknown;
  for (const volume of closed) {
    const wait = waits.find(({ namespace = namespaceOf(volume) }) => namespace === namespaceOf(volume));
    if (wait && wait.text === waitOf(volume.object)) continue;
    const annotations = { [HOLD_ANNOTATION]: wait ? HOLD_FOR_REPLICAS : null, [WAIT_ANNOTATION]: wait?.text ?? null };
    await updateVolume(client, volume, annotations).catch((error: unknown) => {
      failure ??= error;
    });
  }
  if (failure) throw failure;
  return waits.length === 0;
}

/** Containers outlive their agent, so only the user can say that a node with old data is down. */
function waitsForSilent(node: Node, held: readonly ClusterVolume[]): Wait[] {
  const { name } = node.metadata;
  if (hasOutOfServiceTaint(node)) return [];
  const text = `node ${name} does not answer, and a replica there could undo the restore. Start Skiff there; or, once its machine is off, run: kubectl taint node ${name} ${OUT_OF_SERVICE_TAINT}:NoExecute`;
  if (isNodeReady(node)) return [{ text }];
  return held
    .filter((one) => one.node === name && hasOldData(one))
    .map((one) => ({ namespace: namespaceOf(one), text }));
}
