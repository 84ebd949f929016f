import type { StatefulSet } from '../../../kube/api/apps/v1.gen.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { VersionAndGates } from '../../../kube/api/feature-gates.ts';
import { isPodActive, isPodAvailable, isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import { scaledValue } from '../../../kube/schema/scalars/int-or-string.ts';
import { isInRange, ordinalOf, ordinalRange, revisionOf } from './identity.ts';

/** Maximum pods created per sync. Their events trigger the next. */
const BURST = 500;

export interface Members {
  /** Pods with ordinals in range, lowest first. Missing ordinals have no entry: the range may span billions. */
  readonly replicas: readonly Replica[];
  /** Pods with ordinals out of range, highest first. */
  readonly condemned: readonly Pod[];
}

interface Replica {
  /** Counted from the first ordinal. */
  readonly index: number;
  readonly pod: Pod;
}

export interface Plan {
  /** Pending pods, whose claims may need to be recreated. */
  readonly pending: readonly Pod[];
  /** Pods whose identity and claim ownership must be checked. */
  readonly members: readonly Pod[];
  /** Condemned pods, whose claims may need to be deleted with them. */
  readonly leaving: readonly Pod[];
  /** Ordinals that get a pod. */
  readonly create: readonly number[];
  /** Terminal and surplus pods. */
  readonly remove: readonly Pod[];
  /** Pods that an update replaces next. */
  readonly outdated: readonly Pod[];
}

export function membersOf(set: StatefulSet, pods: readonly Pod[]): Members {
  const { start } = ordinalRange(set);
  const replicas: Replica[] = [];
  const condemned: Pod[] = [];
  for (const pod of pods) {
    const ordinal = ordinalOf(set, pod);
    if (isInRange(set, ordinal)) replicas.push({ index: ordinal - start, pod });
    else if (ordinal >= 0) condemned.push(pod);
  }
  replicas.sort((a, b) => a.index - b.index);
  condemned.sort((a, b) => ordinalOf(set, b) - ordinalOf(set, a));
  return { replicas, condemned };
}

const nothing: Plan = { pending: [], members: [], leaving: [], create: [], remove: [], outdated: [] };

const isTerminating = (pod: Pod): boolean => pod.metadata.deletionTimestamp !== undefined;

/**
 * Plans the next writes. With OrderedReady that is at most one creation or deletion: pods are created in ordinal order,
 * each after its predecessors are available, and deleted in reverse. With Parallel only updates wait. Updates replace
 * one pod at a time, or up to `maxUnavailable` if its feature gate is on. With Recreate, nothing else happens until
 * all pods of other revisions are gone.
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#deployment-and-scaling-guarantees
 */
export function plan(
  set: StatefulSet,
  { replicas, condemned }: Members,
  updateRevision: string,
  now: number,
  { minor, gates }: VersionAndGates,
): Plan {
  const { type, rollingUpdate } = set.spec.updateStrategy;
  if (type === 'Recreate') {
    const old = [...replicas.map(({ pod }) => pod), ...condemned].filter((pod) => revisionOf(pod) !== updateRevision);
    if (old.length > 0) return { ...nothing, outdated: old.filter((pod) => !isTerminating(pod)) };
  }
  const ordered = set.spec.podManagementPolicy !== 'Parallel';
  const available = (pod: Pod) => isPodActive(pod) && isPodAvailable(pod, set.spec.minReadySeconds ?? 0, now);
  const { start, end } = ordinalRange(set);
  const wanted = end - start;
  // OrderedReady plans like Parallel, but only up to the first replica that is missing or unavailable.
  const gap = replicas.findIndex(({ index, pod }, i) => index !== i || !available(pod));
  const blocker = !ordered ? wanted : gap < 0 ? replicas.length : gap;
  const isBlocked = blocker < wanted;
  const reached = replicas.filter(({ index }) => index <= blocker);
  const existing = reached.map(({ pod }) => pod);
  const leaving = isBlocked ? [] : condemned;
  const surplus = ordered ? nextToScaleDown(leaving, available) : leaving;
  const remove = [...existing.filter(isPodTerminal), ...surplus].filter((pod) => !isTerminating(pod));
  const result: Plan = {
    create: missingIndexes(reached, Math.min(blocker + 1, wanted)).map((index) => start + index),
    pending: existing.filter((pod) => pod.status.phase === 'Pending'),
    members: reached.filter(({ index, pod }) => index !== blocker && !isPodTerminal(pod)).map(({ pod }) => pod),
    leaving,
    remove,
    outdated: [],
  };
  if (type === 'OnDelete' || isBlocked || (ordered && condemned.length > 0)) return result;
  const isOutdated = (pod: Pod) => revisionOf(pod) !== updateRevision && isPodActive(pod);
  const partition = rollingUpdate?.partition ?? 0;
  const highestFirst = replicas.filter(({ index }) => index >= partition).reverse();
  if (gates.has('MaxUnavailableStatefulSet')) {
    // From 1.38, ordinals below the partition neither add to the budget nor use it.
    const [counted, size] = minor >= 38 ? [highestFirst, Math.max(0, wanted - partition)] : [replicas, wanted];
    const allowed = Math.max(1, scaledValue(rollingUpdate?.maxUnavailable ?? 1, size, false));
    const room = Math.max(0, allowed - size + counted.filter(({ pod }) => available(pod)).length);
    const old = highestFirst.map(({ pod }) => pod).filter(isOutdated);
    // Unavailable pods do not use the budget. Otherwise a broken revision would block its own fix.
    return { ...result, outdated: [...old.filter((pod) => !available(pod)), ...old.filter(available).slice(0, room)] };
  }
  // A missing ordinal holds up the update of all below it.
  const frontier = highestFirst
    .filter(({ index }, i) => index === wanted - 1 - i)
    .find(({ pod }) => !available(pod) || isOutdated(pod))?.pod;
  return { ...result, outdated: frontier && isOutdated(frontier) ? [frontier] : [] };
}

/** The lowest indexes below `limit` that have no pod. */
function missingIndexes(replicas: readonly Replica[], limit: number): number[] {
  const missing: number[] = [];
  for (let index = 0, next = 0; index < limit && missing.length < BURST; index++) {
    if (replicas[next]?.index === index) next++;
    else missing.push(index);
  }
  return missing;
}

/** The highest ordinal, unless it is unavailable and a lower one is too. */
function nextToScaleDown([highest, ...lower]: readonly Pod[], available: (pod: Pod) => boolean): Pod[] {
  return highest && (available(highest) || lower.every(available)) ? [highest] : [];
}
