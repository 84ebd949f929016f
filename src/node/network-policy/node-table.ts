import { deepEqual } from '../../kube/schema/json/equal.ts';
import { runSteps } from '../../lib/async/time-slices.ts';
import { familyOfRange, type IPFamily } from '../../lib/net/ip.ts';
import type { Run } from '../../lib/process/run.ts';
import type { AddressBook } from './address-book.ts';
import { FAMILIES } from './base-rules.ts';
import { clusterDnsParty, DNS_NAMESPACE, podIdentity } from './endpoint.ts';
import type { PeerWatch } from './peer-watch.ts';
import { readPodLinks } from './pod-links.ts';
import type { Policy } from './policy.ts';
import { type Endpoint, Ruleset, type RulesetChange } from './ruleset.ts';
import type { TableWriter } from './table-writer.ts';

export interface NodeTableOptions {
  readonly nodeName: string;
  readonly podCIDRs: readonly string[];
  /** Empty if the built-in DNS server is off. */
  readonly dnsServiceIPs: readonly string[];
  readonly dnsCacheIPs: readonly string[];
  readonly hostResolverIP?: string;
  readonly book: AddressBook;
  readonly peers: Pick<PeerWatch, 'namespaceLabels'>;
  readonly writer: TableWriter;
  readonly run: Run;
}

/** Writes the whole table once, then differences. After a failed `sync` it must be replaced by a new one. */
export class NodeTable {
  readonly families: readonly IPFamily[];
  readonly #options: NodeTableOptions;
  readonly #ruleset: Ruleset;
  /** The local endpoints in the ruleset. */
  readonly #locals = new Map<string, Endpoint>();
  #written = false;
  #dns: RulesetChange['dns'];

  constructor(options: NodeTableOptions) {
    this.#options = options;
    const families = FAMILIES.filter((family) => options.podCIDRs.some((cidr) => familyOfRange(cidr) === family));
    this.families = families.length > 0 ? families : FAMILIES;
    this.#ruleset = new Ruleset(this.families);
  }

  get active(): ReadonlySet<Policy> {
    return this.#ruleset.active;
  }

  /** A local pod has no route, so its source addresses are not checked. Each `sync` looks for the route again. */
  get lacksLinks(): boolean {
    return [...this.#locals.values()].some(({ local }) => local?.link === undefined);
  }

  /** `policies` is required the first time, and otherwise only if they have changed. */
  async sync(policies: readonly Policy[] | undefined): Promise<void> {
    const { book, writer } = this.#options;
    const changed = book.takeChanged();
    const endpoints = await this.#endpoints(this.#written ? changed : book.addresses());
    const changes = await runSteps(this.#ruleset.update({ policies, endpoints, dns: this.#changedDns() }));
    await (this.#written ? writer.update(changes) : writer.replace(changes));
    this.#written = true;
  }

  async #endpoints(addresses: Iterable<string>): Promise<Map<string, Endpoint | undefined>> {
    const { book, peers, nodeName, run } = this.#options;
    const endpoints = new Map<string, Endpoint | undefined>();
    const unlinked = new Map([...this.#locals].filter(([, { local }]) => local?.link === undefined));
    for (const address of addresses) {
      const owner = book.ownerOf(address);
      const endpoint = owner && { pod: podIdentity(owner, peers.namespaceLabels(owner.metadata.namespace ?? '')) };
      endpoints.set(address, endpoint);
      if (endpoint && owner.spec.nodeName === nodeName) unlinked.set(address, endpoint);
      else {
        unlinked.delete(address);
        this.#locals.delete(address);
      }
    }
    if (unlinked.size === 0) return endpoints;
    const links = await readPodLinks(run, this.families);
    for (const [address, { pod }] of unlinked) {
      if (!links.has(address) && !endpoints.has(address)) continue;
      const endpoint = { pod, local: { link: links.get(address) } };
      endpoints.set(address, endpoint);
      this.#locals.set(address, endpoint);
    }
    return endpoints;
  }

  #changedDns(): RulesetChange['dns'] {
    const { dnsServiceIPs: serviceIPs, dnsCacheIPs: cacheIPs, hostResolverIP, podCIDRs, peers } = this.#options;
    const dns = {
      serviceIPs,
      cacheIPs,
      hostResolverIP,
      server: clusterDnsParty(serviceIPs, podCIDRs, peers.namespaceLabels(DNS_NAMESPACE)),
    };
    if (deepEqual(dns, this.#dns)) return undefined;
    this.#dns = dns;
    return dns;
  }
}
