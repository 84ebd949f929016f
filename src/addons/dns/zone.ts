import {
  ALL_PORTS_ANNOTATION,
  MAX_RESOLVE_TO,
  RESOLVE_TO_ANNOTATION,
} from '../../kube/api/contracts/docker-network.ts';
import { IMPORT_NAME_LABEL, SOURCE_CLUSTER_LABEL } from '../../kube/api/contracts/multicluster-services.ts';
import type { Service } from '../../kube/api/core/v1.gen.ts';
import type { EndpointSlice } from '../../kube/api/discovery/v1.gen.ts';
import { SERVICE_INDEX, serviceOfSlice } from '../../kube/api/helpers/service-slices.ts';
import { DNS_ALIASES_ANNOTATION } from '../../kube/api/machinery/annotations.ts';
import { labelSet, type Selector } from '../../kube/api/machinery/labels.ts';
import type { Informer } from '../../kube/client/informer.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { canonicalAddress, familyOf, rangeContains } from '../../lib/net/ip.ts';
import type { DnsClient } from '../../node/dataplane/dns-clients.ts';
import type { ResourceRecord, Response } from './protocol/response.ts';
import { RCODE, TYPE } from './protocol/wire.ts';
import { reverseAddress } from './rules/names.ts';

export interface ZoneOptions {
  readonly services: Informer<Service>;
  readonly slices: Informer<EndpointSlice>;
  /** "cluster.local" */
  readonly clusterDomain: string;
  /** They have the same names, for pods that were started with them. */
  readonly formerDomains?: readonly string[];
  /** Serves imported Services (KEP-1645) instead of the cluster's own, and only while there are any. */
  readonly imports?: boolean;
  /** The cluster's CIDRs. Reverse lookups of unknown addresses in them are answered locally, not forwarded. */
  readonly ranges: readonly string[];
  /** The DNS Service's IPs, which the zone's NS record resolves to. */
  readonly serverIPs: readonly string[];
  readonly random: () => number;
}

/** The zone's response. The caller must resolve `alias`, a CNAME target outside the zone. */
export interface ZoneAnswer extends Response {
  readonly alias?: string;
}

/** kubeadm's CoreDNS uses 30 s. Records of endpoints change more often and get the short TTL. */
const TTL = 30;
const SHORT_TTL = 5;
const ADDRESS_INDEX = 'address';
/** Derived Services under "namespace/name" of their import, and all of them under "". */
const IMPORT_INDEX = 'import';
/** Services under "namespace/name" for each name in their DNS_ALIASES_ANNOTATION. */
const ALIAS_INDEX = 'dns-alias';
const MAX_ALIAS_CHAIN = 8;

/** More SRV records than these fit into no DNS message. */
const MAX_SRV_TARGETS = 4096;

interface PortView {
  readonly name: string;
  readonly protocol: string;
  readonly port: number;
}

interface EndpointView {
  readonly address: string;
  readonly host: string;
  /** The ports of each slice that has the address. Endpoints share these lists, which may be long. */
  readonly portLists: Set<readonly PortView[]>;
}

/** A Service's DNS data, built on first use and invalidated when one of its objects changes. */
interface ServiceView {
  readonly name: string;
  readonly externalName?: string;
  readonly headless: boolean;
  readonly clusterIPs: readonly string[];
  readonly ports: readonly PortView[];
  readonly endpoints: readonly EndpointView[];
  readonly selector?: Selector;
  readonly publishesNotReady: boolean;
  readonly allPorts: boolean;
  /** The Services of its RESOLVE_TO_ANNOTATION. */
  readonly resolveTo: readonly string[];
}

/**
 * Answers for Service and pod names from informers. Follows DNS-based service discovery 1.1.0, and CoreDNS for
 * unspecified cases: https://github.com/kubernetes/dns/blob/master/docs/specification.md
 */
export class ClusterZone {
  readonly #options: ZoneOptions;
  readonly #domain: string;
  /** The labels of each domain, the longest first. */
  readonly #domains: readonly (readonly string[])[];
  readonly #views = new Map<string, ServiceView>();
  readonly #unsubscribe: (() => void)[];

