import type { Node, Service } from '../../api/core/v1.gen.ts';
import type { Endpoint } from '../../api/discovery/v1.gen.ts';
import { isNodeReady } from '../../api/node-conditions.ts';
import { quantityNumber } from '../../schema/quantity.ts';
import type { AddressType } from './endpoint.ts';
import { type HintOf, withHints } from './hints.ts';
import type { SlicePlan } from './plan.ts';

const MODE = 'service.kubernetes.io/topology-mode';
const OLD_MODE = 'service.kubernetes.io/topology-aware-hints';
/** By how much a zone's endpoints may be busier than they would be if all zones shared them. */
const OVERLOAD = 0.2;

/** Numbers by zone. */
type ByZone = ReadonlyMap<string, number>;

export interface HintsEvent {
  readonly type: 'Normal' | 'Warning';
  readonly reason: 'TopologyAwareHintsEnabled' | 'TopologyAwareHintsDisabled';
  readonly message: string;
}

/** Whether a Service has the annotation that asks for hints by the size of zones. */
export function wantsTopologyAwareHints({ metadata: { annotations = {} } }: Service): boolean {
  const mode = annotations[OLD_MODE] ?? annotations[MODE];
  return mode === 'Auto' || mode === 'auto';
}

/**
 * Topology aware routing (KEP-2433), which trafficDistribution has replaced: each zone gets endpoints in proportion to
 * its CPUs, its own ones first. Without enough endpoints, or where a node's zone is not known, nobody gets hints.
 * https://kubernetes.io/docs/concepts/services-networking/topology-aware-routing/
 */
export class TopologyAwareHints {
  readonly #nodes: () => readonly Node[];
  /** Parts of the cluster's CPUs; undefined: to be computed anew. */
  #shares: ByZone | undefined;
  /** Endpoints that each zone was given, by Service and address type. */
  readonly #given = new Map<string, Map<AddressType, ByZone>>();

  constructor(nodes: () => readonly Node[]) {
    this.#nodes = nodes;
  }

  /** A node came or went, or changed its zone or whether it is ready. */
  nodesChanged(): void {
    this.#shares = undefined;
  }

