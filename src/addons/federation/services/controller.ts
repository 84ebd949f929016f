import type { PlacementRules } from '../../../kube/api/contracts/federation/policies.ts';
import { pods, services } from '../../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../../kube/api/discovery/v1.gen.ts';
import { setCondition } from '../../../kube/api/machinery/conditions.ts';
import type { Labels } from '../../../kube/api/machinery/labels.ts';
import type { Condition } from '../../../kube/api/meta/v1.gen.ts';
import { runResyncedController } from '../../../kube/client/resync.ts';
import { keyOf, splitKey } from '../../../kube/client/store.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { joinHostPort } from '../../../lib/net/ip.ts';
import { kindKey, parseTemplateKey, templateKey } from '../api/names.ts';
import { serviceimports } from '../api/services.ts';
import type { Wanted } from '../members/applier.ts';
import { accessName } from '../members/credentials.ts';
import type { Member } from '../members/member.ts';
import { type Cluster, isSelected } from '../scheduling/eligibility.ts';
import type { Target } from '../templates/render.ts';
import { MemberExports, type Verdict } from './exports.ts';
import { DERIVED_NAME, derivedPrefix, importTargets, isDerived } from './imports.ts';
import { type Export, type Merged, mergeExports } from './merge.ts';
import {
  type Network,
  overlapVerdict,
  PROBE_PATIENCE_MS,
  probeCandidates,
  probePod,
  probeVerdict,
  routable,
  worstVerdict,
} from './routes.ts';

export interface ServicesOptions extends Pick<AddonContext, 'clock' | 'log'> {
  readonly hubId: string;
  clusters(): readonly Cluster[];
  /** The rules of the policy that selects a ServiceImport, which limit the members that get it. */
  importRules(namespace: string, name: string, labels: Labels | undefined): Promise<PlacementRules | undefined>;
  /** Makes the members watch their copies of these kinds. */
  useKinds(kinds: readonly string[]): Promise<void>;
}

interface Participant {
  readonly member: Member;
  readonly exports: MemberExports;
}

/** Targets by cluster and key. */
type Targets = ReadonlyMap<string, ReadonlyMap<string, Target>>;

interface Plan {
  /** The queue key that it comes from. */
  readonly source: string;
  readonly targets: Targets;
  /** The conditions of the import, by cluster. */
  readonly conditions?: ReadonlyMap<string, readonly Condition[]>;
}

/** The queue key and plan of the route probes. */
const PROBES = 'probes';
/** Imports and probes are derived from the members' exports, and hold no data. */
const OBSOLETE: Wanted = { action: 'Delete' };

/** Multi-Cluster Services: turns the members' ServiceExports into imports in every member that has the namespace. */
export class ServicesController implements Running {
  readonly #options: ServicesOptions;
  readonly #participants = new Map<string, Participant>();
  /** By `#planOf`. A plan without targets says that its copies are to be deleted. */
  readonly #plans = new Map<string, Plan>();
  readonly #queue: WorkQueue;
  readonly #controller: Running;

