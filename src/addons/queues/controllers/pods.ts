import { type Pod, pods } from '../../../api/core/v1.gen.ts';
import { podTotals } from '../../../api/helpers/pod-resources.ts';
import { isPodActive, isPodTerminal } from '../../../api/helpers/pod-status.ts';
import { stableStringify } from '../../../api/helpers/template-hash.ts';
import { unlessNotFound } from '../../../api/machinery/errors.ts';
import { AssumeCache } from '../../../client/assume-cache.ts';
import { deepEqual } from '../../../schema/json/equal.ts';
import {
  ADMITTED_BY_ANNOTATION,
  GATE,
  JOB_UID_LABEL,
  MAX_POD_SETS,
  QUEUE_LABEL,
  RETRIABLE_ANNOTATION,
  ROLE_ANNOTATION,
} from '../api/names.ts';
import type { Admission, PodSet, Workload } from '../api/resources.ts';
import { groupProblem, groupSize, isGated, parseSourceKey, podSource } from '../api/sources.ts';
import { activeAdmission, conditionOf, finished, isFinished, reclaimableIn, released } from '../api/workload-status.ts';
import { isTooLarge } from '../model/requests.ts';
import type { Context } from './context.ts';
import { FLAVOR_DELETED, type OwnedWorkloads, shortHash, stoppedAt, withPlacement } from './owned-workloads.ts';

const BY_SOURCE = 'queue-source';
const WRITES_AT_ONCE = 100;

const hasSucceeded = ({ status }: Pod) => status.phase === 'Succeeded';
const byAge = ({ metadata: a }: Pod, { metadata: b }: Pod) =>
  a.creationTimestamp + a.name < b.creationTimestamp + b.name ? -1 : 1;

/** Pods with the same needs form a pod set. Ungating changes those fields, so it records the result. */
function roleOf(pod: Pod): string {
  if (!isGated(pod)) return pod.metadata.annotations?.[ROLE_ANNOTATION] ?? '';
  const { nodeSelector, affinity, tolerations } = pod.spec;
  // Its Workload will say that it is too large.
  const requests = isTooLarge(pod.spec) ? 'too large' : podTotals(pod.spec, 'requests');
  return shortHash(stableStringify([requests, nodeSelector, affinity?.nodeAffinity, tolerations]), 8);
}

/** Reconciles a pod group. A single pod is a group of one that cannot be replaced. */
export class PodReconciler {
  /** Sources whose admitted Workload was seen being deleted. */
  readonly deleted = new Set<string>();
  readonly #context: Context;
  readonly #owned: OwnedWorkloads;
  readonly #pods: AssumeCache<Pod>;

  constructor(context: Context, owned: OwnedWorkloads) {
    this.#context = context;
    this.#owned = owned;
    const informer = context.informers.pods;
    informer.addIndex(BY_SOURCE, (pod) => {
      const source = podSource(pod);
      return source ? [source] : [];
    });
    this.#pods = new AssumeCache(informer);
  }

  stop(): void {
    this.#pods.stop();
  }

  /** Oldest first. */
  membersOf(key: string): Pod[] {
    return this.#pods.byIndex(BY_SOURCE, key).sort(byAge);
  }