  /** Keys of the Services whose hints would load a zone too much by now. */
  overloaded(): string[] {
    if (this.#given.size === 0) return [];
    const shares = this.#zoneShares();
    return [...this.#given].flatMap(([key, types]) =>
      [...types.values()].some((given) => isOverloaded(given, shares)) ? [key] : [],
    );
  }

  assign(key: string, addressType: AddressType, plan: SlicePlan): { plan: SlicePlan; event?: HintsEvent } {
    const result = allocate(plan, this.#zoneShares());
    const about = `, addressType: ${addressType}`;
    if (typeof result === 'string') {
      this.#forgetType(key, addressType);
      const event: HintsEvent = { type: 'Warning', reason: 'TopologyAwareHintsDisabled', message: result + about };
      return { plan: withHints(plan, () => undefined), event };
    }
    const types = this.#given.get(key) ?? new Map<AddressType, ByZone>();
    const event: HintsEvent | undefined =
      types.size > 0
        ? undefined
        : {
            type: 'Normal',
            reason: 'TopologyAwareHintsEnabled',
            message: `Topology Aware Hints has been enabled${about}`,
          };
    this.#given.set(key, types.set(addressType, result.given));
    return { plan: result.plan, ...(event && { event }) };
  }

  /** The Service does not ask for hints; tells so where it had some. */
  release(key: string, addressType: AddressType): HintsEvent | undefined {
    if (!this.#forgetType(key, addressType)) return undefined;
    const message = `Topology Aware Hints has been disabled, addressType: ${addressType}`;
    return { type: 'Warning', reason: 'TopologyAwareHintsDisabled', message };
  }

  forget(key: string): void {
    this.#given.delete(key);
  }

  #forgetType(key: string, addressType: AddressType): boolean {
    const types = this.#given.get(key);
    const had = types?.delete(addressType) ?? false;
    if (types?.size === 0) this.#given.delete(key);
    return had;
  }

  #zoneShares(): ByZone {
    this.#shares ??= zoneShares(this.#nodes());
    return this.#shares;
  }
}

/** Each zone's part of the CPUs of the nodes that take work; empty where a node does not tell, or there is one zone. */
function zoneShares(nodes: readonly Node[]): ByZone {
  const cpus = new Map<string, number>();
  for (const { metadata, status } of nodes.filter(isCounted)) {
    const zone = metadata.labels?.['topology.kubernetes.io/zone'];
    const cpu = quantityNumber(status.allocatable?.cpu ?? '0');
    if (!zone || cpu === 0) return new Map();
    cpus.set(zone, (cpus.get(zone) ?? 0) + cpu);
  }
  const total = sum(cpus);
  return cpus.size < 2 ? new Map() : new Map([...cpus].map(([zone, cpu]) => [zone, cpu / total]));
}

function isCounted(node: Node): boolean {
  const { labels = {} } = node.metadata;
  const controlPlane = 'node-role.kubernetes.io/control-plane' in labels || 'node-role.kubernetes.io/master' in labels;
  return isNodeReady(node) && !controlPlane;
}

/** How many endpoints a zone needs so that they are not overloaded. */
const fewest = (endpoints: number, share: number): number => Math.ceil((endpoints * share) / (1 + OVERLOAD));

function isOverloaded(given: ByZone, shares: ByZone): boolean {
  const total = sum(given);
  return shares.size === 0 || [...shares].some(([zone, share]) => (given.get(zone) ?? 0) < fewest(total, share));
}

/** Slices whose hints are good enough stay as they are. Returns why not, where there can be no hints. */
function allocate(plan: SlicePlan, shares: ByZone): { plan: SlicePlan; given: ByZone } | string {
  const ready = (slices: readonly { readonly endpoints?: readonly Endpoint[] }[]) =>
    slices.flatMap(({ endpoints }) => endpoints?.filter(({ conditions }) => conditions?.ready) ?? []);
  const total = ready([...plan.create, ...plan.update, ...plan.unchanged]).length;
  const numbers = `(${total} endpoints, ${shares.size} zones)`;
  if (shares.size === 0) {
    return 'Insufficient Node information: allocatable CPU or zone not specified on one or more nodes';
  }
  if (total < shares.size) return `Insufficient number of endpoints ${numbers}`;
  const least = new Map([...shares].map(([zone, share]) => [zone, fewest(total, share)]));
  const spare = total - sum(least);
  if (spare < 0) {
    return `Unable to allocate minimum required endpoints to each zone without exceeding overload threshold ${numbers}`;
  }

  const given = new Map<string, number>();
  const add = (zone: string, count: number) => given.set(zone, (given.get(zone) ?? 0) + count);
  const kept = plan.unchanged.filter((slice) => {
    const zones = ready([slice]).map(({ hints }) => hints?.forZones?.[0]?.name ?? '');
    const counts = Map.groupBy(zones, (zone) => zone);
    const most = (zone: string) => (least.get(zone) ?? 0) + spare;
    const good = [...counts].every(
      ([zone, { length }]) => zone !== '' && (given.get(zone) ?? 0) + length <= most(zone),
    );
    if (good) for (const [zone, { length }] of counts) add(zone, length);
    return good;
  });
  const update = [...plan.update, ...plan.unchanged.filter((slice) => !kept.includes(slice))];
  const open = ready([...plan.create, ...update]);
  if (open.some(({ zone }) => !zone)) return 'One or more endpoints do not have a zone specified';

  const hints = new Map(open.map((endpoint) => [endpoint, endpoint.zone ?? '']));
  for (const zone of hints.values()) add(zone, 1);
  const wanted = new Map([...shares].map(([zone, share]) => [zone, Math.max(total * share, least.get(zone) ?? 0)]));
  for (const [from, to] of moves(given, wanted)) {
    const endpoint = open.find((candidate) => candidate.zone === from && hints.get(candidate) === from);
    if (!endpoint) continue;
    hints.set(endpoint, to);
    add(from, -1);
    add(to, 1);
  }
  const hintOf: HintOf = (endpoint) => {
    const zone = hints.get(endpoint);
    return zone === undefined ? undefined : { forZones: [{ name: zone }] };
  };
  const written = withHints({ ...plan, update, unchanged: [] }, hintOf);
  return { plan: { ...written, unchanged: kept }, given };
}

/** Which zones should give an endpoint to which others, once for each endpoint. */
function moves(given: ByZone, wanted: ByZone): [from: string, to: string][] {
  const surplus = new Map([...wanted].map(([zone, count]) => [zone, (given.get(zone) ?? 0) - count]));
  const found: [string, string][] = [];
  for (;;) {
    const sorted = [...surplus].sort(([, a], [, b]) => b - a);
    const [from, more = 0] = sorted[0] ?? [];
    const [to, less = 0] = sorted.at(-1) ?? [];
    // Half an endpoint too much on either side is as near as it gets.
    if (from === undefined || to === undefined || more < 0.5 || -less < 0.5 || (more < 1 && -less < 1)) return found;
    surplus.set(from, more - 1);
    surplus.set(to, less + 1);
    found.push([from, to]);
  }
}

const sum = (numbers: ByZone): number => [...numbers.values()].reduce((total, one) => total + one, 0);
