import type { Service, ServiceSpec } from '../../../../kube/api/core/v1.gen.ts';
import { type ApiError, errors } from '../../../../kube/api/machinery/errors.ts';
import type { KubeObject, Mutable } from '../../../../kube/api/machinery/resource.ts';
import type { ServiceCIDR } from '../../../../kube/api/networking/v1.gen.ts';
import { fieldErrors, Path } from '../../../../kube/schema/errors/field-error.ts';
import { formatTime } from '../../../../kube/schema/scalars/time.ts';
import type { Clock } from '../../../../lib/async/clock.ts';
import { canonicalAddress } from '../../../../lib/net/ip.ts';
import { newUid } from '../../../../lib/uid.ts';
import type { Operation, PutOperation, Store } from '../../../store/store.ts';
import type { WatchCache } from '../../cache/watch-cache.ts';
import { needsHealthCheck } from '../../validation/networking/service.ts';
import type { RegistryHooks, Reservation } from '../hooks.ts';
import { IpRange } from './ip-range.ts';
import { initFamilies } from './service-families.ts';
import { allocateNodePorts, hasNodePorts } from './service-node-ports.ts';
import { preserveAllocated } from './service-preserve.ts';

/** Prefix of one key per allocated port. */
export const NODE_PORTS_PREFIX = '/registry/ranges/servicenodeports/';

/** Dry runs get node ports from here, above the default range. */
const DRY_RUN_PORT = 32768;
const MAX_RANGES = 1000;
const ALLOCATED = 'provided port is already allocated';
const MISMATCH = 'the provided network does not match the current range';

/** The internal resource of node port allocations. It is not served. */
export const nodePortsInUse = { prefix: NODE_PORTS_PREFIX, data: { namespaced: false }, strategy: {} } as const;

export interface ServiceAllocatorOptions {
  readonly store: Store;
  readonly clock: Clock;
  /** In [0, 1). */
  readonly random: () => number;
  /** At most one range per IP family. The first is the default. */
  readonly ranges: readonly IpRange[];
  /** First and last node port. */
  readonly nodePorts: readonly [first: number, last: number];
  /** IPAddress objects, node ports in use, and Services. */
  readonly addresses: () => WatchCache | Promise<WatchCache>;
  readonly ports: () => WatchCache | Promise<WatchCache>;
  readonly services: () => WatchCache | Promise<WatchCache>;
  /** ServiceCIDR objects to allocate from. `ranges` is used until one exists. */
  readonly cidrs: () => WatchCache | Promise<WatchCache>;
}

/** A Service's allocations. */
interface Holdings {
  readonly ips: ReadonlySet<string>;
  readonly ports: ReadonlySet<number>;
}

type Family = NonNullable<ServiceSpec['ipFamilies']>[number];

/** Allocates cluster IPs, and explains why a requested one is unavailable. */
interface Addresses {
  readonly next: (family: Family) => string | undefined;
  readonly check: (ip: string, family: Family) => string | undefined;
}

/** Values that the client requested, which cannot be reallocated. */
interface Chosen {
  readonly ips: ReadonlySet<string>;
  readonly ports: ReadonlySet<number>;
}

/**
 * Allocates cluster IPs and node ports. An address is held by an IPAddress object and a port by its own key. Both are
 * created in the Service's transaction only if they do not exist, so concurrent writers on any API server never share
 * one, and a crash leaks none.
 * https://kubernetes.io/docs/reference/networking/virtual-ips/#ip-address-objects
 */
export class ServiceAllocator implements RegistryHooks {
  readonly #options: ServiceAllocatorOptions;
  #repaired: Promise<void> | undefined;
  /** Keys that writes in flight are about to take. */
  readonly #claimed = new Set<string>();
  /** By CIDR. */
  readonly #parsed = new Map<string, IpRange>();

  constructor(options: ServiceAllocatorOptions) {
    this.#options = options;
  }

