import type { Direction, HostName, PathReport, PolicyVerdict, SideReport } from '../../node/network-policy/exports.ts';
import type { TrafficExplanation } from './traffic.ts';

const MAX_PATHS = 20;

const HEADLINES = {
  allowed: 'Allowed',
  denied: 'Denied',
  partial: 'Allowed on some paths only',
  unreachable: "Unreachable: there is no ready endpoint in the source's IP family",
};

const EXEMPTIONS = {
  NotAPod: 'policies apply only to pods on the pod network',
  SamePod: 'a pod can always reach itself',
  OwnNode: 'a node can always reach its own pods',
};

/** The verdict, then each path with the policies that decide it. Denied paths come first. */
export function describeTraffic({ verdict, paths, warnings }: TrafficExplanation): string[] {
  const shown = paths.toSorted((a, b) => Number(a.allowed) - Number(b.allowed)).slice(0, MAX_PATHS);
  return [
    `${HEADLINES[verdict]}.`,
    ...shown.flatMap(describePath),
    ...(paths.length > shown.length ? [`${paths.length - shown.length} more paths; -o json lists all.`] : []),
    ...warnings.map((warning) => `Warning: ${warning}`),
  ];
}

function describePath(path: PathReport): string[] {
  const { source, destination, port, protocol, masqueradedBy, tunnelPort, egress, ingress } = path;
  return [
    `${describeHost(source)} -> ${describeHost(destination)}, port ${port}/${protocol}`,
    ...(tunnelPort ? [`  Both are in a service mesh, so policies see the port of its tunnel, ${tunnelPort}.`] : []),
    ...describeSide('egress', egress),
    ...(masqueradedBy ? [`  The destination sees the address of node ${masqueradedBy}.`] : []),
    ...describeSide('ingress', ingress),
  ];
}

function describeHost({ kind, namespace, name, address = 'no address' }: HostName & { address?: string }): string {
  if (kind === 'External') return address;
  if (kind === 'ClusterDNS') return 'cluster DNS (kube-system, k8s-app=kube-dns)';
  return `${kind.toLowerCase()} ${namespace ? `${namespace}/` : ''}${name} (${address})`;
}

function describeSide(direction: Direction, { allowed, policies, exemption }: SideReport): string[] {
  const [label, pod, peer] =
    direction === 'egress' ? ['Egress: ', 'source', 'destination'] : ['Ingress:', 'destination', 'source'];
  if (exemption) return [`  ${label} allowed; ${EXEMPTIONS[exemption]}`];
  if (policies.length === 0) return [`  ${label} allowed; no ${direction} policy selects the ${pod}`];
  const rules = (indexes: readonly number[]) => indexes.map((index) => `spec.${direction}[${index}]`).join(', ');
  const title = ({ namespace, name }: PolicyVerdict) => `NetworkPolicy ${namespace}/${name}`;
  if (allowed) {
    const allowing = policies.filter(({ allowingRules }) => allowingRules.length > 0);
    return allowing.map((policy) => `  ${label} allowed by ${title(policy)}, ${rules(policy.allowingRules)}`);
  }
  const cause = ({ error, otherPortRules }: PolicyVerdict) => {
    if (error) return `it cannot be programmed (${error})`;
    return otherPortRules.length > 0
      ? `${rules(otherPortRules)} matches the ${peer} but not the port`
      : `no rule matches the ${peer}`;
  };
  return policies.map((policy) => `  ${label} denied by ${title(policy)}: ${cause(policy)}`);
}