  constructor(options: ZoneOptions) {
    this.#options = options;
    this.#domain = options.clusterDomain.toLowerCase().replace(/\.$/, '');
    this.#domains = [this.#domain, ...(options.formerDomains ?? [])]
      .map((domain) => domain.split('.'))
      .sort((a, b) => b.length - a.length);
    options.services.addIndex(ADDRESS_INDEX, clusterIPsOf);
    options.services.addIndex(IMPORT_INDEX, ({ metadata: { namespace, labels } }) =>
      labels?.[IMPORT_NAME_LABEL] ? ['', `${namespace}/${labels[IMPORT_NAME_LABEL]}`] : [],
    );
    options.services.addIndex(ALIAS_INDEX, ({ metadata: { namespace, annotations } }) =>
      (annotations?.[DNS_ALIASES_ANNOTATION]?.split(',') ?? []).map(
        (name) => `${namespace}/${name.trim().toLowerCase()}`,
      ),
    );
    options.slices.addIndex(SERVICE_INDEX, serviceOfSlice);
    options.slices.addIndex(ADDRESS_INDEX, (slice) =>
      (slice.endpoints ?? []).map(({ addresses }) => canonicalAddress(addresses[0] ?? '')),
    );
    const service = ({ metadata }: Service) => void this.#views.delete(`${metadata.namespace}/${metadata.name}`);
    const slice = (object: EndpointSlice) => {
      for (const key of serviceOfSlice(object)) this.#views.delete(key);
    };
    this.#unsubscribe = [
      options.services.addHandler({ onAdd: service, onUpdate: (_, after) => service(after), onDelete: service }),
      options.slices.addHandler({
        onAdd: slice,
        onUpdate: (before, after) => {
          slice(before);
          slice(after);
        },
        onDelete: slice,
      }),
    ];
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
  }

  /** Undefined for a name outside the cluster, which is forwarded. `labels` are lowercase, most specific first. */
  answer(labels: readonly string[], type: number, client?: DnsClient): ZoneAnswer | undefined {
    const inside = this.#inside(labels);
    const { imports, services } = this.#options;
    // Without imports, a stub domain may send the zone to another implementation.
    if (imports && (!inside || services.store.countByIndex(IMPORT_INDEX, '') === 0)) return undefined;
    const local = inside ?? (client && this.#bareName(labels, type, client));
    if (!local) return this.#reverse(labels, type);
    const answers: ResourceRecord[] = [];
    let found = this.#forward(local, labels.join('.'), type, client);
    let alias: string | undefined;
    for (let i = 0; found.alias !== undefined && i < MAX_ALIAS_CHAIN; i++) {
      answers.push(...found.answers);
      alias = found.alias;
      const target = alias.split('.');
      const next = type === TYPE.CNAME ? undefined : this.#inside(target);
      if (!next) return { ...found, answers, ...(type !== TYPE.CNAME ? { alias } : { alias: undefined }) };
      found = this.#forward(next, alias, type, client);
    }
    return { ...found, answers: [...answers, ...found.answers], alias: undefined };
  }

  /** The labels in front of the cluster's domain, if the name exists in the client's namespace. */
  #bareName(labels: readonly string[], type: number, client: DnsClient): readonly string[] | undefined {
    if (labels.length === 0) return undefined;
    const inside = [...labels, client.namespace, 'svc'];
    // A Service without endpoints does not exist either, but its name must not go to an upstream server.
    const isService = labels.length === 1 && this.#view(client.namespace, labels[0] ?? '') !== undefined;
    return isService || this.#forward(inside, '', type, client).rcode !== RCODE.NXDOMAIN ? inside : undefined;
  }

  /** The labels in front of the cluster's domain. */
  #inside(labels: readonly string[]): readonly string[] | undefined {
    for (const domain of this.#domains) {
      const start = labels.length - domain.length;
      if (start >= 0 && domain.every((label, i) => labels[start + i] === label)) return labels.slice(0, start);
    }
    return undefined;
  }

  #forward(inside: readonly string[], name: string, type: number, client?: DnsClient): ZoneAnswer {
    const [kind, ...path] = inside.toReversed();
    switch (kind) {
      case undefined:
        return this.#apex(name, type);
      case 'svc':
        return this.#service(path, name, type, client);
      case 'pod':
        return this.#pod(path, name, type);
      case 'dns-version':
        if (path.length > 0) return this.#negative(RCODE.NXDOMAIN);
        return type === TYPE.TXT
          ? positive([{ name, ttl: TTL, data: { type: 'TXT', text: '1.1.0' } }])
          : this.#negative();
      case 'dns':
        if (path.length === 0) return this.#negative();
        if (path.length > 1 || path[0] !== 'ns') return this.#negative(RCODE.NXDOMAIN);
        return this.#addresses(name, this.#options.serverIPs, type, TTL);
      default:
        return this.#negative(RCODE.NXDOMAIN);
    }
  }

  #apex(name: string, type: number): ZoneAnswer {
    if (type === TYPE.SOA) return positive([this.#soa()]);
    if (type !== TYPE.NS) return this.#negative();
    const target = `ns.dns.${this.#domain}`;
    const additionals = this.#options.serverIPs.map((address) => addressRecord(target, address, TTL));
    return positive([{ name, ttl: TTL, data: { type: 'NS', target } }], additionals);
  }

  /** `path` is the namespace and Service, optionally followed by a hostname, or by a protocol and port. */
  #service(path: readonly string[], name: string, type: number, client?: DnsClient): ZoneAnswer {
    const [namespace, service, third, fourth] = path;
    if (namespace === undefined) return this.#negative();
    if (service === undefined) {
      return this.#negative(this.#options.services.store.countIn(namespace) > 0 ? RCODE.NOERROR : RCODE.NXDOMAIN);
    }
    const view = this.#view(namespace, service);
    if ((!view || third !== undefined) && !this.#options.imports) {
      const alias = `${namespace}/${path.slice(1).reverse().join('.')}`;
      const [owner] = this.#options.services.store.byIndex(ALIAS_INDEX, alias);
      if (owner && !view?.endpoints.some(({ host }) => host === third))
        return this.#service([namespace, owner.metadata.name], name, type, client);
    }
    if (!view || path.length > 4) return this.#negative(RCODE.NXDOMAIN);
    if (view.externalName !== undefined) {
      if (third !== undefined || familyOf(view.externalName)) return this.#negative(RCODE.NXDOMAIN);
      return {
        ...positive([{ name, ttl: TTL, data: { type: 'CNAME', target: view.externalName } }]),
        alias: view.externalName,
      };
    }
    if (third === undefined) {
      const addresses = view.headless ? this.#headlessAddresses(namespace, view, client) : view.clusterIPs;
      if (view.headless && addresses.length === 0) return this.#negative(RCODE.NXDOMAIN);
      if (type === TYPE.SRV) return this.#ports(view, name, () => true);
      return this.#addresses(name, addresses, type, view.headless ? SHORT_TTL : TTL);
    }
    if (!third.startsWith('_')) {
      const wanted = fourth === undefined ? third : `${fourth}.${third}`;
      const hosts = view.endpoints.filter(({ host }) => host === wanted).map(({ address }) => address);
      if (hosts.length > 0) return this.#addresses(name, hosts, type, SHORT_TTL);
      // An imported host is named HOSTNAME.CLUSTER, so CLUSTER exists too, without records.
      return this.#negative(
        view.endpoints.some(({ host }) => host.endsWith(`.${wanted}`)) ? RCODE.NOERROR : RCODE.NXDOMAIN,
      );
    }
    const ports = view.headless
      ? [...new Set(view.endpoints.flatMap(({ portLists }) => [...portLists]))].flat()
      : view.ports;
    const ofProtocol = ports.filter(({ protocol }) => `_${protocol}` === third);
    if (fourth === undefined) return this.#negative(ofProtocol.length > 0 ? RCODE.NOERROR : RCODE.NXDOMAIN);
    const isPort = (port: { name: string; protocol: string }) =>
      `_${port.protocol}` === third && port.name !== '' && `_${port.name}` === fourth;
    if (!ports.some(isPort)) return this.#negative(RCODE.NXDOMAIN);
    return type === TYPE.SRV ? this.#ports(view, name, isPort) : this.#negative();
  }

  /**
   * A client gets its own address for a Service that selects it, so that it can bind to the name. That does not wait for
   * the EndpointSlice, which may come after the container's first query.
   */
  #headlessAddresses(namespace: string, view: ServiceView, client: DnsClient | undefined): readonly string[] {
    const endpoints = view.endpoints.map(({ address }) => address);
    if (!client) return endpoints;
    const selects = ({ selector }: ServiceView) => client.namespace === namespace && selector?.matches(client.labels);
    const targets = view.resolveTo.flatMap((name) => this.#view(namespace, name) ?? []);
    const isStable =
      client.hasAllPorts &&
      targets.length > 0 &&
      targets.length === view.resolveTo.length &&
      targets.every(({ allPorts, clusterIPs }) => allPorts && clusterIPs.length > 0);
    if (!isStable) return view.publishesNotReady && selects(view) ? [...endpoints, ...client.addresses] : endpoints;
    return targets.flatMap((target) => {
      if (selects(target)) return client.addresses;
      return target.endpoints.length > 0 ? target.clusterIPs : [];
    });
  }

  #ports(
    view: ServiceView,
    name: string,
    wanted: (port: { name: string; protocol: string; port: number }) => boolean,
  ): ZoneAnswer {
    const targets = view.headless
      ? [...headlessTargets(view, wanted).take(MAX_SRV_TARGETS)]
      : view.ports
          .filter(wanted)
          .slice(0, MAX_SRV_TARGETS)
          .map(({ port }) => ({ target: view.name, port, addresses: view.clusterIPs }));
    if (targets.length === 0) return this.#negative();
    const ttl = view.headless ? SHORT_TTL : TTL;
    const weight = Math.max(Math.floor(100 / targets.length), 1);
    const seen = new Set<string>();
    const answers: ResourceRecord[] = [];
    const additionals: ResourceRecord[] = [];
    for (const { target, port, addresses } of targets) {
      if (!seen.has(`${target} ${port}`)) {
        answers.push({ name, ttl, data: { type: 'SRV', priority: 0, weight, port, target } });
      }
      seen.add(`${target} ${port}`);
      for (const address of addresses) {
        if (!seen.has(`${target} ${address}`)) additionals.push(addressRecord(target, address, ttl));
        seen.add(`${target} ${address}`);
      }
    }
    return positive(answers, additionals);
  }

  /** 10-244-0-5.default.pod: the address is in the name (CoreDNS' "pods insecure", kubeadm's choice). */
  #pod(path: readonly string[], name: string, type: number): ZoneAnswer {
    const [, dashed] = path;
    if (dashed === undefined) return this.#negative();
    const v4 = dashed.replaceAll('-', '.');
    const address = familyOf(v4) ? v4 : dashed.replaceAll('-', ':');
    if (path.length > 2 || !familyOf(address)) return this.#negative(RCODE.NXDOMAIN);
    return this.#addresses(name, [address], type, TTL);
  }

  #reverse(labels: readonly string[], type: number): ZoneAnswer | undefined {
    const address = reverseAddress(labels);
    if (address === undefined) return undefined;
    const { services, slices, ranges } = this.#options;
    const name = labels.join('.');
    const [service] = services.store.byIndex(ADDRESS_INDEX, address);
    const targets = new Set<string>();
    if (service) {
      targets.add(`${service.metadata.name}.${service.metadata.namespace}.svc.${this.#domain}`);
    } else {
      for (const slice of slices.store.byIndex(ADDRESS_INDEX, address)) {
        for (const key of serviceOfSlice(slice)) {
          const [namespace = '', of = ''] = key.split('/');
          const view = this.#view(namespace, of);
          if (!view?.headless) continue;
          for (const endpoint of view.endpoints) {
            if (canonicalAddress(endpoint.address) === address) targets.add(`${endpoint.host}.${view.name}`);
          }
        }
      }
    }
    if (targets.size === 0) {
      return ranges.some((range) => rangeContains(range, address)) ? this.#negative(RCODE.NXDOMAIN) : undefined;
    }
    if (type !== TYPE.PTR) return this.#negative();
    const ttl = service ? TTL : SHORT_TTL;
    return positive([...targets].map((target) => ({ name, ttl, data: { type: 'PTR', target } })));
  }

  /** Addresses of the requested family, randomly rotated to spread clients that use the first. */
  #addresses(name: string, addresses: readonly string[], type: number, ttl: number): ZoneAnswer {
    const family = type === TYPE.A ? 'IPv4' : type === TYPE.AAAA ? 'IPv6' : undefined;
    const wanted = [...new Set(addresses)].filter((address) => familyOf(address) === family);
    if (family === undefined || wanted.length === 0) return this.#negative();
    const start = Math.floor(this.#options.random() * wanted.length);
    const turned = [...wanted.slice(start), ...wanted.slice(0, start)];
    return positive(turned.map((address) => addressRecord(name, address, ttl)));
  }

  #negative(rcode: Response['rcode'] = RCODE.NOERROR): ZoneAnswer {
    return { rcode, authoritative: true, answers: [], authorities: [this.#soa()] };
  }

  #soa(): ResourceRecord {
    const { services, slices } = this.#options;
    const serial = Math.max(Number(services.resourceVersion) || 0, Number(slices.resourceVersion) || 0) % 2 ** 32;
    const data = {
      type: 'SOA',
      primary: `ns.dns.${this.#domain}`,
      mailbox: `hostmaster.${this.#domain}`,
      serial,
      minimum: SHORT_TTL,
    } as const;
    return { name: this.#domain, ttl: SHORT_TTL, data };
  }

  #view(namespace: string, name: string): ServiceView | undefined {
    const { imports = false, services } = this.#options;
    const service = imports
      ? services.store.byIndex(IMPORT_INDEX, `${namespace}/${name}`)[0]
      : services.store.get(namespace, name);
    if (!service) return undefined;
    const key = `${namespace}/${service.metadata.name}`;
    const known = this.#views.get(key);
    if (known) return known;
    const { spec, metadata } = service;
    const resolveTo = metadata.annotations?.[RESOLVE_TO_ANNOTATION]?.split(',', MAX_RESOLVE_TO + 1) ?? [];
    const view: ServiceView = {
      name: `${name}.${namespace}.svc.${this.#domain}`,
      headless: spec.clusterIP === 'None',
      clusterIPs: clusterIPsOf(service),
      ports: (spec.ports ?? []).map((port) => ({
        name: port.name ?? '',
        protocol: port.protocol.toLowerCase(),
        port: port.port,
      })),
      endpoints: endpointsOf(this.#options.slices.store.byIndex(SERVICE_INDEX, key), imports),
      selector: Object.keys(spec.selector ?? {}).length > 0 ? labelSet(spec.selector) : undefined,
      publishesNotReady: spec.publishNotReadyAddresses === true,
      allPorts: metadata.annotations?.[ALL_PORTS_ANNOTATION] === 'true',
      resolveTo: resolveTo.length > MAX_RESOLVE_TO ? [] : resolveTo.map((one) => one.trim()),
      ...(spec.type === 'ExternalName' && { externalName: (spec.externalName ?? '').toLowerCase().replace(/\.$/, '') }),
    };
    this.#views.set(key, view);
    return view;
  }
}

