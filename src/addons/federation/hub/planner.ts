import { customresourcedefinitions } from '../../../kube/api/apiextensions/v1.gen.ts';
import type { Claim, Placement } from '../../../kube/api/contracts/federation/placement.ts';
import { isFederationTemplate, runnableKinds } from '../../../kube/api/contracts/federation-template.ts';
import { type Namespace, namespaces } from '../../../kube/api/core/v1.gen.ts';
import type { KubeObject, ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Informer } from '../../../kube/client/informer.ts';
import type { AddonContext } from '../../../kube/component-base/addon.ts';
import { within } from '../../../lib/async/hedge.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { ADOPTION_MANAGER, kindKey, parseTemplateKey } from '../api/names.ts';
import type { Wanted } from '../members/applier.ts';
import type { Member } from '../members/member.ts';
import { strategyOf } from '../scheduling/divide.ts';
import { isSelected } from '../scheduling/eligibility.ts';
import { anchorsOf, pinsPositionsOf } from '../templates/anchors.ts';
import { valueAt } from '../templates/json-path.ts';
import type { Rendered } from '../templates/render.ts';
import { isLocal } from '../templates/select.ts';
import { shapeOf } from '../templates/shape.ts';
import { aggregateStatus } from '../templates/status.ts';
import { hasVolumes, isWorkload, runsOnce } from '../templates/workload.ts';
import { contentHash } from './activation.ts';
import { currentClaim } from './claims.ts';
import type { Deletions } from './deletions.ts';
import { Demand } from './demand.ts';
import { handoverProblem, markAsTemplate } from './handover.ts';
import { Inherited } from './inherited.ts';
import { cronJobKeyOf, WaitingJobs } from './manual-jobs.ts';
import { adoptableObjects, trustedReadiness, unlistedMembers } from './observations.ts';
import { OverrideAdmission } from './override-admission.ts';
import { finalizePlacement } from './placement-finalizer.ts';
import { PlacementWriter, type PlacementWriterOptions } from './placement-writer.ts';
import { type Plan, plan, siblingGroup } from './plan.ts';
import type { Policies } from './policies.ts';
import type { Quotas } from './quotas.ts';
import { Removals } from './removals.ts';
import { Resets } from './resets.ts';
import { holdsRemoval } from './suspension.ts';
import { renderTargets, type TargetSources } from './targets.ts';
import type { TemplateStatus } from './template-status.ts';
import type { Templates } from './templates.ts';
import { groupsOf, WorkloadGroups } from './workload-groups.ts';

export interface PlannerOptions extends AddonContext, PlacementWriterOptions {
  readonly hubId: string;
  readonly templates: Templates;
  readonly policies: Policies;
  readonly quotas: Quotas;
  readonly deletions: Deletions;
  readonly status: TemplateStatus;
}

/** How often a workload that waits for the members' copies or capacity is planned again. */
const UNLISTED_RECHECK_MS = 200;
/** How often a Job that waits for its CronJob's Placement is planned again. */
const CRON_JOB_RECHECK_MS = 2_000;
/** How often a template that waits for the policy cache is planned again. */
const STALE_POLICY_RECHECK_MS = 2_000;
/** How long `skiff federation adopt` gets to store the Placement of a template that it has created. */
const ADOPTION_WAIT_MS = 30_000;
/** For this long after a start, a new template may be a manifest that is applied again after a restore. */
const REAPPLY_WINDOW_MS = 300_000;

/** Turns one template at a time into a stored Placement, and then into targets for the members. */
export class Planner {
  readonly #options: PlannerOptions;
  readonly #namespaces: Informer<Namespace>;
  readonly #demand = new Demand();
  readonly #inherited = new Inherited();
  readonly #groups = new WorkloadGroups();
  readonly #manualJobs = new WaitingJobs();
  readonly #targets = new Map<string, ReadonlyMap<string, Rendered>>();
  readonly #writer: PlacementWriter;
  readonly #removals: Removals;
  readonly #admission: OverrideAdmission;
  readonly #sources: TargetSources;
  /** Clusters to withdraw an object from when it is next planned. A crash loses them, and the copies are then kept. */
  readonly #withdrawals = new Map<string, Map<string, 'Withdraw' | 'Release'>>();
  readonly #resets = new Resets();
  readonly #startedAt: number;

