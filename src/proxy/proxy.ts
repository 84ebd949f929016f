import type { Service } from '../api/core/v1.gen.ts';
import { services } from '../api/core/v1.gen.ts';
import type { EndpointSlice } from '../api/discovery/v1.gen.ts';
import { endpointslices } from '../api/discovery/v1.gen.ts';
import { SERVICE_INDEX, serviceOfSlice } from '../api/service-slices.ts';
import type { Informer, InformerFactory } from '../client/informer.ts';
import type { Fragment } from '../dataplane/fragment.ts';
import type { HostPort } from '../dataplane/host-ports.ts';
import { kernelNames, TRANSACTION_MARKER } from '../dataplane/names.ts';
import { createNft, type Nft } from '../dataplane/nft.ts';
import { type Run, run } from '../dataplane/run.ts';
import { TableModel } from '../dataplane/table.ts';
import { deepEqual } from '../schema/equal.ts';
import type { Clock, Timer } from '../utils/clock.ts';
import { familyOfRange, type IPFamily } from '../utils/ip.ts';
import type { Logger } from '../utils/log.ts';
import { poll } from '../utils/poll.ts';
import { ConntrackCleaner, hostPortFrontends, serviceFrontends, type UdpFrontends } from './conntrack.ts';
import { HealthCheckServers, healthCheckOf } from './health-check.ts';
import { readLocalhostListeners } from './listeners.ts';
import { HOST_PORTS, LISTENERS, NODE_OWNERS, NodeRules, PEERS, withDnsPort } from './node-rules.ts';
import { baseFragment, type NodeInfo, serviceFragment, tableFamily } from './ruleset.ts';
import { servicePorts } from './service-ports.ts';

export interface ProxyOptions extends NodeInfo {
  readonly informers: InformerFactory;
  /** The first transaction waits for this, so that it does not remove host ports that an earlier agent set up. */
  readonly inputsReady?: Promise<void>;
  readonly readListeners?: () => Promise<ReadonlySet<string>>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly nft?: Nft;
  readonly run?: Run;
}

export interface RunningProxy {
  /** Resolves when the rules for everything the informers knew at their first list are in the kernel. */
  readonly synced: Promise<void>;
  setNode(change: NodeChange): void;
  setHostPorts(ports: readonly HostPort[]): void;
  /** The addresses of the other nodes. */
  setPeers(ips: readonly string[]): void;
  /** Rewrites the whole table. */
  resync(): void;
  /** Rewrites the table if it has been flushed. */
  verify(): Promise<void>;
  /** Stops following changes. The rules stay, so that connections survive a restart of the agent. */
  stop(): Promise<void>;
}

type NodeChange = Partial<Pick<NodeInfo, 'nodeIPs' | 'zone' | 'serviceCIDRs' | 'dns'>>;

/** Owner of what does not depend on services; sorts before every "namespace/name". */
const BASE = '';
/** Changes that come within this time go into one transaction. */
const MIN_SYNC_MS = 10;
const FIRST_RETRY_MS = 1000;
const LAST_RETRY_MS = 8000;
/** The kernel has no event for a new listening socket. Polled only while ports are published on localhost. */
const LISTENERS_POLL_MS = 5000;
/** A backstop: changes to the table normally arrive as events (network/rule-repair.ts). */
const CHECK_MS = 60_000;
const GARBAGE_MS = 1000;

interface FamilyState {
  readonly family: IPFamily;
  readonly table: string;
  readonly model: TableModel;
}

/**
 * Makes services reachable from this node: cluster IPs, node ports, external and balancer addresses, as kube-proxy's
 * nftables mode does (https://kubernetes.io/docs/reference/networking/virtual-ips/#proxy-mode-nftables).
 * The rules are written when the informers have their first lists. The Service ranges need routes (network/routing.ts).
 */
export function startProxy(options: ProxyOptions): RunningProxy {
  return new ServiceProxy(options);
}

class ServiceProxy implements RunningProxy {
  readonly synced: Promise<void>;
  #options: ProxyOptions;
  readonly #nft: Nft;
  readonly #conntrack: ConntrackCleaner;
  readonly #healthChecks: HealthCheckServers;
  readonly #nodeRules: NodeRules;
  readonly #families: FamilyState[];
  readonly #services: Informer<Service>;
  readonly #slices: Informer<EndpointSlice>;
  readonly #unsubscribe: (() => void)[];
  #dirty = new Set<string>();
  #replace = true;
  #listed = false;
  #stopped = false;
  #timer: Timer | undefined;
  /** When the timer fires. */
  #due = 0;
  #notBefore = 0;
  #check: Timer | undefined;
  #listenersPoll: Timer | undefined;
  #running: Promise<void> | undefined;
  #retryMs = FIRST_RETRY_MS;
  #resolveSynced: () => void = () => {};

