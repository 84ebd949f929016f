import { getOrCreate } from '../../../utils/get-or-create.ts';
import { readKeyPair } from '../model/key-pair.ts';
import type { Certificate, Hostname, HttpListener, Listener, ObjectRef, Problem } from '../model/model.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import { isTrustedSolver } from './acme.ts';
import type { Warning } from './annotation-reader.ts';
import { OWNER } from './class.ts';
import type { Report } from './hidden-paths.ts';
import { decideOwners, type Ownership, reservedMessage, wildcardOf } from './host-claims.ts';
import { GATEWAY, type HostOwners } from './host-owners.ts';
import { type HostUse, orderEntries } from './host-rules.ts';
import { type RouteHost, routeHosts } from './route-hosts.ts';
import type { TranslatedIngress } from './translate-ingress.ts';

/** For each Ingress. */
const MAX_CONFLICTS = 20;

export interface MergedIngresses {
  readonly listeners: readonly HttpListener[];
  /** Warnings that come from the Ingresses together, by their `source`. */
  readonly conflicts: ReadonlyMap<ObjectRef, readonly Warning[]>;
  readonly owners: HostOwners;
}

/** Combines Ingresses, oldest first, into the HTTP and HTTPS listeners. */
export function mergeIngresses(
  ingresses: readonly TranslatedIngress[],
  references: References,
  settings: Settings,
  recorded: HostOwners = new Map(),
  gatewayListeners: readonly Listener[] = [],
): MergedIngresses {
  const conflicts = new Map<ObjectRef, Warning[]>();
  const uses = usesByHost(ingresses);
  const routes = routeHosts(gatewayListeners, settings);
  const ownership = decideOwners(uses, routes, recorded, settings);
  const { owners, reserved } = ownership;
  if (ingresses.length === 0) return { listeners: [], conflicts, owners };
  const report: Report = (source, warning) => {
    const warnings = getOrCreate(conflicts, source, () => []);
    if (warnings.length < MAX_CONFLICTS) warnings.push(warning);
  };
  const fallback = uses.get(undefined)?.entries.find(({ path, role }) => path === undefined && !role);
  const hosts = [...uses.values()].flatMap((use) => {
    const { hostname } = use;
    const wildcard = hostname === undefined ? undefined : reserved.get(hostname);
    if (hostname !== undefined && wildcard) return reservedHost(use, hostname, wildcard, settings, report);
    const owner = owners.get(hostname ?? '') ?? use.ingresses[0]?.source.namespace ?? '';
    const { first, last } = orderEntries(use, owner, routes.get(hostname), settings, report);
    // Another namespace's default backend would get the host's requests and cookies.
    const mayFallBack = settings.shareHosts || [owner, 'kube-system'].includes(fallback?.https.source.namespace ?? '');
    if (!fallback || hostname === undefined || !mayFallBack) return [{ hostname, first, last }];
    return [
      owner === GATEWAY
        ? { hostname, first, last: [...last, fallback] }
        : { hostname, first: [...first, fallback], last },
    ];
  });
  const reservedHosts = [...reserved].flatMap(([hostname, wildcard]) => {
    const object = routes.get(hostname)?.source;
    if (!object) return [];
    const problem: Problem = {
      object,
      reason: 'Invalid',
      message: reservedMessage(hostname, wildcard, object.namespace),
    };
    return [{ hostname, problem }];
  });

  const certificates = settings.shareHosts
    ? ingresses.flatMap((ingress) => ingress.certificates)
    : permittedCertificates(ingresses, ownership, routes, report);
  const { defaultCertificate: name, address, httpPort, httpsPort } = settings;
  const secret = name && references.secret(name.namespace, name.name);
  const keyPair = secret && readKeyPair(secret).value;
  if (keyPair) certificates.push({ keyPair });
  else if (name) {
    const message = `The default-certificate ${name.namespace}/${name.name} is missing or invalid; a self-signed one is served.`;
    for (const { source } of ingresses) report(source, { reason: 'InvalidDefaultCertificate', message });
  }
  const listener = (name: 'http' | 'https', port: number | undefined): HttpListener[] => {
    if (!port) return [];
    const virtualHosts = hosts.map(({ hostname, first, last }) => ({
      hostname,
      rules: first.map((entry) => entry[name]),
      lastRules: last.length > 0 ? last.map((entry) => entry[name]) : undefined,
    }));
    return [
      {
        owner: OWNER,
        name,
        protocol: 'HTTP',
        address,
        port,
        tls: name === 'https' ? { certificates } : undefined,
        virtualHosts,
        reservedHosts,
      },
    ];
  };
  return { listeners: [...listener('http', httpPort), ...listener('https', httpsPort)], conflicts, owners };
}

/** The wildcard gets the host's requests, except while an ACME solver needs it. */
function reservedHost(use: HostUse, hostname: Hostname, wildcard: ObjectRef, settings: Settings, report: Report) {
  const isSolver = (ingress: TranslatedIngress) => isTrustedSolver(ingress, settings);
  for (const { source } of use.ingresses.filter((one) => !isSolver(one)))
    report(source, { reason: 'HostReserved', message: reservedMessage(hostname, wildcard, source.namespace) });
  const solvers = new Set(use.ingresses.filter(isSolver).map(({ source }) => source));
  const first = use.entries.filter(({ https }) => solvers.has(https.source));
  return first.length > 0 ? [{ hostname, first, last: [] }] : [];
}

function usesByHost(ingresses: readonly TranslatedIngress[]): Map<Hostname | undefined, HostUse> {
  const uses = new Map<Hostname | undefined, HostUse>();
  for (const ingress of ingresses) {
    for (const entry of ingress.entries) {
      const { hostname } = entry;
      const use = getOrCreate(uses, hostname, () => ({ hostname, ingresses: [], entries: [] }));
      if (use.ingresses.at(-1) !== ingress) use.ingresses.push(ingress);
      use.entries.push(entry);
    }
  }
  return uses;
}

/** Leaves out other namespaces' names that are reserved, or for which the owner has a certificate of its own. */
function permittedCertificates(
  ingresses: readonly TranslatedIngress[],
  { owners, reserved }: Ownership,
  routes: ReadonlyMap<Hostname | undefined, RouteHost>,
  report: Report,
): Certificate[] {
  const offered = new Set(
    ingresses.flatMap(({ source, certificates }) =>
      certificates.flatMap(({ hostnames = [] }) => hostnames.map((host) => `${source.namespace} ${host}`)),
    ),
  );
  for (const [host, { hasTls }] of routes) if (hasTls) offered.add(`${GATEWAY} ${host}`);
  return ingresses.flatMap(({ source, certificates }) =>
    certificates.map((certificate) => {
      const hostnames = certificate.hostnames?.filter((host) => {
        const owner =
          (host[0] === '*' ? undefined : owners.get(host)) ?? owners.get(wildcardOf(host)) ?? source.namespace;
        const isTaken = [host, host.replace(/^[^.]*/, '*')].some((name) => offered.has(`${owner} ${name}`));
        if (owner === source.namespace || !(isTaken || reserved.has(host))) return true;
        report(source, {
          reason: 'CertificateConflict',
          message: `${host} has the certificate of ${owner === GATEWAY ? 'a Gateway' : `namespace ${owner}`}.`,
        });
        return false;
      });
      return hostnames?.length === certificate.hostnames?.length ? certificate : { ...certificate, hostnames };
    }),
  );
}
