import {
  CLUSTER_ID_ANNOTATION,
  type ClusterProfile,
  capacityProperty,
  clusterprofiles,
  HEALTHY,
  isPaused,
  MEMBER_SELECTOR,
  READY,
  TAINTS_ANNOTATION,
  taintsOf,
} from '../../../kube/api/contracts/federation/cluster-profile.ts';
import { type Secret, secrets, type Taint } from '../../../kube/api/core/v1.gen.ts';
import { setCondition } from '../../../kube/api/machinery/conditions.ts';
import { unlessNotFound } from '../../../kube/api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import { runResyncedController } from '../../../kube/client/resync.ts';
import { WorkQueue } from '../../../kube/client/work-queue.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { Uptime } from '../../../lib/async/uptime.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { HUB_NAMESPACE, kindKey } from '../api/names.ts';
import type { Wanted } from '../members/applier.ts';
import { SECRET_TYPE, secretName } from '../members/credentials.ts';
import type { HubContext } from '../members/member.ts';
import { Member, type Probe } from '../members/member.ts';
import type { MetadataOf } from '../members/namespaces.ts';
import { type Cluster, NOT_READY, UNREACHABLE } from '../scheduling/eligibility.ts';
import { Outages } from './outages.ts';

export interface FleetListener {
  wanted(key: string, cluster: string): Wanted;
  namespaceMetadata(namespace: string, cluster: string): ReturnType<MetadataOf>;
  plannedKeys(cluster: string): Iterable<string>;
  /** Starts additional per-member components, which are stopped with the member. */
  attach(member: Member): Running;
  onProgress(key: string, member: Member): void;
  /** Members, or their labels, taints or health, have changed. */
  onClustersChanged(): void;
}

/** Keeps a connection to the cluster of each ClusterProfile, and the profile's status. */
export class Fleet implements Running {
  readonly members = new Map<string, Member>();
  #clusters: readonly Cluster[] = [];
  readonly #uptime: Uptime;
  readonly #context: HubContext;
  readonly #hubId: string;
  readonly #listener: FleetListener;
  readonly #profiles: Informer<ClusterProfile>;
  readonly #secrets: Informer<Secret>;
  readonly #outages = new Outages();
  readonly #probes = new Map<string, Probe>();
  readonly #attached = new Map<Member, Running>();
  readonly #types = new Map<string, ResourceType>();
  readonly #queue: WorkQueue;
  #controller: Running | undefined;

  constructor(context: HubContext, hubId: string, listener: FleetListener) {
    const { informers, clock } = context;
    this.#context = context;
    this.#hubId = hubId;
    this.#listener = listener;
    // The listener is not ready before the start, which publishes anyway.
    this.#uptime = new Uptime(clock, () => this.#controller && this.#publish());
    this.#queue = new WorkQueue({ name: 'federation-members', clock });
    this.#profiles = informers.informer(clusterprofiles, { namespace: HUB_NAMESPACE, labelSelector: MEMBER_SELECTOR });
    this.#secrets = informers.informer(secrets, { namespace: HUB_NAMESPACE, fieldSelector: `type=${SECRET_TYPE}` });
  }

  /** What the scheduler sees, by name. The hub's own downtime is taken out of the dates of taints and outages. */
  get clusters(): readonly Cluster[] {
    this.#uptime.check();
    return this.#clusters;
  }

