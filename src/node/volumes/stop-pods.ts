import { type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import { type ClusterVolume, podsUsing } from './cluster-volumes.ts';

export const isBare = ({ metadata }: Pod): boolean => !metadata.ownerReferences?.some(({ controller }) => controller);

/** Pods kept running on their nodes during the restore. Those that a controller replaces are deleted; the others are the user's. */
export async function stopPods(client: Client, volume: ClusterVolume, user: string): Promise<string> {
  const running = await podsUsing(client, volume);
  const bare = running.filter(isBare);
  if (bare.length > 0)
    return `the pod ${bare.map(({ metadata }) => metadata.name).join(', ')} uses the data from before the restore; the restore waits until you delete it, and nothing recreates it`;
  for (const { namespace = '', name, uid, deletionTimestamp } of running.map(({ metadata }) => metadata))
    if (!deletionTimestamp)
      await client.resource(pods).delete(namespace, name, { preconditions: { uid } }).catch(unlessNotFound);
  return `waiting for ${user} on node ${volume.node} to release it`;
}
