import { findCondition } from '../../../api/conditions.ts';
import { type Namespace, namespaces } from '../../../api/core/v1.gen.ts';
import { isNamespaceTerminating } from '../../../api/errors.ts';
import { isFederationTemplate } from '../../../api/federation-template.ts';
import type { KubeObject, ResourceType } from '../../../api/resource.ts';
import type { Informer } from '../../../client/informer.ts';
import type { EventRecorder } from '../../../client/recorder.ts';
import type { AddonContext } from '../../../component-base/addon.ts';
import { within } from '../../../utils/hedge.ts';
import { kindKey, parseTemplateKey } from '../api/names.ts';
import type { Claim, Placement } from '../api/placement.ts';
import type { Wanted } from '../members/applier.ts';
import { PROBE_TIMEOUT_MS } from '../members/member.ts';
import { strategyOf } from '../scheduling/divide.ts';
import { valueAt } from '../templates/json-path.ts';
import { type Rendered, renderer } from '../templates/render.ts';
import { claimOf, isLocal, overridesOf } from '../templates/select.ts';
import { aggregateStatus, readyReplicas } from '../templates/status.ts';
import { isWorkload, replicasOf, runnableKinds } from '../templates/workload.ts';
import { Demand } from './demand.ts';
import type { Fleet } from './fleet.ts';
import { handoverProblem, markAsTemplate, removeHubPods } from './handover.ts';
import type { Placements } from './placements.ts';
import { type Plan, plan, siblingGroup } from './plan.ts';
import type { Policies } from './policies.ts';
import { placementStatus, reportOf } from './report.ts';
import type { TemplateStatus } from './template-status.ts';
import type { Templates } from './templates.ts';

export interface PlannerOptions extends AddonContext {
  readonly hubId: string;
  readonly fleet: Fleet;
  readonly templates: Templates;
  readonly policies: Policies;
  readonly placements: Placements;
  readonly status: TemplateStatus;
  readonly recorder: EventRecorder;
  /** Plans a key again after `delayMs`. */
  requeue(key: string, delayMs?: number): void;
}

/** Turns one template at a time into a stored Placement, and then into targets for the members. */
export class Planner {
  readonly #options: PlannerOptions;
  readonly #namespaces: Informer<Namespace>;
  readonly #demand = new Demand();
  /** The part of the demand that comes from workloads whose copies outlive them. */
  readonly #preserving = new Demand();
  readonly #targets = new Map<string, ReadonlyMap<string, Rendered>>();

  constructor(options: PlannerOptions) {
    this.#options = options;
    this.#namespaces = options.informers.informer(namespaces);
  }

