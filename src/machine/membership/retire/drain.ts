import { type Node, nodes, type Pod, persistentvolumes, pods } from '../../../kube/api/core/v1.gen.ts';
import { evictionOf } from '../../../kube/api/helpers/drain.ts';
import { isNodeReady } from '../../../kube/api/helpers/node-conditions.ts';
import { claimNamesOf } from '../../../kube/api/helpers/persistent-volumes.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { uniqueVolumeName } from '../../../kube/api/helpers/volume-attachments.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import { inParallel } from '../../../lib/async/in-parallel.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { needsEviction, podName } from './plan.ts';

export const podsOn = async (client: Client, node: string): Promise<readonly Pod[]> =>
  (await client.resource(pods).list('', { fieldSelector: `spec.nodeName=${node}` })).items;

/** For a node whose kubelet will not confirm that its pods have stopped. */
export async function deleteNodeAndPods(client: Client, node: string): Promise<void> {
  // Before its pods, which a DaemonSet would create again.
  await client.resource(nodes).delete('', node).catch(unlessNotFound);
  await inParallel(await podsOn(client, node), ({ metadata: { namespace = '', name, uid } }) =>
    client
      .resource(pods)
      .delete(namespace, name, { gracePeriodSeconds: 0, preconditions: { uid } })
      .catch(unlessNotFound),
  );
}

/** Cordons the nodes, and tries once to evict each of their pods. Returns the pods and volumes that are not gone, with the reasons. */
export async function evictPods(client: Client, names: readonly string[]): Promise<string[]> {
  const cordon = { type: 'merge', body: { spec: { unschedulable: true } } } as const;
  const cordoned = await Promise.all(names.map((name) => client.resource(nodes).patch('', name, cordon)));
  const running = cordoned.filter(isNodeReady).map(({ metadata }) => metadata.name);
  const all = (await Promise.all(names.map((name) => podsOn(client, name)))).flat();
  const awaited: string[] = [];
  await inParallel(all.filter(needsEviction), async (pod) => {
    const refusal = pod.metadata.deletionTimestamp ? undefined : await evict(client, pod);
    if (refusal) awaited.push(`${podName(pod)}: ${refusal}`);
    // A dead machine never reports that a pod has stopped.
    else if (running.includes(pod.spec.nodeName ?? '')) awaited.push(`${podName(pod)} to stop`);
  });
  return (awaited.length > 0 ? awaited : await stillStaged(client, cordoned.filter(isNodeReady), all)).sort();
}

/** The CSI volumes whose pods have gone. The kubelet unstages them afterwards, and only then are they detached. */
async function stillStaged(client: Client, running: readonly Node[], remaining: readonly Pod[]): Promise<string[]> {
  const inUse = new Set(running.flatMap(({ status }) => status.volumesInUse ?? []));
  if (inUse.size === 0) return [];
  const claims = new Set(
    remaining
      .filter((pod) => !isPodTerminal(pod))
      .flatMap((pod) => claimNamesOf(pod).map((name) => `${pod.metadata.namespace}/${name}`)),
  );
  return (await client.resource(persistentvolumes).list('')).items
    .filter(({ spec: { csi } }) => csi && inUse.has(uniqueVolumeName(csi.driver, csi.volumeHandle)))
    .filter(({ spec: { claimRef } }) => !claims.has(`${claimRef?.namespace}/${claimRef?.name}`))
    .map(({ metadata }) => `volume ${metadata.name} to be unstaged`);
}

/** Returns why the pod stays, such as its PodDisruptionBudget. */
function evict(client: Client, pod: Pod): Promise<string | undefined> {
  const { namespace = '', name } = pod.metadata;
  return client
    .resource(pods)
    .createSubresource(namespace, name, 'eviction', evictionOf(pod))
    .catch(unlessNotFound)
    .then(() => undefined, messageOf);
}
