import { getOrCreate } from '../../../utils/get-or-create.ts';
import { readKeyPair } from '../model/key-pair.ts';
import type { Certificate, Hostname, HttpListener, ObjectRef } from '../model/model.ts';
import type { Settings } from '../model/settings.ts';
import type { References } from '../model/source.ts';
import type { Warning } from './annotation-reader.ts';
import { CLASS_NAME } from './class.ts';
import type { HostOwners } from './host-owners.ts';
import { type HostUse, namespaceRanks, orderEntries, type Report } from './host-rules.ts';
import type { TranslatedIngress } from './translate-ingress.ts';

export const OWNER: ObjectRef = { kind: 'IngressClass', namespace: '', name: CLASS_NAME };
/** For each Ingress. */
const MAX_CONFLICTS = 20;

export interface MergedIngresses {
  readonly listeners: readonly HttpListener[];
  /** Warnings that come from the Ingresses together, by their `source`. */
  readonly conflicts: ReadonlyMap<ObjectRef, readonly Warning[]>;
  readonly owners: HostOwners;
}

/** Combines Ingresses, oldest first, into the HTTP and HTTPS listeners. In a conflict the older one wins. */
export function mergeIngresses(
  ingresses: readonly TranslatedIngress[],
  references: References,
  settings: Settings,
  recorded: HostOwners = new Map(),
): MergedIngresses {
  const conflicts = new Map<ObjectRef, Warning[]>();
  const owners = new Map<Hostname, string>();
  if (ingresses.length === 0) return { listeners: [], conflicts, owners };
  const report: Report = (source, warning) => {
    const warnings = getOrCreate(conflicts, source, () => []);
    if (warnings.length < MAX_CONFLICTS) warnings.push(warning);
  };
  const uses = usesByHost(ingresses);
  const fallback = uses.get(undefined)?.entries.find(({ path, role }) => path === undefined && !role);
  const hosts = Array.from(uses.values(), (use) => {
    const { hostname, ingresses: users } = use;
    const first = users.find(({ source }) => source.namespace === recorded.get(hostname ?? '')) ?? users[0];
    const owner = first?.source.namespace ?? '';
    if (hostname !== undefined) owners.set(hostname, owner);
    const isOwned = hostname !== undefined && !settings.shareHosts;
    const entries = orderEntries(use, isOwned && users.length > 1 ? namespaceRanks(use, owner) : undefined, report);
    // Another namespace's default backend would get the host's requests and cookies.
    const mayFallBack = settings.shareHosts || [owner, 'kube-system'].includes(fallback?.https.source.namespace ?? '');
    const all = fallback && hostname !== undefined && mayFallBack ? [...entries, fallback] : entries;
    return { hostname, since: first?.created, entries: all };
  });

  const certificates = settings.shareHosts
    ? ingresses.flatMap((ingress) => ingress.certificates)
    : permittedCertificates(ingresses, owners, report);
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
    const virtualHosts = hosts.map(({ hostname, since, entries }) => ({
      hostname,
      since,
      rules: entries.map((entry) => entry[name]),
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
      },
    ];
  };
  return { listeners: [...listener('http', httpPort), ...listener('https', httpsPort)], conflicts, owners };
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

/** Leaves out the names for which the host's owner has a certificate of its own. */
function permittedCertificates(
  ingresses: readonly TranslatedIngress[],
  owners: HostOwners,
  report: Report,
): Certificate[] {
  const offered = new Set(
    ingresses.flatMap(({ source, certificates }) =>
      certificates.flatMap(({ hostnames = [] }) => hostnames.map((host) => `${source.namespace} ${host}`)),
    ),
  );
  return ingresses.flatMap(({ source, certificates }) =>
    certificates.map((certificate) => {
      const hostnames = certificate.hostnames?.filter((host) => {
        const owner = owners.get(host.replace(/^\*/, '?')) ?? source.namespace;
        const isTaken = [host, host.replace(/^[^.]*/, '*')].some((name) => offered.has(`${owner} ${name}`));
        if (owner === source.namespace || !isTaken) return true;
        report(source, {
          reason: 'CertificateConflict',
          message: `${host} has the certificate of namespace ${owner}.`,
        });
        return false;
      });
      return hostnames?.length === certificate.hostnames?.length ? certificate : { ...certificate, hostnames };
    }),
  );
}
