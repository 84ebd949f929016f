import { countIncluding, REMOVE_ANNOTATION, SIMULATED_NODE_GROUP } from '../../kube/api/contracts/simulated-driver.ts';
import { SIMULATED_LABEL } from '../../kube/api/contracts/simulated-usage.ts';
import { nodes } from '../../kube/api/core/v1.gen.ts';
import { unlessNotFound } from '../../kube/api/machinery/errors.ts';
import type { Client } from '../../kube/client/client.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';
import type { Minor } from '../../lib/kubernetes-version.ts';
import { MAX_NODES, startSimulatedNodes } from '../../node/kubelet/exports.ts';
import type { Runtime } from './runtime.ts';

/** The nodes of `skiff up --driver simulated`. */
export async function startOwnNodes(
  least: number,
  cluster: { readonly client: Client; readonly informers: InformerFactory; readonly minor: Minor },
  { manager, clock, log }: Runtime,
): Promise<void> {
  const api = cluster.client.resource(nodes);
  // A restore may have brought more.
  let count = least;
  for (const node of (await api.list('', { labelSelector: SIMULATED_LABEL })).items) {
    if (node.metadata.annotations?.[REMOVE_ANNOTATION]) await api.delete('', node.metadata.name).catch(unlessNotFound);
    else if (countIncluding(node) <= MAX_NODES) count = Math.max(count, countIncluding(node));
  }
  const nodeGroups = [{ name: SIMULATED_NODE_GROUP, count }];
  manager.add('simulated-nodes', await startSimulatedNodes({ ...cluster, clock, log, nodeGroups }));
}
