import { namespaces, type Pod, pods, type Service, type ServicePort } from '../../../kube/api/core/v1.gen.ts';
import { AMBIENT_TUNNEL_PORT, isInAmbientMesh, tunnelPortOf } from '../../../kube/api/helpers/service-mesh.ts';
import { refOf } from '../../../kube/api/machinery/object-ref.ts';
import { selectorText } from '../../../kube/api/machinery/selector-text.ts';
import { type NetworkPolicy, type NetworkPolicyPeer, networkpolicies } from '../../../kube/api/networking/v1.gen.ts';
import { type Cause, IDLE, SETTLE_MS, since } from '../model/cause.ts';
import { type Cluster, templateLabels } from '../model/cluster.ts';
import { type Command, create, edit, refTo, setField } from '../model/command.ts';
import { loosens, SAFE } from '../model/risk.ts';
import { selects } from '../model/selectors.ts';
import type { Denial } from '../model/source.ts';
import { correctedLabels, type Labels, listed, title } from '../model/text.ts';
import { declaredPorts } from './ports.ts';

/** Labels that change with each revision or replica. */
const VOLATILE = /hash$|pod-name$|pod-index$|controller-uid$|job-name$|completion-index$|template-generation$/;
export const MAX_SELECTOR_SEARCHES = 500;

export const stableLabels = (labels: Labels = {}): Labels =>
  Object.fromEntries(Object.entries(labels).filter(([key]) => !VOLATILE.test(key)));

export const peerFor = ({ metadata }: Pod, from: string | undefined): NetworkPolicyPeer => ({
  ...(metadata.namespace !== from && {
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': metadata.namespace ?? '' } },
  }),
  podSelector: { matchLabels: stableLabels(metadata.labels) },
});

/** A further policy, because policies only add up: the existing ones stay as their authors wrote them. */
export function allow(
  pod: Pod,
  purpose: string,
  direction: Denial['direction'],
  rule: object,
  cluster: Cluster,
): Command {
  const { namespace } = pod.metadata;
  const stem = `allow-${cluster.workloadOf(pod).metadata.name}-${purpose}`.slice(0, 240);
  let name = stem;
  for (let n = 2; cluster.get(networkpolicies, namespace, name); n++) name = `${stem}-${n}`;
  const podSelector = { matchLabels: stableLabels(pod.metadata.labels) };
  return create({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name, namespace },
    spec: { podSelector, policyTypes: [direction === 'egress' ? 'Egress' : 'Ingress'], [direction]: [rule] },
  });
}

/** `what` completes "NetworkPolicy NAME drops". */
export function blocked(
  pod: Pod,
  { policies }: Pick<Denial, 'policies'>,
  what: string,
  commands: readonly Command[],
): Cause {
  return {
    reason: 'BlockedByNetworkPolicy',
    layer: 'applications',
    subject: refTo('networking.k8s.io/v1', 'NetworkPolicy', pod.metadata.namespace, policies[0] ?? ''),
    cause: `NetworkPolicy ${listed(policies)} drops ${what}.`,
    fix: {
      text: 'If this traffic is wanted, allow it.',
      commands,
      risk: loosens('A further NetworkPolicy lets through what the present ones keep out.'),
    },
  };
}

export function dnsBlocked(pod: Pod, cluster: Cluster): Cause | undefined {
  const [denial] = cluster.source.denials({ from: pod, to: 'dns', protocol: 'UDP', port: 53 }) ?? [];
  if (denial?.direction !== 'egress' || pod.spec.dnsPolicy === 'None') return undefined;
  const dns = {
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
    podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } },
  };
  const rule = { to: [dns], ports: ['UDP', 'TCP'].map((protocol) => ({ protocol, port: 53 })) };
  const what = `the DNS queries of ${title(refOf(cluster.workloadOf(pod)))}`;
  return { ...blocked(pod, denial, what, [allow(pod, 'dns', 'egress', rule, cluster)]), reason: 'DNSBlocked' };
}