  constructor(options: ProxyOptions) {
    const names = options.names ?? kernelNames();
    this.#options = options;
    this.#nft = options.nft ?? createNft(options.run);
    this.#conntrack = new ConntrackCleaner(options.run ?? run);
    this.#healthChecks = new HealthCheckServers(options.nodeIPs, options.log);
    this.#nodeRules = new NodeRules(options.readListeners ?? readLocalhostListeners);
    const families = new Set(options.serviceCIDRs.map(familyOfRange).filter((family) => family !== undefined));
    this.#families = [...families].map((family) => {
      const table = `${tableFamily(family)} ${names.table}`;
      return { family, table, model: new TableModel(table) };
    });
    this.synced = new Promise((resolve) => {
      this.#resolveSynced = resolve;
    });
    this.#services = options.informers.informer(services);
    this.#slices = options.informers.informer(endpointslices).addIndex(SERVICE_INDEX, serviceOfSlice);
    const service = (object: Service) => this.#mark(`${object.metadata.namespace}/${object.metadata.name}`);
    const slice = (object: EndpointSlice) => {
      for (const key of serviceOfSlice(object)) this.#mark(key);
    };
    this.#unsubscribe = [
      this.#services.addHandler({ onAdd: service, onUpdate: (_, object) => service(object), onDelete: service }),
      this.#slices.addHandler({
        onAdd: slice,
        onUpdate: (before, object) => {
          slice(before);
          slice(object);
        },
        onDelete: slice,
      }),
    ];
    // Partial state must not replace the rules that an earlier agent left.
    Promise.all([this.#services.hasSynced, this.#slices.hasSynced, options.inputsReady]).then(
      () => {
        this.#listed = true;
        this.#schedule(0);
      },
      () => options.log.debug('stopped before services were listed'),
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    this.#timer?.stop();
    this.#check?.stop();
    this.#listenersPoll?.stop();
    await this.#running;
    this.#healthChecks.close();
  }

  setNode(change: NodeChange): void {
    const { nodeIPs, zone, serviceCIDRs, dns } = this.#options;
    const current = { nodeIPs, zone, serviceCIDRs, dns };
    if (deepEqual(current, { ...current, ...change })) return;
    this.#options = { ...this.#options, ...change };
    this.resync();
  }

  setHostPorts(ports: readonly HostPort[]): void {
    if (deepEqual(ports, this.#nodeRules.podHostPorts)) return;
    this.#nodeRules.podHostPorts = ports;
    this.#mark(HOST_PORTS);
  }

  setPeers(ips: readonly string[]): void {
    if (deepEqual(ips, this.#nodeRules.peerIPs)) return;
    this.#nodeRules.peerIPs = ips;
    this.#mark(PEERS);
  }

  resync(): void {
    this.#replace = true;
    this.#schedule(0);
  }

  async verify(): Promise<void> {
    try {
      await this.#running;
      for (const { table } of this.#families) {
        if (this.#stopped || (await this.#nft.hasRules(table, 'services'))) continue;
        this.#options.log.warn({ table }, 'the Service rules were flushed, restoring them');
        this.resync();
      }
    } catch (error) {
      this.#options.log.warn({ err: error }, 'failed to verify the Service rules');
    }
  }

  /** `owner` is a Service's "namespace/name", or one of NODE_OWNERS. */
  #mark(owner: string): void {
    this.#dirty.add(owner);
    this.#schedule(MIN_SYNC_MS);
  }

  /** Syncs in `ms` milliseconds at the latest, but not before the time to wait after a failure is over. */
  #schedule(ms: number): void {
    if (this.#stopped || !this.#listed || this.#running) return;
    const { clock } = this.#options;
    const due = Math.max(clock.now() + ms, this.#notBefore);
    if (this.#timer && this.#due <= due) return;
    this.#timer?.stop();
    this.#due = due;
    this.#timer = clock.after(due - clock.now(), () => {
      this.#timer = undefined;
      this.#running = this.#sync().then((next) => {
        this.#running = undefined;
        if (next !== undefined) this.#schedule(next);
        // Changes that arrived during the transaction.
        if (this.#dirty.size > 0 || this.#replace) this.#schedule(MIN_SYNC_MS);
      });
    });
  }

  /** One transaction for all that changed. Returns after how many milliseconds to go on, if there is more to do. */
  async #sync(): Promise<number | undefined> {
    const { log } = this.#options;
    const dirty = this.#dirty;
    this.#dirty = new Set();
    const replace = this.#replace;
    this.#replace = false;
    try {
      await (replace ? this.#replaceAll(dirty) : this.#applyChanges(dirty));
      this.#retryMs = FIRST_RETRY_MS;
      this.#resolveSynced();
      this.#healthChecks.setAddresses(this.#options.nodeIPs);
      for (const key of dirty) this.#updateHealthCheck(key);
      this.#scheduleChecks();
      if (!(await this.#cleanConntrack())) return LAST_RETRY_MS;
      return this.#families.some(({ model }) => model.hasGarbage) ? GARBAGE_MS : undefined;
    } catch (error) {
      const delay = this.#retryMs;
      this.#retryMs = Math.min(2 * delay, LAST_RETRY_MS);
      log.error({ err: error, delay }, 'failed to sync the Service rules, retrying with a full sync');
      for (const key of dirty) this.#dirty.add(key);
      this.#replace = true;
      this.#notBefore = this.#options.clock.now() + delay;
      return delay;
    }
  }

  async #cleanConntrack(): Promise<boolean> {
    try {
      await this.#conntrack.clean(this.#options.clusterCIDRs);
      return true;
    } catch (error) {
      this.#options.log.warn({ err: error }, 'failed to delete stale UDP conntrack entries, retrying');
      return false;
    }
  }

  #apply(script: string): Promise<void> {
    const markers = this.#families.map(({ table }) => `chain ${table} ${TRANSACTION_MARKER}\n`);
    return this.#nft.apply(script + markers.map((marker) => `add ${marker}delete ${marker}`).join(''));
  }

  #updateHealthCheck(key: string): void {
    const service = this.#service(key);
    const slices = this.#slices.store.byIndex(SERVICE_INDEX, key);
    this.#healthChecks.set(key, service && healthCheckOf(service, slices, this.#options.nodeName));
  }

  #service(key: string): Service | undefined {
    const slash = key.indexOf('/');
    return this.#services.store.get(key.slice(0, slash), key.slice(slash + 1));
  }

  async #applyChanges(dirty: ReadonlySet<string>): Promise<void> {
    const changes = await Promise.all(this.#families.map((state) => this.#changes(state, dirty)));
    const plans = this.#families.map(({ model }, i) => model.plan(changes[i]?.fragments ?? new Map()));
    const script = plans.map((plan) => plan.text).join('');
    if (script !== '') await this.#apply(script);
    for (const step of [...plans, ...changes]) step.commit();
  }

  /** Brings the table to what it should be, whatever it holds now. */
  async #replaceAll(dirty: ReadonlySet<string>): Promise<void> {
    const all = new Set([...dirty, ...NODE_OWNERS]);
    for (const { metadata } of this.#services.store.list()) all.add(`${metadata.namespace}/${metadata.name}`);
    const changes = await Promise.all(this.#families.map((state) => this.#changes(state, all)));
    const attempt = async (keepTable: boolean) => {
      const plans = [];
      let script = '';
      for (const [i, state] of this.#families.entries()) {
        const existing = keepTable ? await this.#nft.list(state.table) : undefined;
        if (!keepTable) script += `add table ${state.table}\ndelete table ${state.table}\n`;
        const fragments = new Map(changes[i]?.fragments);
        fragments.set(BASE, baseFragment(state.family, this.#options));
        const plan = state.model.replace(fragments, existing);
        script += plan.text;
        plans.push(plan);
      }
      await this.#apply(script);
      for (const plan of plans) plan.commit();
    };
    try {
      await attempt(true);
    } catch (error) {
      // A table of another version may have chains of the same names on other hooks.
      this.#options.log.info({ err: error }, 'the existing table cannot be changed into the wanted one, starting anew');
      await attempt(false);
    }
    for (const change of changes) change.commit();
  }

  async #changes({ family }: FamilyState, owners: ReadonlySet<string>) {
    const node = this.#options;
    const fragments = new Map<string, Fragment | undefined>();
    const frontends = new Map<string, UdpFrontends>();
    for (const key of owners) {
      if (NODE_OWNERS.includes(key)) continue;
      const service = this.#service(key);
      const slices = this.#slices.store.byIndex(SERVICE_INDEX, key);
      const ports = service
        ? servicePorts(service, slices, family, node.nodeName).map((port) => withDnsPort(port, node))
        : [];
      fragments.set(key, ports.length > 0 ? serviceFragment(family, ports, node) : undefined);
      frontends.set(`${family} ${key}`, serviceFrontends(ports, node.nodeIPs));
    }
    if (family === 'IPv4') {
      if (owners.has(HOST_PORTS)) frontends.set(HOST_PORTS, hostPortFrontends(this.#nodeRules.hostPorts(node)));
      await this.#nodeRules.addTo(fragments, owners, node);
    }
    const commit = () => {
      for (const [owner, udp] of frontends) this.#conntrack.update(owner, udp);
    };
    return { fragments, commit };
  }

  #scheduleChecks(): void {
    if (this.#stopped) return;
    const { clock } = this.#options;
    this.#check ??= poll(clock, CHECK_MS, () => void this.verify());
    if (!this.#nodeRules.publishesOnLocalhost) return;
    this.#listenersPoll ??= clock.after(LISTENERS_POLL_MS, () => {
      this.#listenersPoll = undefined;
      this.#mark(LISTENERS);
    });
  }
}