  /** Restores which objects the stored workloads need, so that none is removed before its workload has been planned. */
  restore(): void {
    for (const [key, { spec }] of this.#options.placements.entries())
      this.#demand.set(key, spec.dependencies ?? [], clustersOf(spec));
  }

  keys(): Iterable<string> {
    return this.#targets.keys();
  }

  wanted(key: string, cluster: string): Wanted {
    const { templates, placements } = this.#options;
    const targets = this.#targets.get(key);
    if (targets) return targets.get(cluster) ?? 'elsewhere';
    const found = templates.get(key);
    if (!found || placements.get(key)) return 'unknown';
    return found.object && !found.object.metadata.deletionTimestamp ? 'unselected' : 'deleted';
  }

  async reconcile(key: string): Promise<void> {
    const { templates, policies, placements, client } = this.#options;
    const found = templates.get(key);
    if (!found) return;
    const { type, object } = found;
    const kind = kindKey(type);
    if (!object || object.metadata.deletionTimestamp || isLocal(kind, object)) return this.#drop(key);

    const previous = placements.get(key)?.spec;
    // A bound claim has data on the hub, so the hub's controllers must go on looking after it.
    const runsOnHub =
      runnableKinds.has(kind) && !isFederationTemplate(object) && !valueAt(object, 'spec', 'volumeName');
    const selected = claimOf(
      policies.propagation(object.metadata.namespace ?? ''),
      kind,
      object,
      previous?.claim?.policy,
    );
    // Without a policy, a template keeps its last rules until it loses its label or its Placement.
    const claim = selected ?? (runsOnHub ? undefined : previous?.claim);
    if (!claim && this.#demand.clustersOf(key).length === 0) return this.#drop(key);
    if (!runsOnHub) return this.#place(key, type, object, claim);

    const problem = await handoverProblem(client, kind, object, claim?.moveVolumes ?? false);
    const spec = {
      template: parseTemplateKey(key),
      assignments: [],
      ...previous,
      ...(!problem && { runningOnHub: true }),
    };
    await this.#store(key, object, { spec, reasons: new Map(), problem }, new Map());
    if (!problem) await markAsTemplate(client, type, object);
  }

  async #drop(key: string): Promise<void> {
    this.#options.status.forget(key);
    this.#preserving.set(key, [], []);
    await this.#options.placements.delete(key);
    this.#publish(key, undefined, [], []);
  }

  async #place(key: string, type: ResourceType, template: KubeObject, claim: Claim | undefined): Promise<void> {
    const { fleet, placements, policies, templates, hubId, clock, requeue } = this.#options;
    const kind = kindKey(type);
    const namespace = template.metadata.namespace ?? '';
    const strategy = strategyOf(claim?.rules ?? {});
    if (strategy === 'capacity' || strategy === 'aggregated') await this.#trackUsage();

    const previous = placements.get(key)?.spec;
    const group = claim && siblingGroup(claim, namespace);
    const decided = plan({
      key,
      kind,
      template,
      claim,
      previous,
      clusters: fleet.clusters,
      neededIn: this.#demand.clustersOf(key),
      siblingsIn: group ? this.#demand.clustersOf(group) : [],
      free: (cluster, pod) => (pod ? (fleet.members.get(cluster)?.capacity.free(pod) ?? 0) : 1),
      ready: (cluster) => readyReplicas(kind, fleet.members.get(cluster)?.copies.get(key)?.status),
      now: clock.now(),
    });
    const { assignments, dependencies = [] } = decided.spec;
    const render = renderer({
      hubId,
      key,
      kind,
      template,
      namespaceLabels: this.#namespaces.store.get('', namespace)?.metadata.labels,
      overrides: overridesOf(policies.override(namespace), kind, template),
      preserve: claim?.preserve || this.#preserving.clustersOf(key).length > 0,
    });
    const hasReplicas = replicasOf(template) !== undefined;
    const targets = new Map<string, Rendered>();
    for (const { cluster: name, replicas, draining = 0 } of assignments) {
      const cluster = fleet.clusters.find((one) => one.name === name);
      if (cluster) targets.set(name, render(cluster, hasReplicas ? replicas + draining : undefined));
    }

    await templates.use(dependencies.map((dependency) => kindKey(parseTemplateKey(dependency))));
    const runningOnHub = previous?.runningOnHub && !(await this.#finishHandover(key, template, decided, targets));
    const reports = await this.#store(
      key,
      template,
      { ...decided, spec: { ...decided.spec, runningOnHub: runningOnHub || undefined } },
      targets,
    );
    this.#publish(
      key,
      targets,
      [...dependencies, ...(group && isWorkload(kind, template) ? [group] : [])],
      clustersOf(decided.spec),
    );
    for (const changed of this.#preserving.set(key, claim?.preserve ? dependencies : [], [''])) requeue(changed);
    if (decided.recheckAt) requeue(key, decided.recheckAt - clock.now());

    if (runnableKinds.has(kind) && !isFederationTemplate(template)) return;
    const status = aggregateStatus(kind, template, reports, strategy === 'duplicated');
    if (status && !(await this.#options.status.write(key, type, template, status, !runningOnHub))) requeue(key, 20);
  }

  /** A member that is slow to list its pods counts as empty, rather than delaying the others. */
  async #trackUsage(): Promise<void> {
    const { fleet, clock } = this.#options;
    const members = [...fleet.members.values()].filter(({ reachable }) => reachable);
    await within(clock, PROBE_TIMEOUT_MS, Promise.allSettled(members.map(({ capacity }) => capacity.trackUsage())));
  }

  /** Removes the pods on the hub once the members' are Ready. Returns whether none is left. */
  async #finishHandover(
    key: string,
    template: KubeObject,
    decided: Plan,
    targets: ReadonlyMap<string, Rendered>,
  ): Promise<boolean> {
    const kind = kindKey(parseTemplateKey(key));
    if (!kind.startsWith('apps/') && kind !== '/ReplicationController') return true;
    const reports = this.#reports(key, decided, targets);
    if (
      reports.length === 0 ||
      reports.some(({ current, wanted, status }) => !current || readyReplicas(kind, status) < wanted)
    )
      return false;
    if (await removeHubPods(this.#options.client, template)) return true;
    this.#options.requeue(key, 100);
    return false;
  }

  #reports(key: string, { spec }: Plan, targets: ReadonlyMap<string, Rendered>) {
    return spec.assignments.flatMap(({ cluster, draining = 0 }) => {
      const target = targets.get(cluster);
      return target ? [reportOf(key, cluster, this.#options.fleet.members.get(cluster), target, draining)] : [];
    });
  }

  async #store(key: string, template: KubeObject, decided: Plan, targets: ReadonlyMap<string, Rendered>) {
    const { placements, recorder, clock } = this.#options;
    const old = placements.get(key)?.status;
    const reports = this.#reports(key, decided, targets);
    const status = placementStatus(
      kindKey(decided.spec.template),
      decided,
      reports,
      replicasOf(template) !== undefined,
      old,
      clock.now(),
    );
    await placements.write(key, { spec: decided.spec, status }).catch((error: unknown) => {
      // The template is about to be deleted as well.
      if (!isNamespaceTerminating(error)) throw error;
    });
    if (old?.summary && status?.summary !== old.summary)
      recorder.event(template, 'Normal', 'Rescheduled', `${old.summary} -> ${status?.summary}`);
    for (const { type, message } of status?.conditions ?? [])
      if (message && message !== findCondition(old?.conditions, type)?.message)
        recorder.event(template, 'Warning', `Not${type}`, message);
    return reports;
  }

  /** Tells the members, and the objects that follow this one, of new targets. */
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
    const identity = (target: Rendered | undefined) => target && ('hash' in target ? target.hash : target.problem);
    for (const { name, applier, copies } of fleet.members.values()) {
      const target = targets?.get(name);
      if (identity(target) !== identity(old?.get(name)) || (!target && copies.get(key))) applier.queue.add(key);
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