  async beginCreate(object: Mutable<KubeObject>, dryRun: boolean): Promise<Reservation | undefined> {
    // Safe cast: the registry calls this only for Services.
    const service = object as Mutable<Service>;
    const spec = service.spec;
    if (!spec) return undefined;
    if (spec.clusterIP && !spec.clusterIPs?.length) spec.clusterIPs = [spec.clusterIP];
    initFamilies(service, undefined, this.#options.ranges);
    return this.#allocate(service, undefined, dryRun);
  }

  async beginUpdate(object: Mutable<KubeObject>, old: KubeObject, dryRun: boolean): Promise<Reservation | undefined> {
    const service = object as Mutable<Service>;
    const before = old as Service;
    if (!service.spec || !before.spec) return undefined;
    preserveAllocated(service.spec, before.spec);
    initFamilies(service, before, this.#options.ranges);
    return this.#allocate(service, before, dryRun);
  }

  release(last: KubeObject): readonly Operation[] {
    return giveBack(holdings((last as Service).spec));
  }

  async #allocate(
    service: Mutable<Service>,
    old: Service | undefined,
    dryRun: boolean,
  ): Promise<Reservation | undefined> {
    const had = holdings(old?.spec);
    if (dryRun) {
      await this.#dryRun(service, old);
      return undefined;
    }
    this.#repaired ??= this.#repair().catch((error) => {
      this.#repaired = undefined;
      throw error;
    });
    await this.#repaired;
    const addresses = await this.#options.addresses();
    const ports = await this.#options.ports();
    const cidrs = await this.#options.cidrs();
    const chosen = holdings(service.spec);
    this.#fillIps(service, old, addresses, cidrs);
    this.#fillPorts(service, old, ports);
    let operations = this.#claim(service, had);
    const choose = (again: Mutable<Service>): void => {
      this.#unclaim(operations);
      operations = [];
      forgetGiven(again.spec, chosen);
      this.#fillIps(again, old, addresses, cidrs);
      this.#fillPorts(again, old, ports);
      operations = this.#claim(again, had);
    };
    const done = (): void => this.#unclaim(operations);
    return {
      get operations() {
        return operations;
      },
      again: async (object) => choose(object as Mutable<Service>),
      done,
    };
  }

  #claim(service: Service, had: Holdings): readonly Operation[] {
    const operations = this.#operations(service, had);
    for (const { type, key } of operations) if (type === 'put') this.#claimed.add(key);
    return operations;
  }

  #unclaim(operations: readonly Operation[]): void {
    for (const { type, key } of operations) if (type === 'put') this.#claimed.delete(key);
  }

  /** Whether a key is neither allocated nor claimed. */
  #isFree(cache: WatchCache, name: string | number): boolean {
    const key = cache.prefix + name;
    return cache.get(key) === undefined && !this.#claimed.has(key);
  }

  #operations(service: Service, had: Holdings): Operation[] {
    const has = holdings(service.spec);
    const operations: Operation[] = [];
    for (const ip of has.ips) if (!had.ips.has(ip)) operations.push(this.#take(ip, service));
    for (const port of has.ports) if (!had.ports.has(port)) operations.push(reservePort(port, service));
    const gone = {
      ips: new Set([...had.ips].filter((ip) => !has.ips.has(ip))),
      ports: new Set([...had.ports].filter((port) => !has.ports.has(port))),
    };
    return [...operations, ...giveBack(gone)];
  }

  /** The ranges of a family's ready ServiceCIDRs. */
  #rangesOf(family: string, cidrs: WatchCache): readonly IpRange[] {
    const found = new Map<string, IpRange>();
    let any = false;
    for (const { object } of cidrs.values()) {
      any = true;
      const cidr = object as ServiceCIDR; // the cache holds ServiceCIDRs
      if (!isReady(cidr)) continue;
      for (const text of cidr.spec?.cidrs ?? []) if (!found.has(text)) found.set(text, this.#parse(text));
    }
    const ranges = any ? [...found.values()] : this.#options.ranges;
    return ranges.filter((range) => range.family === family);
  }

  #parse(cidr: string): IpRange {
    let range = this.#parsed.get(cidr);
    if (!range) {
      if (this.#parsed.size >= MAX_RANGES) this.#parsed.clear();
      range = new IpRange(cidr);
      this.#parsed.set(cidr, range);
    }
    return range;
  }

  /** A dry run checks requested addresses and fills in placeholders, without searching for free ones. */
  async #dryRun(service: Mutable<Service>, old: Service | undefined): Promise<void> {
    const cidrs = await this.#options.cidrs();
    const rangeOf = (family: Family): IpRange | undefined => this.#rangesOf(family, cidrs)[0];
    this.#giveIps(service, old, {
      next: (family) => rangeOf(family)?.base,
      check: (ip, family) => {
        const range = rangeOf(family);
        return range && !range.contains(ip) ? notInRange(ip, range) : undefined;
      },
    });
    const taken = await this.#options.ports();
    const own = new Set<number>();
    // Any number outside the node port range will do.
    const next = (): number => {
      const port = ((own.size === 0 ? DRY_RUN_PORT : Math.max(0, ...own)) + 1) | 0;
      own.add(port);
      return port;
    };
    const check = (port: number): string | undefined => {
      const used = own.has(port) || !this.#isFree(taken, port);
      own.add(port);
      return used ? ALLOCATED : undefined;
    };
    allocateNodePorts(service, old, { next, check });
  }

  #fillIps(service: Mutable<Service>, old: Service | undefined, addresses: WatchCache, cidrs: WatchCache): void {
    const isFree = (text: string): boolean => this.#isFree(addresses, text);
    this.#giveIps(service, old, {
      next: (family) => this.#findIp(service, this.#rangesOf(family, cidrs), isFree),
      check: (ip, family) => {
        if (!this.#rangesOf(family, cidrs).some((range) => range.contains(ip))) return MISMATCH;
        return isFree(canonicalAddress(ip)) ? undefined : 'provided IP is already allocated';
      },
    });
  }

  /** Allocates an address for each family that needs one, and stops at the first failure. */
  #giveIps(service: Mutable<Service>, old: Service | undefined, { next, check }: Addresses): void {
    const { spec } = service;
    const ips = [...(spec.clusterIPs ?? [])];
    let any = false;
    for (const [i, family] of (spec.ipFamilies ?? []).entries()) {
      if (!needsNewIp(spec, old?.spec, i)) continue;
      const why = ips[i] ? check(ips[i], family) : undefined;
      if (why !== undefined) throw refuseIp(service, ips[i] ?? '', why);
      ips[i] ||= next(family) ?? '';
      any = true;
    }
    if (any) setIps(spec, ips);
  }

  #findIp(service: Service, ranges: readonly IpRange[], isFree: (ip: string) => boolean): string {
    for (const range of ranges) {
      const found = this.#findIn(range, isFree);
      if (found !== undefined) return found;
    }
    throw errors.internal(`failed to allocate a serviceIP for Service "${service.metadata.name}": range is full`);
  }

  /** Finds a free address at random in the dynamic band, then in the static band. */
  #findIn(range: IpRange, isFree: (ip: string) => boolean): string | undefined {
    const parts: readonly (readonly [start: bigint, size: bigint])[] = [
      [range.reserved, range.size - range.reserved],
      [0n, range.reserved],
    ];
    for (const [start, size] of parts) {
      const offset = BigInt(Math.floor(this.#options.random() * Number(size)));
      for (let i = 0n; i < size; i++) {
        const ip = range.at(start + ((offset + i) % size));
        if (isFree(ip)) return ip;
      }
    }
    return undefined;
  }

  #fillPorts(service: Mutable<Service>, old: Service | undefined, taken: WatchCache): void {
    const own = new Set<number>();
    const isFree = (port: number): boolean => !own.has(port) && this.#isFree(taken, port);
    const [first, last] = this.#options.nodePorts;
    const check = (port: number): string | undefined => {
      if (port < first || port > last)
        return `provided port is not in the valid range. The range of valid ports is ${first}-${last}`;
      if (!isFree(port)) return ALLOCATED;
      own.add(port);
      return undefined;
    };
    const next = (): number => this.#findPort(own, isFree);
    allocateNodePorts(service, old, { next, check });
  }

  #findPort(own: Set<number>, isFree: (port: number) => boolean): number {
    const [first, last] = this.#options.nodePorts;
    const size = last - first + 1;
    // As with addresses, the lower band is reserved for static allocation.
    const reserved = size < 16 ? 0 : Math.min(Math.max(16, Math.floor(size / 32)), 128);
    for (const [start, count] of [
      [first + reserved, size - reserved],
      [first, reserved],
    ] as const) {
      const offset = Math.floor(this.#options.random() * count);
      for (let i = 0; i < count; i++) {
        const port = start + ((offset + i) % count);
        if (isFree(port)) {
          own.add(port);
          return port;
        }
      }
    }
    throw errors.internal('failed to allocate a nodePort: range is full');
  }

  #take(ip: string, service: Service): Operation {
    const { name, namespace } = service.metadata;
    const address = {
      kind: 'IPAddress',
      apiVersion: 'networking.k8s.io/v1',
      metadata: {
        name: ip,
        uid: newUid(),
        creationTimestamp: formatTime(this.#options.clock.now()),
        labels: {
          'ipaddress.kubernetes.io/ip-family': ip.includes(':') ? 'IPv6' : 'IPv4',
          'ipaddress.kubernetes.io/managed-by': 'ipallocator.k8s.io',
        },
      },
      spec: { parentRef: { resource: 'services', namespace, name } },
    };
    return { type: 'put', key: addressKey(ip), value: Buffer.from(JSON.stringify(address)), expect: 0 };
  }

  /** Creates missing allocations for Services written by something else, such as a copy of another cluster's store. */
  async #repair(): Promise<void> {
    const { store } = this.#options;
    const [addresses, ports, services] = await Promise.all([
      this.#options.addresses(),
      this.#options.ports(),
      this.#options.services(),
    ]);
    for (const entry of services.values()) {
      const service = entry.object as Service;
      const has = holdings(service.spec);
      const missing: Operation[] = [];
      for (const ip of has.ips) if (!addresses.get(addresses.prefix + ip)) missing.push(this.#take(ip, service));
      for (const port of has.ports) if (!ports.get(ports.prefix + port)) missing.push(reservePort(port, service));
      // One at a time, so that a conflict with another Service skips only that allocation.
      for (const operation of missing) await store.txn([operation]);
    }
  }
}

