import { meshOf } from '../../../kube/api/helpers/service-mesh.ts';
import { familyOf } from '../../../lib/net/ip.ts';
import { type Policy, type Protocol, parsePolicy } from '../policy.ts';
import { evaluate, type Verdict } from '../verdict.ts';
import { type ClusterSnapshot, type Host, type HostName, resolve } from './hosts.ts';
import type { TrafficQuery } from './query.ts';
import { type Route, routesToHost, routesToService } from './routes.ts';

/** The output of `skiff explain traffic -o json`. */
export interface TrafficReport {
  /** "partial": allowed on some paths only. "unreachable": there is no ready endpoint, or none in the source's IP family. */
  readonly verdict: 'allowed' | 'denied' | 'partial' | 'unreachable';
  readonly source: HostName;
  readonly destination: HostName;
  /** One for each endpoint and IP family. */
  readonly paths: readonly PathReport[];
}

export interface PathReport {
  readonly allowed: boolean;
  /** `address` is absent for a pod that has none yet. */
  readonly source: HostName & { readonly address?: string };
  readonly destination: HostName & { readonly address?: string };
  readonly protocol: Protocol;
  readonly port: number;
  /** The node whose address ingress policies see in place of the source's. */
  readonly masqueradedBy?: string;
  /** The service mesh that either end is in. Its own policies are not part of the verdict. */
  readonly mesh?: string;
  /** The port of the mesh's tunnel, which policies see in place of `port`. */
  readonly tunnelPort?: number;
  readonly egress: SideReport;
  readonly ingress: SideReport;
}

export interface SideReport extends Verdict {
  /** Why no policy is consulted. */
  readonly exemption?: 'NotAPod' | 'SamePod' | 'OwnNode';
}

/**
 * Decides a connection as the nodes' rules do, without I/O. Throws if the query names an object or port that does not exist.
 *
 * @example
 * explainTraffic(snapshot, parseQuery('client', 'svc/web', '80', 'default')).verdict; // "denied"
 */
export function explainTraffic(cluster: ClusterSnapshot, query: TrafficQuery): TrafficReport {
  const source = resolve(cluster, query.source);
  if (!('id' in source))
    throw new Error('A Service does not open connections. Give a pod, node or address as the source.');
  const target = resolve(cluster, query.destination);
  const routes =
    'id' in target ? routesToHost(cluster, source, target, query) : routesToService(cluster, source, target, query);
  const policies = cluster.policies.map(parsePolicy);
  const paths = routes.flatMap((route) => reportPath(policies, source, route) ?? []);
  const allowed = paths.filter((path) => path.allowed).length;
  const verdict = allowed === paths.length ? 'allowed' : allowed === 0 ? 'denied' : 'partial';
  return {
    verdict: paths.length === 0 ? 'unreachable' : verdict,
    source: source.id,
    destination:
      'id' in target
        ? target.id
        : { kind: 'Service', namespace: target.metadata.namespace, name: target.metadata.name },
    paths,
  };
}

/** Undefined if the source has no address in the route's family. */
function reportPath(policies: readonly Policy[], anySource: Host, route: Route): PathReport | undefined {
  const { backend, protocol, tunnelPort, untranslated, masqueradedAs } = route;
  const port = tunnelPort ?? route.port;
  const [address] = backend.addresses;
  const inFamily = (host: Host): Host => ({
    ...host,
    addresses: host.addresses.filter((one) => !address || familyOf(one) === familyOf(address)),
  });
  const source = inFamily(anySource);
  if (source.addresses.length === 0 && anySource.addresses.length > 0) return undefined;
  const exempt = (exemption: SideReport['exemption']): SideReport => ({ allowed: true, policies: [], exemption });
  const isSamePod = source.object !== undefined && source.object === backend.object && !untranslated;

  const egress = (): SideReport => {
    if (!source.pod) return exempt('NotAPod');
    if (isSamePod) return exempt('SamePod');
    const destination = untranslated ? inFamily(untranslated.host) : backend;
    return evaluate(policies, 'egress', { source, destination, protocol, port: untranslated?.port ?? port });
  };
  const ingress = (): SideReport => {
    if (!backend.pod || backend.id.kind !== 'Pod') return exempt('NotAPod');
    if (isSamePod) return exempt('SamePod');
    if (!source.pod && !masqueradedAs && source.node && source.node === backend.node) return exempt('OwnNode');
    return evaluate(policies, 'ingress', {
      source: inFamily(masqueradedAs ?? source),
      destination: backend,
      protocol,
      port,
    });
  };
  const sides = { egress: egress(), ingress: ingress() };
  return {
    allowed: sides.egress.allowed && sides.ingress.allowed,
    source: { ...source.id, address: source.addresses[0] },
    destination: { ...backend.id, address },
    protocol,
    port: route.port,
    masqueradedBy: masqueradedAs?.node,
    mesh: protocol === 'TCP' ? (meshOf(backend.object) ?? meshOf(source.object)) : undefined,
    tunnelPort,
    ...sides,
  };
}
