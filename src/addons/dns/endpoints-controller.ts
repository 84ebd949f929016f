import { DNS_DAEMON_SET, isDnsPod } from '../../kube/api/contracts/dns-pods.ts';
import { runsOtherKubelet } from '../../kube/api/contracts/node-agent.ts';
import { isSimulated } from '../../kube/api/contracts/simulated-usage.ts';
import { type Node, nodes, type Pod, pods, services } from '../../kube/api/core/v1.gen.ts';
import { type EndpointSlice, endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { readyCondition } from '../../kube/api/helpers/node-conditions.ts';
import { podCondition } from '../../kube/api/helpers/pod-status.ts';
import { runController } from '../../kube/client/controller.ts';
import { WorkQueue } from '../../kube/client/work-queue.ts';
import type { ServerAddonContext } from '../../kube/component-base/addon.ts';
import type { Running } from '../../kube/component-base/component.ts';
import { dnsServiceIP, NODE_DNS_PORT } from '../../kube/component-base/service-addresses.ts';
import { untilAborted } from '../../lib/async/until-aborted.ts';
import { addressInRange, familyOf } from '../../lib/net/ip.ts';
import {
  createDnsService,
  dnsSliceName,
  ensureDnsService,
  isDnsService,
  isManagedSlice,
  NAMESPACE,
  nodeOfDnsSlice,
  removeDnsEndpoint,
} from './dns-service.ts';
import { DrainingEndpoints, nodeOfDrainingSlice } from './draining.ts';

/**
 * Where a node's DNS server listens: on its pods' gateway address, which pods and other nodes reach. A third-party pod
 * network has no such address, so there it is the node's own.
 */
function dnsAddress({ spec, status }: Node, clusterIP: string, externalPodNetwork: boolean): string | undefined {
  if (!externalPodNetwork) return spec.podCIDR && addressInRange(spec.podCIDR, 1);
  const internal = status.addresses?.filter(({ type }) => type === 'InternalIP');
  return internal?.find(({ address }) => familyOf(address) === familyOf(clusterIP))?.address;
}

/** The DNS server runs in the agent, so it is up as long as the agent reports, even NotReady. */
const isReporting = (node: Node): boolean => stateOf(node) !== 'Unknown';

/** The address of a DNS pod that answers. A node can create mirror pods with any labels, but not with this owner. */
function servingAddress(pod: Pod, clusterIP: string): string | undefined {
  const { metadata, status } = pod;
  const isOwned = metadata.ownerReferences?.some(({ kind, name }) => kind === 'DaemonSet' && name === DNS_DAEMON_SET);
  if (!isDnsPod(metadata) || !isOwned || metadata.deletionTimestamp) return undefined;
  if (podCondition(pod, 'Ready')?.status !== 'True') return undefined;
  return status.podIPs?.find(({ ip }) => familyOf(ip) === familyOf(clusterIP))?.ip;
}

/** Marks the queue's keys that are not nodes. */
const DRAINING = 'draining/';

const stateOf = (node: Node) => readyCondition(node)?.status;

/**
 * Reconciles the kube-dns Service, with an endpoint for each node that runs Skiff's agent and so a DNS server. Unless
 * Skiff enforces NetworkPolicies, the endpoints are the DNS pods, and the nodes only while no such pod is ready.
 */
export function startDnsEndpointsController(options: ServerAddonContext): Running {
  const { client, clock, log } = options;
  const clusterIP = dnsServiceIP(options.serviceClusterIpRange);
  const disabled = options.disabledNetworkComponents ?? [];
  const addressOf = (node: Node) =>
    runsOtherKubelet(node) ? undefined : dnsAddress(node, clusterIP, disabled.includes('pod-network'));
  // Only Skiff's own rules translate port 53 of the gateway address.
  const port = disabled.includes('pod-network') || disabled.includes('proxy') ? NODE_DNS_PORT : 53;
  const informer = options.informers.informer(nodes);
  const slices = options.informers.informer(endpointslices);
  const usesPods = disabled.includes('pod-network') || disabled.includes('network-policy');
  const podInformer = usesPods ? options.informers.informer(pods, { namespace: NAMESPACE }) : undefined;
  const servingPods = () => podInformer?.store.list().filter((pod) => servingAddress(pod, clusterIP)) ?? [];
  const endpointOf = (node: Node, address: string, isListed: boolean) => {
    const serving = servingPods();
    const pod = serving.find(({ spec }) => spec.nodeName === node.metadata.name);
    const podIP = pod && servingAddress(pod, clusterIP);
    if (podIP) return { address: podIP, port: 53, pod };
    // Until its network plugin is installed, a node has no pods to serve.
    const awaitsNetwork = disabled.includes('pod-network') && stateOf(node) !== 'True' && !isListed;
    return serving.length > 0 || awaitsNetwork ? undefined : { address, port };
  };
  const draining = new DrainingEndpoints(client, clock);
  const queue = new WorkQueue({ name: 'dns-endpoints', clock });
  const enqueue = (node: Node) => queue.add(node.metadata.name);
  const enqueueAll = () => informer.store.list().forEach(enqueue);
  let hasPods = false;
  const onPodChange = (before: Pod | undefined, after: Pod | undefined) => {
    const [was, is] = [before, after].map((pod) => pod && servingAddress(pod, clusterIP));
    if (was === is) return;
    // The first pod and the last decide for every node.
    const hadPods = hasPods;
    hasPods = servingPods().length > 0;
    if (hasPods !== hadPods) enqueueAll();
    queue.add((after ?? before)?.spec.nodeName ?? '');
  };
  const repairSlice = (slice: EndpointSlice) => {
    const node = informer.store.get('', nodeOfDnsSlice(slice) ?? '');
    if (node) enqueue(node);
  };
  // Its node may have been deleted while no server was leading.
  const checkSlice = (slice: EndpointSlice) => {
    const drained = nodeOfDrainingSlice(slice);
    if (drained) queue.add(DRAINING + drained);
    const name = nodeOfDnsSlice(slice);
    if (name && isManagedSlice(slice) && !informer.store.get('', name)) queue.add(name);
  };
  const removeHandlers = [
    informer.addHandler({
      onAdd: enqueue,
      onUpdate: (before, node) => {
        if (addressOf(before) !== addressOf(node) || stateOf(before) !== stateOf(node)) enqueue(node);
      },
      onDelete: enqueue,
    }),
    slices.addHandler({ onAdd: checkSlice, onUpdate: repairSlice, onDelete: repairSlice }),
    podInformer?.addHandler({
      onAdd: (pod) => onPodChange(undefined, pod),
      onUpdate: onPodChange,
      onDelete: (pod) => onPodChange(pod, undefined),
    }),
    options.informers.informer(services).addHandler({
      onDelete: (service) => {
        if (isDnsService(service)) enqueueAll();
      },
    }),
  ];
  const controller = runController({
    name: 'dns-endpoints',
    queue,
    workers: 1,
    log,
    async reconcile(name, signal) {
      await untilAborted(Promise.all([informer.hasSynced, slices.hasSynced, podInformer?.hasSynced]), signal);
      if (name.startsWith(DRAINING)) {
        const leftMs = await draining.end(name.slice(DRAINING.length));
        return leftMs === undefined ? undefined : queue.addAfter(name, leftMs);
      }
      const node = informer.store.get('', name);
      if (!node || runsOtherKubelet(node)) return removeDnsEndpoint(client, name);
      const address = addressOf(node);
      if (!address || isSimulated(node)) return;
      const current = slices.store.get(NAMESPACE, dnsSliceName(name));
      const wanted = endpointOf(node, address, current !== undefined);
      const [previous] = current?.endpoints ?? [];
      if (usesPods && current && previous?.conditions?.ready && previous.addresses[0] !== wanted?.address)
        await draining.begin(name, current);
      if (wanted) return ensureDnsService(client, { ...wanted, clusterIP, nodeName: name, ready: isReporting(node) });
      await createDnsService(client, clusterIP);
      await removeDnsEndpoint(client, name);
    },
  });
  return {
    async stop() {
      for (const remove of removeHandlers) remove?.();
      await controller.stop();
    },
  };
}
