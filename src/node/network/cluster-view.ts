import { isExcludedFromBalancers } from '../../kube/api/contracts/load-balancer.ts';
import { runsOtherKubelet } from '../../kube/api/contracts/node-agent.ts';
import type { Node } from '../../kube/api/core/v1.gen.ts';
import { nodeAddresses } from '../../kube/api/helpers/node-addresses.ts';
import { isNodeReady } from '../../kube/api/helpers/node-conditions.ts';
import { servicecidrs } from '../../kube/api/networking/v1.gen.ts';
import { agentNodes } from '../../kube/client/agent-nodes.ts';
import type { InformerFactory } from '../../kube/client/informer.ts';
import { familyOfRange } from '../../lib/net/ip.ts';
import { canonicalRange } from '../dataplane/host-state.ts';
import { listPeers, type Peer, peerOf, podCIDRsOf } from './peers.ts';
import type { NetworkRecord } from './record.ts';

/** What a node's network takes from Nodes and ServiceCIDRs. */
export interface ClusterView {
  /** Undefined while the Node is missing or has none. */
  readonly podCIDRs: readonly string[] | undefined;
  readonly zone: string | undefined;
  readonly serviceCIDRs: readonly string[];
  readonly peers: readonly Peer[];
  readonly readyPeers: NetworkRecord['readyPeers'];
  readonly peerExternalIPs: readonly string[];
  readonly isExcludedFromBalancers: boolean;
}

const answersProbes = (node: Node) => isNodeReady(node) && !runsOtherKubelet(node);
const zoneOf = (node: Node | undefined) => node?.metadata.labels?.['topology.kubernetes.io/zone'];

/** Calls `onChange` when the view may have changed; not for heartbeats, nor for simulated nodes. */
export function watchClusterView(informers: InformerFactory, nodeName: string, onChange: () => void) {
  const allNodes = agentNodes(informers);
  const ranges = informers.informer(servicecidrs);
  const relevant = (node: Node | undefined) =>
    node?.metadata.name === nodeName
      ? `${podCIDRsOf(node)} ${zoneOf(node)} ${isExcludedFromBalancers(node)}`
      : node && peerOf(node) && JSON.stringify([peerOf(node), answersProbes(node), nodeAddresses(node, 'ExternalIP')]);
  const nodeChanged = (before: Node | undefined, after?: Node) => {
    if (relevant(before) !== relevant(after)) onChange();
  };
  const removers = [
    allNodes.addHandler({
      onAdd: (node) => nodeChanged(node),
      onUpdate: nodeChanged,
      onDelete: (node) => nodeChanged(node),
    }),
    ranges.addHandler({ onAdd: onChange, onUpdate: onChange, onDelete: onChange }),
  ];
  return {
    synced: allNodes.hasSynced,
    /** Undefined until Nodes are listed. */
    current(): ClusterView | undefined {
      if (!allNodes.synced) return undefined;
      const own = allNodes.store.get('', nodeName);
      const cidrs = ranges.store.list().flatMap(({ spec }) => spec.cidrs ?? []);
      const others = allNodes.store.list().filter((node) => node !== own && peerOf(node));
      return {
        podCIDRs: own?.spec.podCIDR ? podCIDRsOf(own) : undefined,
        zone: zoneOf(own),
        serviceCIDRs: cidrs.filter(familyOfRange).map(canonicalRange).sort(),
        peers: listPeers(others, nodeName),
        readyPeers: others
          .filter(answersProbes)
          .map((node) => ({ name: node.metadata.name, podCIDRs: podCIDRsOf(node) })),
        peerExternalIPs: others.flatMap((node) => nodeAddresses(node, 'ExternalIP')).sort(),
        isExcludedFromBalancers: own !== undefined && isExcludedFromBalancers(own),
      };
    },
    /** Whether the Node is being deleted, by a user or by the cluster autoscaler. */
    isNodeLeaving(): boolean {
      const own = allNodes.store.get('', nodeName);
      const tainted = own?.spec.taints?.some(({ key }) => key === 'ToBeDeletedByClusterAutoscaler') ?? false;
      return tainted || own?.metadata.deletionTimestamp !== undefined;
    },
    stop() {
      for (const remove of removers) remove();
    },
  };
}
