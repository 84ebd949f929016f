import type { Steps } from '../../lib/async/steps.ts';
import type { IPFamily } from '../../lib/net/ip.ts';
import type { Fragment } from '../dataplane/fragment.ts';
import { baseFragment, dnsCacheRule, dnsRule, localPodElements } from './base-rules.ts';
import { dnsCacheParty } from './dns-cache.ts';
import { DNS_PORT, type Party, type PodIdentity, selects } from './endpoint.ts';
import { Memberships, PodSetIndex } from './memberships.ts';
import { DIRECTIONS, type Direction, type Policy } from './policy.ts';
import { digest, type PodSet, type PolicyRules, policyRules } from './policy-rules.ts';
import { evaluate } from './verdict.ts';

/** The pod that has an address. */
export interface Endpoint {
  readonly pod: PodIdentity;
  /** Present if it runs on this node; `link` is the node's end of its veth pair, once that is known. */
  readonly local?: { readonly link: string | undefined };
}

/** What happened since the last update. Absent fields are unchanged. */
export interface RulesetChange {
  /** All policies of the cluster. Unchanged ones must be the same objects. */
  readonly policies?: readonly Policy[];
  /** By address; undefined where no pod has it any more. */
  readonly endpoints?: ReadonlyMap<string, Endpoint | undefined>;
  /** The built-in DNS server, and the addresses of the node's DNS cache and of the host's resolvers. */
  readonly dns?: {
    readonly serviceIPs: readonly string[];
    readonly server: Party;
    readonly cacheIPs?: readonly string[];
    readonly hostResolverIP?: string;
  };
}

export type FragmentChanges = Map<string, Fragment | undefined>;

/** Limit on the total members of a policy's sets, with an extra allowance per pod address in the cluster. */
const MAX_ELEMENTS = 100_000;
const MAX_ELEMENTS_PER_ADDRESS = 10;
/** Number of elements computed between size checks. */
const CHECK_EVERY = 10_000;

/** The ruleset is unusable afterwards. */
export class TooManyElementsError extends Error {
  readonly policies: readonly Policy[];

  constructor(policies: readonly Policy[], limit: number) {
    super(`its peers and named ports match more than ${limit} times in total; use fewer selectors that overlap`);
    this.policies = policies;
  }
}

/**
 * A node's policy table as fragments, without I/O. It holds only policies that select a local pod. A change of a remote
 * pod changes set elements and nothing else.
 */
export class Ruleset {
  readonly #families: readonly IPFamily[];
  readonly #base = baseFragment();
  readonly #compiled = new WeakMap<Policy, PolicyRules>();
  readonly #endpoints = new Map<string, Endpoint>();
  #policiesByNamespace = new Map<string, Policy[]>();
  #dns: RulesetChange['dns'];
  /** For each local pod, until the policies or the DNS server change. */
  #isolation = new WeakMap<PodIdentity, Isolation>();
  /** All fragments except the members of pod sets. */
  #structure = new Map<string, Fragment>();
  #podSets = new Map<string, PodSet>();
  #index = new PodSetIndex([]);
  readonly #memberships = new Memberships();
  #unchecked = 0;
  #active = new Set<Policy>();

  /** `families`: those in which the node's pods have addresses. */
  constructor(families: readonly IPFamily[]) {
    this.#families = families;
  }

  /** The policies that select a pod of this node. */
  get active(): ReadonlySet<Policy> {
    return this.#active;
  }