/** False if the cluster may have its DNS server elsewhere, as with a cache on each node, and a rule leads there. */
export function lacksAnyDns(pod: Pod, cluster: Cluster): boolean {
  if (pod.spec.dnsPolicy === 'Default') return false;
  const server = cluster.podsWith('kube-system', { 'k8s-app': 'kube-dns' })[0];
  if (server && cluster.source.denials({ from: pod, to: server, protocol: 'UDP', port: 53 })?.length === 0)
    return false;
  const knowsLabels = !!cluster.get(namespaces, '', 'kube-system');
  return !cluster
    .policiesFor(pod)
    .flatMap(({ spec }) => spec.egress ?? [])
    .some(({ ports = [], to = [] }) => {
      const udp = ports.flatMap(({ protocol, port = 53 }) => (protocol === 'UDP' ? port : []));
      const isUnseen = ({ ipBlock, namespaceSelector, podSelector }: NetworkPolicyPeer) =>
        (ipBlock && (udp.includes(53) || !ipBlock.except?.length)) ||
        (namespaceSelector && udp.includes(53) && (!knowsLabels || (podSelector && !server)));
      // OpenShift's server listens on 5353.
      return udp.includes(5353) || ((ports.length === 0 || udp.includes(53)) && to.some(isUnseen));
    });
}

export function connectionBlocked(from: Pod, to: Pod, port: number, cluster: Cluster): Cause | undefined {
  const tunnelPort = tunnelPortOf(from, to, 'TCP');
  const flow = { from, to, protocol: 'TCP', port: tunnelPort ?? port } as const;
  const denials = cluster.source.denials(flow) ?? [];
  const [first] = denials;
  if (!first) return undefined;
  const [client, server] = [refOf(cluster.workloadOf(from)), refOf(cluster.workloadOf(to))];
  const ports = [{ protocol: 'TCP', port: flow.port }];
  const commands = denials.map(({ direction }) =>
    direction === 'egress'
      ? allow(from, `to-${server.name}`, direction, { to: [peerFor(to, client.namespace)], ports }, cluster)
      : allow(to, `from-${client.name}`, direction, { from: [peerFor(from, server.namespace)], ports }, cluster),
  );
  const policies = [...new Set(denials.flatMap((one) => one.policies))];
  const what = `connections from ${title(client)} to port ${port} of ${title(server)}`;
  const cause: Cause = {
    ...blocked(first.direction === 'egress' ? from : to, { policies }, what, commands),
    ...(tunnelPort && { evidence: [`Both are in Istio's ambient mesh, so policies see its port ${tunnelPort}`] }),
  };
  return denials.some(({ direction }) => direction === 'ingress')
    ? { ...cause, key: isolationKey(to, flow.port, cluster) }
    : cause;
}

/** What is known of one client, or of the ingress proxy, replaces the general finding that nothing reaches a port. */
export const isolationKey = (pod: Pod, port: number, cluster: Cluster): string =>
  `isolated ${cluster.workloadOf(pod).metadata.uid} ${port}`;

