// Pods keep running on their nodes during a restore, with the data that it replaces.
import { type Pod, pods } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import { controllerOf } from '../../kube/api/machinery/owner-references.ts';
import type { Client } from '../../kube/client/client.ts';

export const isBare = (pod: Pod): boolean => !controllerOf(pod);

/** Deletes nothing while a pod has no controller: that one is the user's to delete, and the others can serve until then. */
export async function stopPods(client: Client, running: readonly Pod[]): Promise<void> {
  if (running.some(isBare)) return;
  for (const { namespace = '', name, uid, deletionTimestamp } of running.map(({ metadata }) => metadata))
    if (!deletionTimestamp)
      await client.resource(pods).delete(namespace, name, { preconditions: { uid } }).catch(unlessNotFound);
}

/** What a restore waits for, or undefined without pods. */
export function describeWait(running: readonly Pod[]): string | undefined {
  const bare = running.filter((pod) => isBare(pod) && !pod.metadata.deletionTimestamp);
  if (bare.length > 0)
    return `the pod ${bare.map(({ metadata }) => metadata.name).join(', ')} uses the data from before the restore; the restore waits until you delete it, and nothing recreates it`;
  const [pod] = running;
  return pod && waitingFor(`the pod ${pod.metadata.name}`, pod.spec.nodeName ?? '');
}

export const waitingFor = (user: string, node: string): string => `waiting for ${user} on node ${node} to release it`;
