import { SIMULATED_LABEL } from '../../kube/api/contracts/simulated-usage.ts';
import { nodes } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';
import type { Minor } from '../../lib/kubernetes-version.ts';
import { startSimulatedNodes } from '../../node/kubelet/exports.ts';
import type { Runtime } from './runtime.ts';

/** `skiff simulate` has another default, and so can add more nodes. */
const SIMULATED_NODE_GROUP = 'simulated-node';

/** The nodes of `skiff up --driver simulated`. */
export async function startOwnNodes(
  count: number,
  cluster: { readonly client: Client; readonly informers: InformerFactory; readonly minor: Minor },
  { manager, clock, log }: Runtime,
): Promise<void> {
  const api = cluster.client.resource(nodes);
  // The count may have been higher before.
  for (const { metadata } of (await api.list('', { labelSelector: SIMULATED_LABEL })).items) {
    const index = new RegExp(`^${SIMULATED_NODE_GROUP}-(\\d+)$`).exec(metadata.name)?.[1];
    if (Number(index) >= count) await api.delete('', metadata.name).catch(unlessNotFound);
  }
  const nodeGroups = [{ name: SIMULATED_NODE_GROUP, count }];
  manager.add('simulated-nodes', await startSimulatedNodes({ ...cluster, clock, log, nodeGroups }));
}
