import { type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import { controllerOf } from '../../kube/api/machinery/owner-references.ts';
import type { Client } from '../../kube/client/client.ts';

export const isBare = (pod: Pod): boolean => !controllerOf(pod);

/** Pods kept running on their nodes during the restore. Those that a controller replaces are deleted; the others are the user's. */
export async function stopPods(client: Client, running: readonly Pod[], node: string, user: string): Promise<string> {
  const bare = running.filter(isBare);
  if (bare.length > 0)
    return `the pod ${bare.map(({ metadata }) => metadata.name).join(', ')} uses the data from before the restore; the restore waits until you delete it, and nothing recreates it`;
  for (const { namespace = '', name, uid, deletionTimestamp } of running.map(({ metadata }) => metadata))
    if (!deletionTimestamp)
      await client.resource(pods).delete(namespace, name, { preconditions: { uid } }).catch(unlessNotFound);
  return `waiting for ${user} on node ${node} to release it`;
}