  /** Returns when to requeue, if no event will trigger it. */
  async reconcile(key: string): Promise<number | undefined> {
    const owned = this.#owned;
    const now = this.#context.clock.now();
    const members = this.membersOf(key);
    const single = parseSourceKey(key).kind === 'pod' ? members[0] : undefined;
    const stale = owned
      .of(key)
      .find(({ metadata }) => members.length === 0 || metadata.labels?.[JOB_UID_LABEL] !== single?.metadata.uid);
    if (stale) return owned.delete(stale);
    const [workload] = owned.of(key);
    const [first] = members;
    if (!first) return void this.deleted.delete(key);
    const waiting = members.filter((pod) => isGated(pod) && isPodActive(pod));
    const started = members.filter((pod) => !isGated(pod));

    if (workload && isFinished(workload))
      return this.#warn(waiting, 'GroupFinished', 'The pod group has finished; delete its pods to use its name again');
    const succeeded = members.filter(hasSucceeded).length;
    const reclaimed = (workload?.status?.reclaimablePods ?? []).reduce((sum, { count }) => sum + count, 0);
    // A pod that claims a smaller group must not free the quota of those that still run.
    const isComplete =
      Math.max(succeeded, reclaimed) >= groupSize(first) && stoppedAt(started) < Number.POSITIVE_INFINITY;
    const isFinal = single || members.some(({ metadata }) => metadata.annotations?.[RETRIABLE_ANNOTATION] === 'false');
    if (isComplete || (isFinal && members.every(isPodTerminal))) {
      const cause = {
        reason: isComplete ? 'Succeeded' : 'Failed',
        message: `${succeeded} of ${groupSize(first)} pods succeeded`,
      };
      return workload && owned.updateStatus(finished(workload, cause, now));
    }

    const admission = workload && activeAdmission(workload);
    if (workload && admission) return this.#run(workload, admission, waiting, started);
    const at = stoppedAt(started);
    if (at === Number.POSITIVE_INFINITY) {
      if (workload || this.deleted.has(key)) return this.#stop(started, workload);
      // The Workload may have been lost with its CRD, which must not delete pods.
      const message = 'Its Workload is missing, so it runs without quota until it ends or is deleted';
      return this.#warn(started.filter(isPodActive), 'WorkloadMissing', message);
    }
    this.deleted.delete(key);
    if (at > now) return at;
    if (workload?.status?.admission) return owned.updateStatus(released(workload, now));
    return this.#enqueue(key, workload, waiting, groupSize(first) - succeeded, single);
  }

