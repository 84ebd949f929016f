import type { IPFamily } from '../../lib/net/ip.ts';
import type { Run } from '../../lib/process/run.ts';
import type { Fragment } from '../dataplane/fragment.ts';
import { kernelNames } from '../dataplane/names.ts';
import { type Plan, type TableListing, TableModel } from '../dataplane/table.ts';
import { baseFragment } from './base-rules.ts';
import { ConntrackCleaner, hostPortFrontends, serviceFrontends, type UdpFrontends } from './conntrack.ts';
import { selectorFragment } from './endpoint-maps.ts';
import type { NodeInfo } from './node-info.ts';
import { HOST_PORTS, NODE_OWNERS, type NodeRules, withDnsPort } from './node-rules.ts';
import { findRejected } from './rejected-rules.ts';
import { serviceFragment } from './ruleset.ts';
import type { ServicePortInfo } from './service-ports.ts';
import { syntaxOf } from './syntax.ts';

/** Owner of the base rules; sorts before every "namespace/name". */
const BASE = '';

/** The new rules of some owners, not yet in the kernel. */
export interface TableUpdate {
  /** The transaction that applies only the difference. */
  incremental(): Plan;
  /** The transaction that rewrites the table, of which the kernel has `existing`. */
  full(existing: TableListing | undefined): Plan;
  /** After a failed transaction: the Services whose rules are refused, each with the error. */
  findRejected(): Promise<Map<string, string>>;
}

/** The proxy's nftables table for one IP family. */
export class FamilyTable {
  readonly family: IPFamily;
  /** As in rules: "ip skiff". */
  readonly name: string;
  readonly model: TableModel;
  readonly conntrack: ConntrackCleaner;
  readonly #nodeRules: NodeRules;
  readonly #run: Run;

  constructor(family: IPFamily, node: NodeInfo, nodeRules: NodeRules, run: Run) {
    this.family = family;
    this.name = `${syntaxOf[family].ip} ${(node.names ?? kernelNames()).table}`;
    this.model = new TableModel(this.name);
    this.conntrack = new ConntrackCleaner(run, family);
    this.#nodeRules = nodeRules;
    this.#run = run;
  }

  /** `owners` are Services ("namespace/name") and NODE_OWNERS. */
  prepare(
    owners: ReadonlySet<string>,
    node: NodeInfo,
    portsOf: (service: string) => readonly ServicePortInfo[],
  ): TableUpdate {
    const { family } = this;
    const fragments = new Map<string, Fragment | undefined>();
    const frontends = new Map<string, UdpFrontends>();
    const selectors = new Set<string>();
    for (const key of owners) {
      if (NODE_OWNERS.includes(key)) continue;
      const ports = portsOf(key).map((port) => withDnsPort(port, node));
      const fragment = ports.length > 0 ? serviceFragment(family, ports, node) : undefined;
      fragments.set(key, fragment);
      frontends.set(key, serviceFrontends(ports, [...node.nodeIPs, ...(node.externalIPs ?? [])]));
      for (const selector of fragment?.selectors ?? []) selectors.add(selector);
    }
    const services = [...fragments];
    // Selectors are few, and stay until the agent restarts.
    for (const selector of selectors) fragments.set(`~${selector}`, selectorFragment(family, selector));
    if (owners.has(HOST_PORTS)) frontends.set(HOST_PORTS, hostPortFrontends(this.#nodeRules.hostPorts(family, node)));
    this.#nodeRules.addTo(family, fragments, owners, node);

    const withConntrack = (plan: Plan): Plan => ({
      text: plan.text,
      commit: () => {
        plan.commit();
        for (const [owner, udp] of frontends) this.conntrack.update(owner, udp);
      },
    });
    return {
      incremental: () => withConntrack(this.model.plan(fragments)),
      full: (existing) =>
        withConntrack(this.model.replace(new Map([[BASE, baseFragment(family, node)], ...fragments]), existing)),
      findRejected: async () => {
        const common = new Map<string, Fragment | undefined>([[BASE, baseFragment(family, node)]]);
        for (const selector of selectors) common.set(selector, selectorFragment(family, selector));
        this.#nodeRules.addTo(family, common, new Set(NODE_OWNERS), node);
        return findRejected(this.#run, family, [...common], services);
      },
    };
  }
}
