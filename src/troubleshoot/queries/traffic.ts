import { namespaces, nodes, pods, services } from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import type { KubeObject, ResourceType } from '../../kube/api/machinery/resource.ts';
import { networkpolicies } from '../../kube/api/networking/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { readDisabledComponents } from '../../machine/membership/exports.ts';
import {
  explainTraffic,
  policyFailureOf,
  type TrafficQuery,
  type TrafficReport,
} from '../../node/network-policy/exports.ts';

export interface TrafficExplanation extends TrafficReport {
  /** Reasons why the nodes may behave otherwise. */
  readonly warnings: readonly string[];
}

/** Explains a connection from the cluster's current objects. The client must be allowed to list them in all namespaces. */
export async function explainClusterTraffic(client: Client, query: TrafficQuery): Promise<TrafficExplanation> {
  const list = async <T extends KubeObject>(type: ResourceType<T>) => (await client.resource(type).list('')).items;
  const cluster = {
    policies: await list(networkpolicies),
    pods: await list(pods),
    namespaces: await list(namespaces),
    services: await list(services),
    endpointSlices: await list(endpointslices),
    nodes: await list(nodes),
  };
  const warnings = cluster.nodes.flatMap(({ metadata, status }) => {
    const failure = policyFailureOf(status);
    return failure ? [`NetworkPolicy enforcement fails on node ${metadata.name}: ${failure}`] : [];
  });
  if ((await readDisabledComponents(client)).includes('network-policy')) {
    warnings.push('The cluster runs with --disable network-policy, so Skiff enforces no policy.');
  }
  const report = explainTraffic(cluster, query);
  for (const mesh of new Set(report.paths.flatMap(({ mesh }) => mesh ?? [])))
    warnings.push(`${mesh} handles this connection, and its own policies and routes were not checked.`);
  return { ...report, warnings };
}