  constructor(options: PlannerOptions) {
    this.#options = options;
    this.#namespaces = options.informers.informer(namespaces);
    this.#writer = new PlacementWriter(options);
    this.#removals = new Removals(options.requeue);
    this.#admission = new OverrideAdmission(options.client, options.requeue);
    this.#sources = {
      ...options,
      admission: this.#admission,
      inherited: this.#inherited,
      labelsOf: (namespace) => this.#namespaces.store.get('', namespace)?.metadata.labels,
      hasCopy: (key, cluster) => Boolean(this.#copy(key, cluster)),
    };
    this.#startedAt = options.clock.now();
  }

  /** Restores which objects the stored workloads need, so that none is removed before its workload has been planned. */
  restore(): void {
    for (const [key, { spec }] of this.#options.placements.entries()) {
      this.#demand.set(key, spec.dependencies ?? [], clustersOf(spec));
      this.#inherited.set(key, spec);
      this.#groups.set(key, spec, [], this.#startedAt);
    }
  }

  keys(): Iterable<string> {
    return [...this.#targets.keys(), ...this.#options.deletions.keys()];
  }

  wanted(key: string, cluster: string): Wanted {
    const { deletions, fleet } = this.#options;
    if (fleet.isPaused(cluster)) return 'unknown';
    const deletion = deletions.pending(key, cluster);
    if (deletion) return this.#isHeld(key, deletion.policy, cluster) ? 'unknown' : deletion;
    const target = this.#targets.get(key)?.get(cluster);
    if (target) return target;
    const { paused, claim } = this.#options.placements.get(key)?.spec ?? {};
    const removal = this.#removals.pending(key, cluster);
    if (removal && (paused?.includes(cluster) || this.#isHeld(key, claim?.policy, cluster))) return 'unknown';
    // A returning member answers before its nodes are Ready, and is about to get its share back.
    const isRecovering = fleet.clusters.some(({ name, outage }) => name === cluster && outage);
    return removal && !(removal.action === 'Move' && isRecovering) ? removal : 'unknown';
  }

  /** Whether a copy may not be removed for now. */
  #isHeld(key: string, policy: string | undefined, cluster: string): boolean {
    const { fleet, policies } = this.#options;
    const { namespace } = parseTemplateKey(key);
    return fleet.isPaused(cluster) || holdsRemoval(policies.propagation(namespace), namespace, policy, cluster);
  }

  async reconcile(key: string): Promise<void> {
    const { templates, placements, deletions, fleet } = this.#options;
    const found = templates.get(key);
    // Without its CRD, a kind has no objects left, and the Placements must still be finalized.
    if (!found && templates.typeOf(key)) return templates.use([kindKey(parseTemplateKey(key))]);
    const object = found?.object?.metadata.deletionTimestamp ? undefined : found?.object;
    const stored = placements.get(key);
    const uid = object?.metadata.uid;
    const hasEnded = stored && (!uid || uid !== (stored.spec.templateUid ?? uid) || stored.metadata.deletionTimestamp);
    if (hasEnded && !(await this.#finalize(key, found?.type))) return;
    // The cache can lag behind a recorded deletion, and planning that template again would repeat a Job.
    if (found && object && !deletions.isRecorded(key, object.metadata.uid)) await this.#plan(key, found.type, object);
    else this.#forget(key);
    for (const job of this.#manualJobs.take(key)) this.#options.requeue(job);
    if (!placements.get(key)) templates.forgetCascade(key);
    // The members' copies of a kind that the hub has lost cannot be deleted, and are listed as unmanaged instead.
    const members =
      found || fleet.watches(kindKey(parseTemplateKey(key))) ? fleet.clusters.map(({ name }) => name) : [];
    await deletions.sync(key, members, Boolean(placements.get(key)?.spec.assignments?.length));
  }

  /** Returns whether the Placement is gone. */
  async #finalize(key: string, type: ResourceType | undefined): Promise<boolean> {
    // A member can confirm the deletion before the Placement is gone, and must not get the copy back.
    this.#targets.delete(key);
    const result = await finalizePlacement(this.#options, key, type, {
      preserve: this.#inherited.preserves(key),
      isHeld: (policy, cluster) => this.#isHeld(key, policy, cluster),
    });
    if (result.outcome === 'waiting') return false;
    if (result.outcome === 'reset') {
      this.#resets.add(key, result.spec, this.#options.fleet.clusters);
      return true;
    }
    if (result.outcome === 'cascaded')
      for (const cluster of clustersOf(result.spec)) this.#withdraw(result.spec, cluster, 'Withdraw');
    this.#forget(key);
    return true;
  }

  /** Withdraws a workload's dependencies from a cluster from which the user has removed the workload. */
  #withdraw({ dependencies = [], claim }: Placement['spec'], cluster: string, action: 'Withdraw' | 'Release'): void {
    for (const key of dependencies.filter((one) => this.#options.placements.get(one))) {
      const actions = getOrCreate(this.#withdrawals, key, () => new Map<string, 'Withdraw' | 'Release'>());
      if (actions.get(cluster) !== 'Release') actions.set(cluster, claim?.preserve ? 'Release' : action);
      this.#options.requeue(key);
    }
  }

  #previous(key: string, template: KubeObject): Placement['spec'] | undefined {
    return this.#options.placements.get(key)?.spec ?? this.#resets.spec(key, template.metadata.uid);
  }

  async #plan(key: string, type: ResourceType, object: KubeObject): Promise<void> {
    const { placements, client, requeue } = this.#options;
    const kind = kindKey(type);
    if (isLocal(kind, object)) return;
    const cronJobKey = cronJobKeyOf(kind, object);
    if (cronJobKey && this.#options.templates.get(cronJobKey)?.object) this.#manualJobs.add(cronJobKey, key);
    const stored = placements.get(key);
    const previous = this.#previous(key, object);
    const { managedFields, creationTimestamp } = object.metadata;
    const adoptionWait = Date.parse(creationTimestamp) + ADOPTION_WAIT_MS - this.#options.clock.now();
    if (!previous && adoptionWait > 0 && managedFields?.some(({ manager }) => manager === ADOPTION_MANAGER))
      return requeue(key, adoptionWait);
    // A bound claim has data on the hub, so the hub's controllers must go on looking after it.
    const runsOnHub =
      runnableKinds.has(kind) && !isFederationTemplate(object) && !valueAt(object, 'spec', 'volumeName');
    const holder = previous?.claim?.policy ?? this.#resets.policy(key);
    const {
      claim: selected,
      problem: deferred,
      isCacheStale,
    } = await currentClaim(this.#options, kind, object, previous, holder);
    if (isCacheStale) return requeue(key, STALE_POLICY_RECHECK_MS);
    if (deferred && cronJobKey) requeue(key, CRON_JOB_RECHECK_MS);
    // Without a policy, a template keeps its last rules until it loses its label or its Placement.
    // Overwrite is a permission, which ends with the policy.
    const last = previous?.claim?.overwrite ? { ...previous.claim, overwrite: undefined } : previous?.claim;
    const claim = selected ?? (runsOnHub ? undefined : last);
    const isWanted = claim !== undefined || this.#demand.clustersOf(key).length > 0;
    const isDeferred = deferred !== undefined && !isWanted && !previous?.assignments?.length;
    if (!isWanted && !previous && !isDeferred) return this.#forget(key);
    if (!isDeferred && (!isWanted || !runsOnHub)) return this.#place(key, type, object, claim);

    const problem = isDeferred ? deferred : await handoverProblem(client, kind, object, claim?.moveVolumes ?? false);
    const spec = {
      template: parseTemplateKey(key),
      assignments: [],
      ...previous,
      templateUid: object.metadata.uid,
      ...(isDeferred && { templateHash: contentHash(kind, object) }),
      ...(!problem && { runningOnHub: true }),
    };
    await this.#writer.store(key, type, object, stored, { spec, reasons: new Map(), problem }, new Map());
    if (!problem) await markAsTemplate(client, type, object);
  }

  #forget(key: string): void {
    this.#options.status.forget(key);
    this.#admission.forget(key);
    this.#share(key, undefined);
    this.#removals.set(key, undefined);
    this.#resets.delete(key);
    this.#withdrawals.delete(key);
    this.#publish(key, undefined, [], []);
  }

  async #place(key: string, type: ResourceType, template: KubeObject, claim: Claim | undefined): Promise<void> {
    const { placements, templates, clock, requeue } = this.#options;
    const kind = kindKey(type);
    const namespace = template.metadata.namespace ?? '';
    // A first copy without the overrides that were created before it would restart an adopted workload.
    if (!placements.get(key)?.status?.conditions && (await this.#options.policies.lacksOverrides(namespace)))
      return requeue(key, STALE_POLICY_RECHECK_MS);
    const strategy = strategyOf(claim?.rules ?? {});
    const measured =
      claim && (strategy === 'capacity' || strategy === 'aggregated') ? await this.#trackUsage(claim) : [];
    // Placed replicas stay, so a guess about a slow member would last. Its list ends or fails within the request timeout.
    if (measured.some(({ capacity }) => capacity.isListing)) return requeue(key, UNLISTED_RECHECK_MS);

    const adoptable = await this.#adoptable(key, type, template, claim);

    const stored = placements.get(key);
    const previous = this.#previous(key, template);
    const group = claim && siblingGroup(claim, namespace);
    const { decided: placed, unlisted } = this.#decide(key, kind, template, claim, group, adoptable);
    const overrides = this.#options.policies.override(namespace).filter((one) => pinsPositionsOf(one, kind, template));
    const anchors = anchorsOf(overrides, template, previous?.anchors, () => shapeOf(template, this.#definition(type)));
    const reasons = new Map(placed.reasons);
    for (const { name, capacity } of measured)
      if (capacity.problem) reasons.set(name, `${reasons.get(name)}; ${capacity.problem}`);
    const decided = { ...placed, reasons, spec: { ...placed.spec, anchors } };
    // Before any await, so that templates which are planned concurrently see this decision.
    this.#share(key, decided.spec);
    const { assignments, formerClusters = [], dependencies = [] } = decided.spec;
    if (!claim && assignments.length + formerClusters.length + this.#demand.clustersOf(key).length === 0) {
      await placements.delete(key);
      return this.#forget(key);
    }
    const targets = await renderTargets(this.#sources, key, type, template, claim, decided);

    await templates.use(dependencies.map((dependency) => kindKey(parseTemplateKey(dependency))));
    const runningOnHub =
      claim && previous?.runningOnHub && !(await this.#writer.finishHandover(key, template, decided, targets));
    const quotaProblem = runnableKinds.has(kind)
      ? this.#options.quotas.problem(namespace, [...targets.keys()])
      : undefined;
    const reports = await this.#writer.store(
      key,
      type,
      template,
      stored,
      { ...decided, quotaProblem, spec: { ...decided.spec, runningOnHub: runningOnHub || undefined } },
      targets,
    );
    if (!reports) return;
    this.#resets.delete(key);
    this.#removals.set(key, decided.spec);
    for (const { cluster, action } of formerClusters)
      if (previous && clustersOf(previous).includes(cluster) && (action === 'Withdraw' || action === 'Release'))
        this.#withdraw(previous, cluster, action);
    this.#publish(
      key,
      targets,
      [...dependencies, ...(group && isWorkload(kind, template) ? [group] : [])],
      clustersOf(decided.spec),
    );
    if (decided.waits && unlisted.some(({ reachable }) => reachable)) requeue(key, UNLISTED_RECHECK_MS);
    else if (decided.waits && this.#reapplyWindowLeft() > 0) requeue(key, this.#reapplyWindowLeft());
    if (decided.recheckAt) requeue(key, decided.recheckAt - clock.now());

    if (runnableKinds.has(kind) && !isFederationTemplate(template)) return;
    const status = aggregateStatus(kind, template, reports, strategy === 'duplicated');
    if (status && !(await this.#options.status.write(key, type, template, status, !runningOnHub))) requeue(key, 20);
  }

  #definition({ resource, group }: ResourceType) {
    return this.#options.informers.informer(customresourcedefinitions).store.get('', `${resource}.${group}`);
  }

  /** Passes a decision on to the template's dependencies and its `workloadAffinity` groups. */
  #share(key: string, spec: Placement['spec'] | undefined): void {
    const { fleet, clock, requeue } = this.#options;
    for (const changed of [
      ...this.#inherited.set(key, spec),
      ...this.#groups.set(key, spec, fleet.clusters, clock.now()),
    ])
      requeue(changed);
  }

  /** A workload that cannot move must be placed where the objects that it adopts already run. */
  #adoptable(key: string, type: ResourceType, template: KubeObject, claim: Claim | undefined) {
    const { fleet, clock } = this.#options;
    const kind = kindKey(type);
    const asks =
      claim?.overwrite &&
      (runsOnce(kind) || hasVolumes(kind, template)) &&
      !this.#previous(key, template)?.assignments?.length;
    const selected = asks ? fleet.clusters.filter((one) => isSelected(one, claim.rules)) : [];
    return adoptableObjects(
      selected.flatMap(({ name }) => fleet.members.get(name) ?? []),
      type,
      key,
      clock,
    );
  }

  #reapplyWindowLeft(): number {
    return this.#startedAt + REAPPLY_WINDOW_MS - this.#options.clock.now();
  }

  /** Chooses the clusters. `unlisted` are the members whose copies are not known yet. */
  #decide(
    key: string,
    kind: string,
    template: KubeObject,
    claim: Claim | undefined,
    group: string | undefined,
    adoptable: Awaited<ReturnType<typeof adoptableObjects>>,
  ) {
    const { fleet, placements, deletions, clock, requeue } = this.#options;
    const previous = this.#previous(key, template);
    const isWithdrawn = !claim && !placements.get(key) && previous !== undefined;
    const withdrawnFrom = isWithdrawn
      ? new Map(clustersOf(previous).map((cluster) => [cluster, 'Withdraw' as const]))
      : (this.#withdrawals.get(key) ?? new Map<string, 'Withdraw'>());
    this.#withdrawals.delete(key);
    const predatesStart = Date.parse(template.metadata.creationTimestamp) <= this.#startedAt;
    const unlisted = [
      ...new Set([
        ...unlistedMembers(fleet.members.values(), kind, predatesStart || this.#reapplyWindowLeft() > 0),
        ...adoptable.unknown,
      ]),
    ];
    const groups = groupsOf(claim?.rules ?? {}, template);
    const policies = claim ? [] : this.#options.policies.propagation(template.metadata.namespace ?? '');
    const isPaused = (name: string) =>
      this.#inherited.pauses(key, claim, name, policies) ||
      (deletions.pending(key, name) !== undefined && this.wanted(key, name) === 'unknown');
    const clusters = fleet.clusters.map((one) => (isPaused(one.name) ? { ...one, paused: true } : one));
    const planned = plan({
      key,
      kind,
      template,
      claim,
      previous,
      predecessor: deletions.predecessor(key),
      clusters,
      unlisted: unlisted.map(({ name }) => name),
      withdrawnFrom,
      copy: (cluster) => this.#copy(key, cluster),
      hasWritten: (cluster) => fleet.members.get(cluster)?.applier.hasWritten(key) ?? false,
      isRemoved: (cluster) => this.#removals.isDone(key, cluster),
      neededIn: this.#demand.clustersOf(key),
      siblingsIn: group ? this.#demand.clustersOf(group) : [],
      groupMismatch: (cluster) => this.#groups.mismatch(key, groups, cluster),
      adoptable: adoptable.unknown.length > 0 ? [] : adoptable.found,
      dataIn: (claimKey) => this.#dataIn(claimKey),
      free: (cluster, pod) => (pod ? (fleet.members.get(cluster)?.capacity.free(pod) ?? 0) : 1),
      ready(cluster) {
        const { ready, recheckAt } = trustedReadiness(fleet.members.get(cluster), key, clock.now());
        if (recheckAt) requeue(key, recheckAt - clock.now());
        return ready;
      },
      now: clock.now(),
    });
    const placed = [...planned.spec.assignments, ...(planned.spec.formerClusters ?? [])];
    const paused = clusters
      .filter(({ name, paused }) => paused && placed.some(({ cluster }) => cluster === name))
      .map(({ name }) => name);
    // Always recorded, since a lazy policy may select the template later.
    const templateHash = contentHash(kind, template);
    const spec = {
      ...planned.spec,
      paused: paused.length > 0 ? paused : undefined,
      groups: groups.length > 0 ? groups : undefined,
      templateHash,
    };
    const decided: Plan = { ...planned, spec };
    return { decided, unlisted };
  }

  /** A member's copy, unless it is being deleted. */
  #copy(key: string, cluster: string) {
    const { deletions, fleet } = this.#options;
    return deletions.pending(key, cluster) ? undefined : fleet.members.get(cluster)?.copies.get(key);
  }

  /** Where workloads use a claim, or else where it has copies. */
  #dataIn(key: string): readonly string[] {
    const { fleet, placements } = this.#options;
    const used = this.#demand.clustersOf(key);
    if (used.length > 0) return used;
    const { assignments = [], formerClusters = [] } = placements.get(key)?.spec ?? {};
    const copied = [...fleet.members.values()].filter(({ copies }) => copies.get(key)).map(({ name }) => name);
    return [...[...assignments, ...formerClusters].map(({ cluster }) => cluster), ...copied];
  }

  /** Returns the members whose capacity matters, after a short wait for their first lists. */
  async #trackUsage({ rules }: Claim): Promise<readonly Member[]> {
    const { fleet, clock } = this.#options;
    const members = fleet.clusters
      .flatMap((one) => (isSelected(one, rules) && fleet.members.get(one.name)) || [])
      .filter(({ reachable }) => reachable);
    const lists = members.filter(({ capacity }) => capacity.isListing).map(({ capacity }) => capacity.trackUsage());
    await within(clock, UNLISTED_RECHECK_MS, Promise.allSettled(lists));
    return members;
  }

  /** Notifies the members, and the objects that follow this one, of new targets. */
  #publish(
    key: string,
    targets: ReadonlyMap<string, Rendered> | undefined,
    followers: readonly string[],
    clusters: readonly string[],
  ): void {
    const { fleet, placements, requeue } = this.#options;
    const old = this.#targets.get(key);
    if (targets) this.#targets.set(key, targets);
    else this.#targets.delete(key);
    const identity = (target: Rendered | undefined) =>
      target && ('hash' in target ? `${target.hash} ${target.paused} ${target.overwrite}` : target.problem);
    for (const { name, applier } of fleet.members.values()) {
      const target = targets?.get(name);
      if (identity(target) !== identity(old?.get(name)) || (!target && this.wanted(key, name) !== 'unknown'))
        applier.queue.add(key);
    }
    for (const changed of this.#demand.set(key, followers, clusters)) {
      if (!changed.startsWith('@')) requeue(changed);
      else
        for (const [other, { spec }] of placements.entries())
          if (spec.claim && siblingGroup(spec.claim, spec.template.namespace) === changed) requeue(other);
    }
  }
}

const clustersOf = ({ assignments = [] }: Placement['spec']) => assignments.map(({ cluster }) => cluster);