  /** Returns the fragments that have changed, by owner. Calls must not overlap. Throws TooManyElementsError. */
  *update({ policies, endpoints = new Map(), dns }: RulesetChange): Steps<FragmentChanges> {
    if (policies) this.#policiesByNamespace = Map.groupBy(policies, ({ namespace }) => namespace);
    if (dns) this.#dns = dns;
    if (policies || dns) this.#isolation = new WeakMap();
    let restructure = policies !== undefined || dns !== undefined;
    for (const [address, endpoint] of endpoints) {
      if (endpoint?.local || this.#endpoints.get(address)?.local) restructure = true;
      if (endpoint) this.#endpoints.set(address, endpoint);
      else this.#endpoints.delete(address);
    }

    const changes: FragmentChanges = new Map();
    const dirty = new Set(endpoints.keys());
    const { added, removed } = restructure ? yield* this.#restructure(changes) : { added: [], removed: false };
    const addedSets = new PodSetIndex(added);
    const isGone = (set: PodSet) => this.#podSets.get(set.name) !== set;
    for (const [address, { pod }] of added.length > 0 || removed ? this.#endpoints : []) {
      if (dirty.has(address)) continue;
      const joins = (set: PodSet) => set.elements(pod, address).length > 0;
      if (this.#memberships.setsOf(address).some(isGone)) dirty.add(address);
      else if (addedSets.candidates(pod).some(joins)) dirty.add(address);
      yield;
    }
    for (const address of dirty) {
      changes.set(`member/${address}`, this.#elementsOf(address));
      if (this.#unchecked > CHECK_EVERY) this.#checkSizes();
      yield;
    }
    return changes;
  }

  /** Peers times pods could otherwise take gigabytes, in the agent and in the kernel. */
  #checkSizes(): void {
    this.#unchecked = 0;
    const limit = MAX_ELEMENTS + MAX_ELEMENTS_PER_ADDRESS * this.#endpoints.size;
    const sizeOf = ({ name }: PodSet) => this.#memberships.sizeOf(this.#podSets.get(name));
    const isTooLarge = (policy: Policy) =>
      (this.#compiled.get(policy)?.podSets ?? []).reduce((sum, set) => sum + sizeOf(set), 0) > limit;
    const tooLarge = [...this.#active].filter(isTooLarge);
    if (tooLarge.length > 0) throw new TooManyElementsError(tooLarge, limit);
  }

  /** Returns the pod sets that were added, and whether any was removed. */
  *#restructure(changes: FragmentChanges): Steps<{ readonly added: readonly PodSet[]; readonly removed: boolean }> {
    const structure = new Map([['base', this.#base]]);
    const active = new Set<Policy>();
    for (const [address, { pod, local }] of this.#endpoints) {
      if (!local) continue;
      const isolation = this.#isolation.get(pod) ?? (yield* this.#isolate(pod));
      this.#isolation.set(pod, isolation);
      const { policies, chains, fragments } = isolation;
      for (const policy of policies) active.add(policy);
      for (const [name, fragment] of fragments) structure.set(name, fragment);
      structure.set(`local/${address}`, elementsOnly(localPodElements(address, local.link, chains)));
    }
    const podSets = new Map<string, PodSet>();
    for (const policy of active) {
      const rules = yield* this.#rulesOf(policy);
      structure.set(`policy/${policy.namespace}/${policy.name}`, rules.fragment);
      for (const set of rules.podSets) podSets.set(set.name, this.#podSets.get(set.name) ?? set);
    }
    for (const { name, fragment } of podSets.values()) structure.set(name, fragment);

    for (const owner of this.#structure.keys()) if (!structure.has(owner)) changes.set(owner, undefined);
    for (const [owner, fragment] of structure)
      if (this.#structure.get(owner) !== fragment) changes.set(owner, fragment);
    const added = [...podSets.values()].filter(({ name }) => !this.#podSets.has(name));
    const removed = this.#podSets.keys().some((name) => !podSets.has(name));
    if (added.length > 0 || removed) this.#index = new PodSetIndex(podSets.values());
    this.#structure = structure;
    this.#podSets = podSets;
    this.#active = active;
    return { added, removed };
  }

  *#isolate(pod: PodIdentity): Steps<Isolation> {
    const policies = (this.#policiesByNamespace.get(pod.namespace) ?? []).filter((policy) => selects(policy, pod));
    const compiled: PolicyRules[] = [];
    for (const policy of policies) compiled.push(yield* this.#rulesOf(policy));
    const chains = new Map<Direction, string>();
    const fragments = new Map<string, Fragment>();
    for (const direction of DIRECTIONS) {
      if (!policies.some((policy) => policy[direction])) continue;
      const targets = compiled.flatMap((one) => one.chains.get(direction) ?? []).sort();
      const dnsRules = direction === 'egress' ? this.#dnsRules(policies, pod) : [];
      const rules = [...dnsRules, ...targets.map((chain) => `jump ${chain}`), 'drop'];
      // Named by content, so that pods with the same policies share it.
      const name = `isolate-${digest(rules.join())}`;
      chains.set(direction, name);
      fragments.set(name, { chains: new Map([[name, { rules }]]), sets: new Map(), elements: new Map() });
    }
    yield;
    return { policies, chains, fragments };
  }

  #dnsRules(policies: readonly Policy[], pod: PodIdentity): string[] {
    if (!this.#dns) return [];
    const { serviceIPs, server, cacheIPs = [], hostResolverIP } = this.#dns;
    const targets = [
      ...serviceIPs.map((ip) => ({ ip, destination: server, rule: dnsRule })),
      ...cacheIPs.map((ip) => ({ ip, destination: dnsCacheParty(ip, server), rule: dnsCacheRule })),
    ];
    if (hostResolverIP)
      targets.push({ ip: hostResolverIP, destination: { addresses: [hostResolverIP] }, rule: dnsRule });
    return (['UDP', 'TCP'] as const).flatMap((protocol) =>
      targets.map(({ ip, destination, rule }) => {
        const query = { source: { addresses: [], pod }, destination, protocol, port: DNS_PORT };
        return rule(ip, protocol, evaluate(policies, 'egress', query).allowed);
      }),
    );
  }

  #elementsOf(address: string): Fragment | undefined {
    const pod = this.#endpoints.get(address)?.pod;
    const sets: PodSet[] = [];
    const elements: [string, string][] = [];
    for (const set of pod ? this.#index.candidates(pod) : []) {
      const keys = pod ? set.elements(pod, address) : [];
      if (keys.length === 0) continue;
      sets.push(set);
      for (const key of keys) elements.push([key, '']);
    }
    this.#memberships.set(address, sets);
    this.#unchecked += sets.length;
    return elements.length > 0 ? elementsOnly(elements) : undefined;
  }

  *#rulesOf(policy: Policy): Steps<PolicyRules> {
    const rules = this.#compiled.get(policy) ?? (yield* policyRules(policy, this.#families));
    this.#compiled.set(policy, rules);
    return rules;
  }
}

/** The policies that select a local pod, and the chain for each direction in which they isolate it. */
interface Isolation {
  readonly policies: readonly Policy[];
  readonly chains: ReadonlyMap<Direction, string>;
  readonly fragments: ReadonlyMap<string, Fragment>;
}

const EMPTY = new Map<never, never>();

function elementsOnly(elements: readonly (readonly [string, string])[]): Fragment {
  return { chains: EMPTY, sets: EMPTY, elements: new Map(elements) };
}