  /** Resolves when every member has been probed once, so that the first scheduling decisions consider all of them. */
  async start(): Promise<void> {
    await Promise.all([this.#profiles.hasSynced, this.#secrets.hasSynced]);
    const on = (enqueue: (object: KubeObject) => void) => ({ onAdd: enqueue, onUpdate: enqueue, onDelete: enqueue });
    this.#profiles.addHandler(on(({ metadata }) => this.#queue.add(metadata.name)));
    // A short pause may never reach `clusters`.
    this.#profiles.addHandler({
      onUpdate: (before, after) =>
        isPaused(before) && !isPaused(after) && this.members.get(after.metadata.name)?.resync(),
    });
    this.#secrets.addHandler(on(({ metadata }) => this.#queue.add(metadata.name.slice(secretName('').length))));
    for (const { metadata } of this.#profiles.store.list()) await this.#connect(metadata.name);
    this.#publish();
    const { clock, log } = this.#context;
    this.#controller = runResyncedController({
      name: this.#queue.name,
      queue: this.#queue,
      workers: 4,
      clock,
      log,
      reconcile: (name) => this.#reconcile(name),
    });
    await Promise.all([...this.members.values()].map(({ probed }) => probed));
  }

  /** Makes every member watch its copies of a kind. */
  watch(type: ResourceType): void {
    this.#types.set(kindKey(type), type);
    for (const member of this.members.values()) member.copies.watch(type);
  }

  /** Reads the cache, because `clusters` follows it through a queue, which a deletion could overtake. */
  isPaused(name: string): boolean {
    const profile = this.#profiles.store.get(HUB_NAMESPACE, name);
    return profile !== undefined && isPaused(profile);
  }

  watches(kind: string): boolean {
    return this.#types.has(kind);
  }

  async stop(): Promise<void> {
    this.#uptime.stop();
    await this.#controller?.stop();
    await Promise.all([...this.members.values()].map((member) => this.#disconnect(member)));
  }

  async #reconcile(name: string): Promise<void> {
    await this.#connect(name);
    this.#publish();
    const profile = this.#profiles.store.get(HUB_NAMESPACE, name);
    const status = profile && this.#statusOf(profile);
    if (profile && status && !deepEqual(status, profile.status))
      await this.#context.client
        .resource(clusterprofiles)
        .updateStatus({ ...profile, status })
        .catch(unlessNotFound);
  }

  async #connect(name: string): Promise<void> {
    const profile = this.#profiles.store.get(HUB_NAMESPACE, name);
    const secret = profile && this.#secrets.store.get(HUB_NAMESPACE, secretName(name));
    const old = this.members.get(name);
    if (old && secret && old.useSecret(secret)) return;
    this.members.delete(name);
    this.#probes.delete(name);
    this.#outages.forget(name);
    if (old) await this.#disconnect(old);
    if (!secret) return;
    const { client: hub, clock, log, connect } = this.#context;
    const member: Member = new Member({
      name,
      hubId: this.#hubId,
      hub,
      secret,
      connect,
      clock,
      log,
      isPaused: () => this.isPaused(name),
      wanted: (key) => this.#listener.wanted(key, name),
      namespaceMetadata: (namespace) => this.#listener.namespaceMetadata(namespace, name),
      plannedKeys: () => this.#listener.plannedKeys(name),
      onProgress: (key) => this.#listener.onProgress(key, member),
      onProbe: (probe) => this.#onProbe(member, probe),
    });
    this.members.set(name, member);
    this.#attached.set(member, this.#listener.attach(member));
    for (const type of this.#types.values()) member.copies.watch(type);
  }

  async #disconnect(member: Member): Promise<void> {
    await Promise.all([this.#attached.get(member)?.stop(), member.stop()]);
    this.#attached.delete(member);
  }

  #onProbe(member: Member, probe: Probe): void {
    const { name } = member;
    const { clock, log } = this.#context;
    const before = this.#probes.get(name);
    if (probe.problem && !before?.problem) log.warn({ member: name, error: probe.problem }, 'member is unreachable');
    if (!probe.problem && before?.problem) log.info({ member: name }, 'member is reachable again');
    this.#probes.set(name, probe);
    const result = probe.problem ? UNREACHABLE : hasNoReadyNode(member) ? NOT_READY : undefined;
    if (!result && before && this.#outages.get(name)) member.copies.distrustStatus();
    if (this.#outages.observe(name, result, probe.startedAt, clock.now())) this.#publish();
    const profile = this.#profiles.store.get(HUB_NAMESPACE, name);
    if (profile && !deepEqual(this.#statusOf(profile), profile.status)) this.#queue.add(name);
  }

  #publish(): void {
    const clusters = this.#profiles.store
      .list()
      .sort((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))
      .map((profile): Cluster => {
        const { name, labels = {}, annotations } = profile.metadata;
        const outage = this.#outages.get(name);
        return {
          name,
          id: annotations?.[CLUSTER_ID_ANNOTATION],
          labels,
          taints: readTaints(profile).taints.map((taint) => ({
            ...taint,
            timeAdded: new Date(this.#uptime.countsFrom(Date.parse(taint.timeAdded ?? '') || 0)).toISOString(),
          })),
          ...(isPaused(profile) && { paused: true }),
          ...(outage && { outage: { key: outage.key, since: this.#uptime.countsFrom(outage.since) } }),
        };
      });
    if (deepEqual(clusters, this.#clusters)) return;
    this.#clusters = clusters;
    this.#listener.onClustersChanged();
  }

  /** Undefined until the first probe has ended. */
  #statusOf(profile: ClusterProfile): ClusterProfile['status'] {
    const { name } = profile.metadata;
    const member = this.members.get(name);
    const probe = this.#probes.get(name);
    if (member && !probe) return undefined;
    const unreachable = member
      ? probe?.problem
      : `the Secret ${secretName(name)} is missing; run "skiff federation join" again`;
    const unready =
      unreachable ?? (member && hasNoReadyNode(member) ? 'no node is Ready' : readTaints(profile).problem);
    let conditions = profile.status?.conditions;
    for (const [type, problem] of [
      [HEALTHY, unreachable],
      [READY, unready],
    ] as const) {
      const reason = unreachable ? 'Unreachable' : problem ? 'NotReady' : 'Healthy';
      conditions = setCondition(
        conditions,
        { type, status: problem ? 'False' : 'True', reason, message: problem ?? '' },
        this.#context.clock.now(),
      );
    }
    if (!member || unreachable) return { ...profile.status, conditions };
    const { readyNodes, milliCpu, memory, pods } = member.capacity.allocatable();
    const properties = [
      { name: capacityProperty('nodes'), value: String(readyNodes) },
      { name: capacityProperty('cpu'), value: String(milliCpu / 1000) },
      { name: capacityProperty('memory'), value: `${Math.floor(memory / 2 ** 20)}Mi` },
      { name: capacityProperty('pods'), value: String(pods) },
    ];
    return { ...profile.status, conditions, version: { kubernetes: member.version }, properties };
  }
}

/** A cluster without any nodes is still a valid target for objects. */
function hasNoReadyNode({ capacity }: Member): boolean {
  const { nodes, readyNodes } = capacity.allocatable();
  return nodes > 0 && readyNodes === 0;
}

/** An invalid taints annotation fails closed: it keeps new workloads off the cluster. */
function readTaints(profile: ClusterProfile): { readonly taints: readonly Taint[]; readonly problem?: string } {
  try {
    return { taints: taintsOf(profile) };
  } catch (error) {
    const problem = `the annotation ${TAINTS_ANNOTATION} is invalid (${messageOf(error)}); remove it and use "skiff federation taint"`;
    return { taints: [{ key: TAINTS_ANNOTATION, value: 'invalid', effect: 'NoSchedule' }], problem };
  }
}