const addressKey = (ip: string): string => `/registry/ipaddresses/${ip}`;

/** Allocates a port if it is free. */
export function reservePort(port: number, service: Service): PutOperation {
  const { name, namespace } = service.metadata;
  const holder = { metadata: { name: String(port) }, service: { namespace, name } };
  return { type: 'put', key: NODE_PORTS_PREFIX + port, value: Buffer.from(JSON.stringify(holder)), expect: 0 };
}

function giveBack({ ips, ports }: Holdings): Operation[] {
  return [
    ...[...ips].map((ip): Operation => ({ type: 'delete', key: addressKey(ip) })),
    ...[...ports].map((port): Operation => ({ type: 'delete', key: NODE_PORTS_PREFIX + port })),
  ];
}

/** Omits values that the Service's type does not use, even if the spec still has them. */
function holdings(spec: ServiceSpec | undefined): Holdings & Chosen {
  const ips = new Set<string>();
  const ports = new Set<number>();
  if (spec && needsIp(spec)) for (const ip of spec.clusterIPs ?? []) if (ip) ips.add(canonicalAddress(ip));
  if (spec && hasNodePorts(spec)) for (const { nodePort } of spec.ports ?? []) if (nodePort) ports.add(nodePort);
  if (spec && needsHealthCheck(spec) && spec.healthCheckNodePort) ports.add(spec.healthCheckNodePort);
  return { ips, ports };
}

