import type { Fragment } from '../dataplane/fragment.ts';
import { getOrCreate } from '../utils/get-or-create.ts';
import type { IPFamily } from '../utils/ip.ts';
import { baseFragment, dnsRule, localPodElements } from './base-rules.ts';
import { DNS_PORT, type Party, type PodIdentity, selects } from './endpoint.ts';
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
  /** The built-in DNS server. */
  readonly dns?: { readonly serviceIPs: readonly string[]; readonly server: Party };
}

export type FragmentChanges = Map<string, Fragment | undefined>;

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
  #active = new Set<Policy>();

  /** `families`: those in which the node's pods have addresses. */
  constructor(families: readonly IPFamily[]) {
    this.#families = families;
  }

  /** The policies that select a pod of this node. */
  get active(): ReadonlySet<Policy> {
    return this.#active;
  }

  /** Returns the fragments that have changed, by owner. */
  update({ policies, endpoints = new Map(), dns }: RulesetChange): FragmentChanges {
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
    const changedSets = restructure ? this.#restructure(changes) : [];
    for (const [address, { pod }] of changedSets.length > 0 ? this.#endpoints : []) {
      if (changedSets.some((set) => set.elements(pod, address).length > 0)) dirty.add(address);
    }
    for (const address of dirty) changes.set(`member/${address}`, this.#memberships(address));
    return changes;
  }

  /** Returns the pod sets that were added or removed. */
  #restructure(changes: FragmentChanges): PodSet[] {
    const structure = new Map([['base', this.#base]]);
    const active = new Set<Policy>();
    for (const [address, { pod, local }] of this.#endpoints) {
      if (!local) continue;
      const { policies, chains, fragments } = getOrCreate(this.#isolation, pod, () => this.#isolate(pod));
      for (const policy of policies) active.add(policy);
      for (const [name, fragment] of fragments) structure.set(name, fragment);
      structure.set(`local/${address}`, elementsOnly(localPodElements(address, local.link, chains)));
    }
    const podSets = new Map<string, PodSet>();
    for (const policy of active) {
      const rules = this.#rulesOf(policy);
      structure.set(`policy/${policy.namespace}/${policy.name}`, rules.fragment);
      for (const set of rules.podSets) podSets.set(set.name, this.#podSets.get(set.name) ?? set);
    }
    for (const { name, fragment } of podSets.values()) structure.set(name, fragment);

    for (const owner of this.#structure.keys()) if (!structure.has(owner)) changes.set(owner, undefined);
    for (const [owner, fragment] of structure)
      if (this.#structure.get(owner) !== fragment) changes.set(owner, fragment);
    const added = [...podSets.values()].filter(({ name }) => !this.#podSets.has(name));
    const removed = [...this.#podSets.values()].filter(({ name }) => !podSets.has(name));
    this.#structure = structure;
    this.#podSets = podSets;
    this.#active = active;
    return [...added, ...removed];
  }

  #isolate(pod: PodIdentity): Isolation {
    const policies = (this.#policiesByNamespace.get(pod.namespace) ?? []).filter((policy) => selects(policy, pod));
    const chains = new Map<Direction, string>();
    const fragments = new Map<string, Fragment>();
    for (const direction of DIRECTIONS) {
      if (!policies.some((policy) => policy[direction])) continue;
      const targets = policies.flatMap((policy) => this.#rulesOf(policy).chains.get(direction) ?? []).sort();
      const dnsRules = direction === 'egress' ? this.#dnsRules(policies, pod) : [];
      const rules = [...dnsRules, ...targets.map((chain) => `jump ${chain}`), 'drop'];
      // Named by content, so that pods with the same policies share it.
      const name = `isolate-${digest(rules.join())}`;
      chains.set(direction, name);
      fragments.set(name, { chains: new Map([[name, { rules }]]), sets: new Map(), elements: new Map() });
    }
    return { policies, chains, fragments };
  }

  #dnsRules(policies: readonly Policy[], pod: PodIdentity): string[] {
    if (!this.#dns) return [];
    const { serviceIPs, server } = this.#dns;
    return (['UDP', 'TCP'] as const).flatMap((protocol) => {
      const query = { source: { addresses: [], pod }, destination: server, protocol, port: DNS_PORT };
      const { allowed } = evaluate(policies, 'egress', query);
      return serviceIPs.map((ip) => dnsRule(ip, protocol, allowed));
    });
  }

  #memberships(address: string): Fragment | undefined {
    const pod = this.#endpoints.get(address)?.pod;
    const keys = pod ? [...this.#podSets.values()].flatMap((set) => set.elements(pod, address)) : [];
    return keys.length > 0 ? elementsOnly(keys.map((key) => [key, ''])) : undefined;
  }

  #rulesOf(policy: Policy): PolicyRules {
    return getOrCreate(this.#compiled, policy, () => policyRules(policy, this.#families));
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