  constructor(options: ServicesOptions) {
    const { clock, log } = options;
    this.#options = options;
    this.#queue = new WorkQueue({ name: 'federation-services', clock });
    this.#controller = runResyncedController({
      name: this.#queue.name,
      queue: this.#queue,
      workers: 4,
      clock,
      log,
      reconcile: (key) => this.#reconcile(key),
    });
  }

  attach(member: Member): Running {
    const exports = new MemberExports(member, this.#options, (key) => (key ? this.#queue.add(key) : this.resync()));
    this.#participants.set(member.name, { member, exports });
    const inNamespace = ({ metadata }: { readonly metadata: { readonly name: string } }) => {
      for (const { source } of this.#plans.values())
        if (source.startsWith(`${metadata.name}/`)) this.#queue.add(source);
    };
    member.namespaces.informer.addHandler({ onAdd: inNamespace, onDelete: inNamespace });
    let ranges: readonly string[] = [];
    const onNode = () => {
      const before = ranges;
      ranges = member.capacity.podRanges();
      if (!deepEqual(before, ranges)) this.resync();
    };
    member.capacity.nodes.addHandler({ onAdd: onNode, onUpdate: onNode, onDelete: onNode });
    return {
      stop: () => {
        this.#participants.delete(member.name);
        this.resync();
        return exports.stop();
      },
    };
  }

  /** Undefined for keys that belong to templates. */
  wanted(key: string, cluster: string): Wanted | undefined {
    const id = this.#planOf(key);
    if (!id) return undefined;
    const member = this.#participants.get(cluster)?.member;
    if (member?.paused && !isSliceOfImport(key, member)) return 'unknown';
    const plan = this.#plans.get(id);
    if (plan) return plan.targets.get(cluster)?.get(key) ?? OBSOLETE;
    // After a restart, the exporter may be a member that has not answered yet.
    const isExported = [...this.#participants.values()].some(
      ({ exports }) => !exports.synced || exports.valid().some(({ request }) => planId(keyOf(request)) === id),
    );
    return isExported || id === PROBES ? 'unknown' : OBSOLETE;
  }

  *keys(cluster: string): Iterable<string> {
    for (const { targets } of this.#plans.values()) yield* targets.get(cluster)?.keys() ?? [];
  }

  /** A copy has changed. Returns false for keys that belong to templates. */
  onProgress(key: string): boolean {
    const id = this.#planOf(key);
    const source = id && this.#plans.get(id)?.source;
    if (source === PROBES) this.resync();
    else if (source) this.#queue.addAfter(source, 20);
    return id !== undefined;
  }

  resync(): void {
    for (const { exports } of this.#participants.values()) for (const key of exports.keys()) this.#queue.add(key);
    for (const { source } of this.#plans.values()) this.#queue.add(source);
    this.#queue.add(PROBES);
  }

  stop(): Promise<void> | void {
    return this.#controller.stop();
  }

  #planOf(key: string): string | undefined {
    if (!isDerived(key, this.#options.hubId)) return undefined;
    const { kind, namespace, name } = parseTemplateKey(key);
    if (kind === serviceimports.kind) return planId(`${namespace}/${name}`);
    return kind === pods.kind ? PROBES : `${namespace}/${DERIVED_NAME.exec(name)?.[0]}`;
  }

  async #reconcile(key: string): Promise<void> {
    // A member that is about to report its exports would otherwise lose its endpoints for a moment.
    if (
      [...this.#participants.values()].some(
        ({ member, exports }) => !exports.synced && member.reachable && !this.#plans.has(planId(key)),
      )
    )
      return;
    if (key === PROBES) return this.#probeRoutes();
    const found = [...this.#participants.values()].map(({ exports }) => ({ exports, result: exports.get(key) }));
    const merged = mergeExports(found.flatMap(({ result }) => (result && 'cluster' in result ? [result] : [])));
    for (const { exports, result } of found)
      if (!result || !('cluster' in result)) exports.report(key, result ? [result] : []);
    if (merged) await this.#options.useKinds([services, endpointslices, serviceimports].map(kindKey));
    const { namespace, name } = splitKey(key);
    const rules =
      merged && (await this.#options.importRules(namespace, name, merged.oldest.request.spec?.exportedLabels));
    this.#publish(planId(key), merged ? this.#import(key, merged, rules) : { source: key, targets: new Map() });
    this.#queue.addAfter(PROBES, 100);
  }

  #import(key: string, merged: Merged, rules: PlacementRules | undefined): Plan {
    const { hubId, clock } = this.#options;
    const { namespace } = splitKey(key);
    const importers = [...this.#participants.values()].filter(
      ({ member }) =>
        member.namespaces.informer.store.get('', namespace) &&
        (!rules || this.#options.clusters().some((one) => one.name === member.name && isSelected(one, rules))),
    );
    const networks = merged.exports.map(({ cluster }) => this.#network(cluster));
    // Of two exporters with overlapping ranges, a third cluster can only route to one.
    const route = (source: Export, importer: Participant): Verdict => {
      const [network, own] = [this.#network(source.cluster), this.#network(importer.member.name)];
      if (network.cluster === own.cluster) return routable('True', 'Routable');
      const rivals = [own, ...networks.slice(0, merged.exports.indexOf(source))];
      const verdict =
        rivals.map((other) => overlapVerdict(network, other)).find(Boolean) ?? this.#probed(network, importer);
      // No event marks the moment at which a probe counts as failed.
      if (verdict.reason === 'Probing') this.#queue.addAfter(key, PROBE_PATIENCE_MS / 4);
      return verdict;
    };
    // While the hub has lost a member, its pods are used only if there are no others.
    const isLost = ({ cluster }: Export) =>
      Number.isFinite(this.#options.clusters().find(({ name }) => name === cluster)?.outage?.since);
    const hasReady = ({ slices }: Export) =>
      slices.some(({ endpoints }) => endpoints?.some(({ conditions }) => conditions?.ready !== false));
    const live = merged.exports.filter((one) => !isLost(one));
    const usable = live.some(hasReady) ? live : merged.exports;

    const targets = new Map<string, ReadonlyMap<string, Target>>();
    const conditions = new Map<string, readonly Condition[]>();
    const failures: string[] = [];
    for (const importer of importers) {
      const { name: cluster, copies, applier } = importer.member;
      const old = this.#plans.get(planId(key));
      const problem = [...(old?.targets.get(cluster) ?? [])]
        .map(([one, target]) => applier.progress(one, target).problem)
        .find(Boolean);
      if (problem) failures.push(`${cluster}: ${problem}`);
      const verdicts = [ready(problem, 'Ready'), worstVerdict(merged.exports.map((source) => route(source, importer)))];
      const own = verdicts.reduce(
        (all, verdict) => setCondition(all, verdict, clock.now()),
        old?.conditions?.get(cluster) ?? [],
      );
      const sources = usable.filter((source) => route(source, importer).reason !== 'PodRangeOverlap');
      conditions.set(cluster, own);
      targets.set(
        cluster,
        importTargets({
          hubId,
          merged,
          cluster,
          sources,
          conditions: own,
          clusterIPsOf: (one) => copies.get(one)?.clusterIPs,
        }),
      );
    }
    const message =
      merged.conflicts.length > 0 ? `the exports differ; the oldest, in ${merged.oldest.cluster}, decides` : '';
    const conflict = {
      type: 'Conflict',
      status: message ? 'True' : 'False',
      reason: merged.conflicts.join(',') || 'NoConflicts',
      message,
    };
    for (const source of merged.exports) {
      const valid = { type: 'Valid', status: 'True', reason: 'Valid', message: '' };
      const routes = worstVerdict(importers.map((importer) => route(source, importer)));
      this.#participants
        .get(source.cluster)
        ?.exports.report(key, [valid, ready(failures[0], 'Exported'), conflict, routes]);
    }
    return { source: key, targets, conditions };
  }

  #network(cluster: string): Network {
    return { cluster, podRanges: this.#participants.get(cluster)?.member.capacity.podRanges() ?? [] };
  }

  #probeKey(source: string): string {
    return templateKey(pods, accessName(this.#options.hubId), `route-to-${source}`);
  }

  #probed(source: Network, { member }: Participant): Verdict {
    const key = this.#probeKey(source.cluster);
    if (!this.#plans.get(PROBES)?.targets.get(member.name)?.has(key))
      return routable(
        'Unknown',
        'NotProbed',
        'routes are checked from Skiff clusters with real nodes, to a ready TCP endpoint',
      );
    return probeVerdict(member.copies.get(key), source, member.name, this.#options.clock.now());
  }

  /** One probe for each pair of clusters. A successful one is kept, so that it costs the application one connection. */
  async #probeRoutes(): Promise<void> {
    const { hubId, clock } = this.#options;
    const participants = [...this.#participants.values()];
    const targets = new Map(participants.map(({ member }) => [member.name, new Map<string, Target>()]));
    for (const { member: source, exports } of participants) {
      const all = exports.valid();
      const candidates = all.flatMap(probeCandidates);
      const network = this.#network(source.name);
      for (const { member, exports: own } of all.length > 0 ? participants : []) {
        if (
          member === source ||
          !own.isSkiff ||
          !member.capacity.hasRealNodes() ||
          overlapVerdict(network, this.#network(member.name))
        )
          continue;
        const copy = member.copies.get(this.#probeKey(source.name));
        const { status } = probeVerdict(copy, network, member.name, clock.now());
        const tried = candidates.find(({ host, port }) => joinHostPort(host, port) === copy?.templateUid);
        const endpoint = (status === 'True' ? splitEndpoint(copy?.templateUid) : tried) ?? candidates[0];
        if (endpoint) targets.get(member.name)?.set(...probePod(hubId, source.name, endpoint));
      }
    }
    if ([...targets.values()].some(({ size }) => size > 0)) await this.#options.useKinds([kindKey(pods)]);
    const before = this.#plans.get(PROBES)?.targets;
    this.#publish(PROBES, { source: PROBES, targets });
    const isNew = (cluster: string, key: string) => !before?.get(cluster)?.has(key);
    if ([...targets].some(([cluster, probes]) => probes.keys().some((key) => isNew(cluster, key)))) this.resync();
  }

  #publish(id: string, plan: Plan): void {
    const old = this.#plans.get(id);
    const participants = [...this.#participants.values()];
    if (plan.targets.size === 0 && participants.every(({ exports }) => exports.synced)) this.#plans.delete(id);
    else this.#plans.set(id, plan);
    for (const { member } of participants) {
      const [before, after] = [old?.targets.get(member.name), plan.targets.get(member.name)];
      // The first plan after a restart may have leftovers to remove.
      if (!old)
        for (const key of member.copies.keys()) if (this.#planOf(key) !== undefined) member.applier.queue.add(key);
      for (const key of [...(before?.keys() ?? []), ...(after?.keys() ?? [])])
        if (before?.get(key)?.hash !== after?.get(key)?.hash) member.applier.queue.add(key);
    }
  }
}

/** These stay current in a paused member, since its traffic would otherwise go to pods that are gone. */
function isSliceOfImport(key: string, { copies }: Member): boolean {
  const { kind, namespace, name } = parseTemplateKey(key);
  if (kind !== endpointslices.kind) return false;
  const prefix = templateKey(services, namespace, DERIVED_NAME.exec(name)?.[0] ?? name);
  return [prefix, `${prefix}-headless`].some((one) => copies.get(one));
}

function planId(service: string): string {
  const { namespace, name } = splitKey(service);
  return service === PROBES ? PROBES : `${namespace}/${derivedPrefix(name)}`;
}

const ready = (problem: string | undefined, reason: string): Verdict =>
  problem
    ? { type: 'Ready', status: 'False', reason: 'Failed', message: problem }
    : { type: 'Ready', status: 'True', reason, message: '' };

function splitEndpoint(text = ''): { readonly host: string; readonly port: number } | undefined {
  const [, host, port] = /^\[?(.+?)\]?:(\d+)$/.exec(text) ?? [];
  return host ? { host, port: Number(port) } : undefined;
}