/**
 * Whether the i-th family needs a new address: all do for a new or former ExternalName Service, and the second on an
 * upgrade to dual-stack. Validation rejects other changes.
 */
function needsNewIp(spec: ServiceSpec, old: ServiceSpec | undefined, i: number): boolean {
  if (!needsIp(spec)) return false;
  if (!old || old.type === 'ExternalName') return true;
  return needsIp(old) && i === 1 && old.ipFamilies?.length === 1;
}

/** A ServiceCIDR without a Ready condition counts as ready. */
function isReady({ metadata, status }: ServiceCIDR): boolean {
  if (metadata.deletionTimestamp) return false;
  const condition = status?.conditions?.find(({ type }) => type === 'Ready');
  return condition === undefined || condition.status === 'True';
}

const needsIp = (spec: ServiceSpec): boolean => spec.type !== 'ExternalName' && spec.clusterIPs?.[0] !== 'None';

function setIps(spec: Mutable<ServiceSpec>, ips: readonly string[]): void {
  if (ips.length === 0) return;
  spec.clusterIP = ips[0];
  spec.clusterIPs = [...ips];
}

/** Removes automatically allocated values. */
function forgetGiven(spec: Mutable<ServiceSpec> | undefined, chosen: Chosen): void {
  if (!spec) return;
  if (needsIp(spec)) {
    spec.clusterIPs = (spec.clusterIPs ?? []).map((ip) => (chosen.ips.has(canonicalAddress(ip)) ? ip : ''));
    spec.clusterIP = spec.clusterIPs[0];
  }
  for (const port of spec.ports ?? []) {
    if (port.nodePort && !chosen.ports.has(port.nodePort)) port.nodePort = undefined;
  }
  if (spec.healthCheckNodePort && !chosen.ports.has(spec.healthCheckNodePort)) spec.healthCheckNodePort = undefined;
}

const notInRange = (ip: string, range: IpRange): string =>
  `the provided IP (${ip}) is not in the valid range. The range of valid IPs is ${range.cidr}`;

function refuseIp(service: Service, ip: string, why: string): ApiError {
  const problem = fieldErrors.invalid(
    Path.of('spec', 'clusterIPs'),
    service.spec?.clusterIPs ?? [],
    `failed to allocate IP ${ip}: ${why}`,
  );
  return errors.invalid({ group: '', kind: 'Service' }, service.metadata.name, [problem]);
}