function* headlessTargets({ name, endpoints }: ServiceView, wanted: (port: PortView) => boolean) {
  const filtered = new Map<readonly PortView[], PortView[]>();
  for (const { host, address, portLists } of endpoints) {
    for (const ports of portLists) {
      for (const { port } of getOrCreate(filtered, ports, () => ports.filter(wanted)))
        yield { target: `${host}.${name}`, port, addresses: [address] };
    }
  }
}

function positive(answers: readonly ResourceRecord[], additionals?: readonly ResourceRecord[]): ZoneAnswer {
  return { rcode: RCODE.NOERROR, authoritative: true, answers, ...(additionals && { additionals }) };
}

function addressRecord(name: string, address: string, ttl: number): ResourceRecord {
  return { name, ttl, data: { type: familyOf(address) === 'IPv6' ? 'AAAA' : 'A', address } };
}

function clusterIPsOf({ spec }: Service): readonly string[] {
  const all = spec.clusterIPs?.length ? spec.clusterIPs : [spec.clusterIP];
  return all
    .filter((address) => address !== undefined)
    .filter(familyOf)
    .map(canonicalAddress);
}

/** Ready endpoints, deduplicated by address. With publishNotReadyAddresses, the slices mark all as ready. */
function endpointsOf(slices: readonly EndpointSlice[], imported: boolean): EndpointView[] {
  const found = new Map<string, EndpointView>();
  for (const slice of slices) {
    const ports = (slice.ports ?? []).flatMap(({ name, protocol, port }) =>
      port ? [{ name: name ?? '', protocol: (protocol ?? 'TCP').toLowerCase(), port }] : [],
    );
    for (const endpoint of slice.endpoints ?? []) {
      const address = endpoint.addresses[0];
      if (address === undefined || !familyOf(address) || endpoint.conditions?.ready === false) continue;
      const own = endpoint.hostname || address.replaceAll(/[.:]/g, '-');
      const host = imported ? `${own}.${slice.metadata.labels?.[SOURCE_CLUSTER_LABEL]}` : own;
      found.set(address, { address, host, portLists: (found.get(address)?.portLists ?? new Set()).add(ports) });
    }
  }
  return [...found.values()].sort((a, b) => (a.address < b.address ? -1 : 1));
}