/** Whether the pod's policies admit no client at all to a port. */
export function portIsolated(
  pod: Pod,
  port: number,
  service: Service,
  servicePort: ServicePort,
  cluster: Cluster,
): Cause | undefined {
  const { protocol = 'TCP' } = servicePort;
  const { namespace } = pod.metadata;
  const policies = cluster.policiesFor(pod).filter(({ spec }) => spec.policyTypes?.includes('Ingress') ?? true);
  if (policies.length === 0 || pod.spec.hostNetwork) return undefined;
  const declared = declaredPorts(pod);
  const rulesFor = (number: number, wanted: string) =>
    policies
      .flatMap(({ spec }) => spec.ingress ?? [])
      .filter(
        ({ ports = [] }) =>
          ports.length === 0 ||
          ports.some(
            ({ protocol: own = 'TCP', port: first = 0, endPort }) =>
              own === wanted &&
              (typeof first === 'string'
                ? declared.some(({ name, containerPort }) => name === first && containerPort === number)
                : first <= number && number <= (endPort ?? (first || number))),
          ),
      );
  const tunnelRules = protocol === 'TCP' && isInAmbientMesh(pod) ? rulesFor(AMBIENT_TUNNEL_PORT, protocol) : [];
  const rules = [...rulesFor(port, protocol), ...tunnelRules];
  const isForMetrics = /metrics/.test(servicePort.name ?? '');
  const names = policies.map(({ metadata }) => metadata.name);
  // A load balancer of another class may be a proxy in a pod.
  const isBalanced = service.spec.type === 'LoadBalancer' && !service.spec.loadBalancerClass && !isForMetrics;
  const admitsOnlyPods =
    rules.length > 0 && rules.every(({ from = [] }) => from.length > 0 && !from.some(({ ipBlock }) => ipBlock));
  if (cluster.isForecast && isBalanced && admitsOnlyPods) {
    const what = `connections from the load balancer of Service ${service.metadata.name} to port ${port}`;
    const rule = { ports: [{ protocol, port }] };
    const cause = blocked(pod, { policies: names }, what, [allow(pod, `port-${port}`, 'ingress', rule, cluster)]);
    return { ...cause, evidence: ['Its rules for that port admit only pods'] };
  }
  const exists = ({ ipBlock, namespaceSelector, podSelector = {} }: NetworkPolicyPeer) => {
    if (namespaceSelector)
      return cluster.list(namespaces)?.some(({ metadata }) => selects(namespaceSelector, metadata.labels)) ?? true;
    return !!ipBlock || cluster.workloads(namespace).some((one) => selects(podSelector, templateLabels(one)));
  };
  const hasPods = ({ namespaceSelector, podSelector = {} }: NetworkPolicyPeer) =>
    !namespaceSelector && cluster.podsSelected(namespace, podSelector).length > 0;
  if (rules.some(({ from = [] }) => from.length === 0 || from.some(hasPods))) return undefined;
  if (rules.length > 0 && !cluster.spend('isolated ports', MAX_SELECTOR_SEARCHES)) return undefined;
  if (rules.some(({ from = [] }) => from.some(exists))) return undefined;
  const peers = rules
    .flatMap(({ from = [] }) => from)
    .map((peer) => selectorText(peer.namespaceSelector ?? peer.podSelector));
  const rule = { from: [{ podSelector: {} }], ports: [{ protocol, port }] };
  const what = `every connection to port ${port} of ${title(refOf(cluster.workloadOf(pod)))}`;
  const cause = blocked(pod, { policies: names }, what, []);
  // Policies apply after the Service has translated its port.
  const isMixedUp = rules.length === 0 && rulesFor(servicePort.port, protocol).length > 0;
  // One closed port among open ones is often meant, as for metrics, until a route or a webhook needs it.
  const isCutOff = !declared.some((one) => rulesFor(one.containerPort, one.protocol ?? 'TCP').length > 0);
  const isPublished = /^(LoadBalancer|NodePort)$/.test(service.spec.type ?? '');
  return {
    ...cause,
    severity: 'warning',
    ...(cluster.isForecast &&
      rules.length === 0 &&
      (isMixedUp || ((isCutOff || isPublished) && !isForMetrics)
        ? { severity: 'error' }
        : { ...IDLE, port: servicePort.port })),
    evidence: [
      peers.length > 0 ? `Its rules admit ${listed(peers)}, which matches nothing` : 'No ingress rule covers that port',
      isPublished && `Service ${service.metadata.name} publishes it outside the cluster`,
      isMixedUp && `A rule names the Service's port ${servicePort.port}, but a policy sees the pod's port`,
    ],
    fix: {
      text: 'If it should have clients, allow them.',
      commands: [allow(pod, `port-${port}`, 'ingress', rule, cluster)],
      risk: loosens(`Every pod of the namespace may then connect to port ${port}.`),
    },
    key: isolationKey(pod, port, cluster),
    after: since(policies[0]?.metadata.creationTimestamp, SETTLE_MS),
  };
}

export function policyCauses(policy: NetworkPolicy, cluster: Cluster): Cause[] {
  const { podSelector = {} } = policy.spec;
  const { namespace, creationTimestamp } = policy.metadata;
  const text = selectorText(podSelector);
  if (!text || !cluster.list(pods, namespace)) return [];
  if (cluster.podsSelected(namespace, podSelector).length > 0) return [];
  if (!cluster.spend('selectors without pods', MAX_SELECTOR_SEARCHES)) return [];
  const all = cluster.workloads(namespace).map(templateLabels);
  if (all.some((labels) => selects(podSelector, labels))) return [];
  const meant = all.map((labels) => correctedLabels(podSelector.matchLabels ?? {}, labels)).find(Boolean);
  const subject = refOf(policy);
  return [
    {
      reason: 'PolicySelectsNoPods',
      layer: 'applications',
      severity: 'warning',
      subject,
      cause: `No pod matches the podSelector ${text}, so the policy neither protects nor allows anything.`,
      fix: {
        text: 'Correct the selector.',
        commands: [meant ? setField(subject, '/spec/podSelector/matchLabels', meant) : edit(subject)],
        risk: meant
          ? loosens('The policy then opens those pods to what it allows, and cuts them off from the rest.')
          : SAFE,
      },
      after: since(creationTimestamp, SETTLE_MS),
    },
  ];
}