  /** A Workload waits only while all pods that it needs exist. */
  async #enqueue(
    key: string,
    workload: Workload | undefined,
    waiting: readonly Pod[],
    size: number,
    owner: Pod | undefined,
  ): Promise<undefined> {
    const [first] = waiting;
    const problem = groupProblem(waiting);
    if (problem) this.#warn(waiting, 'InvalidPodGroup', problem);
    if (!first || problem || waiting.length < size)
      return workload && workload.spec.active !== false ? this.#owned.delete(workload) : undefined;
    const podSets = [...Map.groupBy(waiting.slice(0, size), roleOf)].flatMap(([name, [one, ...others]]): PodSet[] => {
      const count = 1 + others.length + (workload ? reclaimableIn(workload, name) : 0);
      return one ? [{ name, count, template: { spec: one.spec } }] : [];
    });
    if (podSets.length > MAX_POD_SETS)
      return this.#warn(waiting, 'InvalidPodGroup', `A group may have at most ${MAX_POD_SETS} different kinds of pods`);
    const priority = this.#owned.priorityOf(key, first, first.spec);
    const spec = { queueName: first.metadata.labels?.[QUEUE_LABEL], podSets, ...priority };
    const { namespace, name } = parseSourceKey(key);
    if (workload) await this.#owned.updateSpec(workload, spec);
    else if (!owner && this.#context.informers.workloads.store.get(namespace, name))
      this.#warn(waiting, 'InvalidPodGroup', `Another Workload is named ${name}; rename the group`);
    else if (priority) await this.#owned.create(key, spec, owner);
    return undefined;
  }

  /** Ungates as many pods of each pod set as have quota, which includes replacements for failed ones. */
  async #run(
    workload: Workload,
    { podSetAssignments }: Admission,
    waiting: readonly Pod[],
    started: readonly Pod[],
  ): Promise<number | undefined> {
    const now = this.#context.clock.now();
    const [waitingBy, startedBy] = [Map.groupBy(waiting, roleOf), Map.groupBy(started, roleOf)];
    const ungated: Pod[] = [];
    const reclaimablePods = (workload.status?.reclaimablePods ?? []).map((one) => ({ ...one }));
    for (const assignment of podSetAssignments) {
      const { name, count: granted = 0 } = assignment;
      const count = workload.spec.podSets.find((podSet) => podSet.name === name)?.count ?? 0;
      const own = startedBy.get(name) ?? [];
      // Pods that succeeded under an earlier Workload are not in this one's count.
      const done = own.filter((pod) => hasSucceeded(pod) && wasAdmittedBy(pod, workload)).length;
      const known = reclaimablePods.find((one) => one.name === name);
      if (known) known.count = Math.max(known.count, done);
      else if (done > 0) reclaimablePods.push({ name, count: done });
      const room =
        Math.min(granted, count - Math.max(done, known?.count ?? 0)) -
        own.filter((pod) => stoppedAt([pod]) > now).length;
      for (const pod of waitingBy.get(name)?.splice(0, Math.max(0, room)) ?? []) {
        const placement = this.#owned.placementOf(pod.spec, assignment);
        if (!placement) return this.#owned.evict(workload, FLAVOR_DELETED);
        const schedulingGates = pod.spec.schedulingGates?.filter((gate) => gate.name !== GATE);
        const annotations = {
          ...pod.metadata.annotations,
          [ROLE_ANNOTATION]: name,
          [ADMITTED_BY_ANNOTATION]: workload.metadata.uid,
        };
        const spec = { ...withPlacement(pod.spec, placement), schedulingGates };
        ungated.push({ ...pod, metadata: { ...pod.metadata, annotations }, spec });
      }
    }
    // A group starts whole or not at all.
    const isFirstStart = !workload.status?.reclaimablePods && !started.some((pod) => wasAdmittedBy(pod, workload));
    if (isFirstStart && ungated.length < podSetAssignments.reduce((sum, { count = 0 }) => sum + count, 0))
      return this.#owned.evict(workload, {
        reason: 'PodsChanged',
        message: 'A pod was changed or deleted before it started',
      });
    await this.#each(ungated, async (pod) => this.#pods.assume(await this.#context.client.resource(pods).update(pod)));
    if (!deepEqual(reclaimablePods, workload.status?.reclaimablePods ?? []))
      await this.#owned.updateStatus({ ...workload, status: { ...workload.status, reclaimablePods } });
    const surplus = [...waitingBy.values()].flat();
    this.#warn(surplus, 'ExcessPod', 'The pod group has no quota for this pod unless one like it fails');
    const ends = started.map((pod) => stoppedAt([pod])).filter((at) => at > now && Number.isFinite(at));
    return surplus.length > 0 && ends.length > 0 ? ends.reduce((a, b) => Math.min(a, b)) : undefined;
  }

  /** Deletes the running pods, since a pod cannot be suspended. */
  async #stop(started: readonly Pod[], workload: Workload | undefined): Promise<undefined> {
    const { client, recorder } = this.#context;
    const why = (workload && conditionOf(workload, 'Evicted')?.message) ?? 'Its Workload has been deleted';
    await this.#each(started.filter(isPodActive), async (pod) => {
      const { namespace = '', name, uid } = pod.metadata;
      await client.resource(pods).delete(namespace, name, { preconditions: { uid } });
      recorder.event(pod, 'Normal', 'Stopped', why);
    });
  }

  /** Waits for all, so that no write of a failed reconcile is still under way in the next. */
  async #each(all: readonly Pod[], write: (pod: Pod) => Promise<void>): Promise<void> {
    for (let start = 0; start < all.length; start += WRITES_AT_ONCE) {
      const batch = all.slice(start, start + WRITES_AT_ONCE);
      const results = await Promise.allSettled(batch.map((pod) => write(pod).catch(unlessNotFound)));
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
  }

  #warn(affected: readonly Pod[], reason: string, message: string): undefined {
    for (const pod of affected) this.#context.recorder.event(pod, 'Warning', reason, message);
  }
}

const wasAdmittedBy = ({ metadata }: Pod, workload: Workload): boolean =>
  metadata.annotations?.[ADMITTED_BY_ANNOTATION] === workload.metadata.uid;
