// `skiff volume list` and `move`.
import { persistentvolumeclaims } from '../../kube/api/core/v1.gen.ts';
import { HOLD_FOR_RESTORE, holdOf } from '../../kube/api/helpers/local-volumes.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { type ClusterVolume, listClusterVolumes, podsUsingOnce } from './cluster-volumes.ts';
import { type MoveContext, movedFrom, moveVolume } from './move.ts';
import type { Silence } from './old-copy.ts';
import { describeWait } from './stop-pods.ts';
import { copiedTo } from './unfinished-copies.ts';

export async function describeVolumes(client: Client) {
  const podsUsing = podsUsingOnce(client);
  const described = [];
  for (const volume of await listClusterVolumes(client)) {
    const { kind, name, node, size, owner, object } = volume;
    const others = [movedFrom(volume) ?? [], copiedTo(volume)].flat();
    const state = holdOf(object) ?? (others.length > 0 ? `old copy on ${others.join(', ')}` : 'ready');
    // A user who may list volumes need not be allowed to list pods.
    const wait = state === HOLD_FOR_RESTORE ? await podsUsing(volume).then(describeWait, messageOf) : undefined;
    described.push({ name, kind, owner: owner ? `${owner.namespace}/${owner.name}` : '', node, size, state, wait });
  }
  return described;
}

export interface MoveRequest {
  /** Of claims in `namespace`, PersistentVolumes or VolumeSnapshotContents. */
  readonly names: readonly string[];
  readonly namespace: string;
  /** Instead of names: everything on this node. */
  readonly from?: string;
  readonly to: string;
}

/** Goes on after a volume that cannot be moved, and then rejects with all the reasons. */
export async function moveVolumes(context: MoveContext, { names, namespace, from, to }: MoveRequest): Promise<void> {
  const { client, progress, signal } = context;
  const all = await listClusterVolumes(client);
  const chosen = all.filter(
    (one) => from !== undefined && (one.node === from || (one.node === to && movedFrom(one) === from)),
  );
  for (const name of names) chosen.push(await findVolume(client, all, namespace, name));
  if (chosen.length === 0) return progress.say(`Node ${from} has no volumes; see "skiff volume list".`);
  const failures = new Set<string>();
  const shared = { ...context, silentNodes: new Map<string, Silence>() };
  for (const volume of chosen) {
    await moveVolume(shared, volume, to).catch((error: unknown) => failures.add(messageOf(error)));
    if (signal?.aborted) throw new Error('interrupted; no data was lost. Run the command again to finish');
  }
  if (failures.size > 0) throw new Error([...failures].join('\n'));
}

async function findVolume(client: Client, all: readonly ClusterVolume[], namespace: string, name: string) {
  const claim = await client.resource(persistentvolumeclaims).get(namespace, name).catch(unlessNotFound);
  const found = all.find((one) => one.name === (claim ? claim.spec.volumeName : name));
  if (found) return found;
  if (!claim) throw new Error(`there is no claim ${name} in the namespace ${namespace}; see "skiff volume list"`);
  if (!claim.spec.volumeName) throw new Error(`the claim ${name} has no volume yet, so there is nothing to move`);
  throw new Error(`the claim ${name} has a volume that Skiff did not provision, and cannot be moved`);
}
