import type { StatefulSet } from '../../api/apps/v1.gen.ts';
import type { Pod } from '../../api/core/v1.gen.ts';
import type { FeatureGates } from '../../api/feature-gates.ts';
import { isPodActive, isPodAvailable, isPodTerminal } from '../../api/pod-status.ts';
import { scaledValue } from '../../schema/int-or-string.ts';
import { isInRange, ordinalOf, ordinalRange, revisionOf } from './identity.ts';

export interface Members {
  /** One for each ordinal in range, in order; undefined where there is none. */
  readonly replicas: readonly (Pod | undefined)[];
  /** Pods with ordinals out of range, highest first. */
  readonly condemned: readonly Pod[];
}

export interface Plan {
  /** Pods that wait for claims which may have been lost. */
  readonly pending: readonly Pod[];
  /** Pods that are to have the identity of a member, and claims that are retained as the policy says. */
  readonly members: readonly Pod[];
  /** Pods that are to go, now or later, whose claims may be to go with them. */
  readonly leaving: readonly Pod[];
  /** Ordinals that get a pod. */
  readonly create: readonly number[];
  /** Pods that have ended or are too many. */
  readonly remove: readonly Pod[];
  /** Pods that an update replaces next. */
  readonly outdated: readonly Pod[];
}

export function membersOf(set: StatefulSet, pods: readonly Pod[]): Members {
  const { start, end } = ordinalRange(set);
  const replicas: (Pod | undefined)[] = Array.from({ length: end - start }, () => undefined);
  const condemned: Pod[] = [];
  for (const pod of pods) {
    const ordinal = ordinalOf(set, pod);
    if (isInRange(set, ordinal)) replicas[ordinal - start] = pod;
    else if (ordinal >= 0) condemned.push(pod);
  }
  condemned.sort((a, b) => ordinalOf(set, b) - ordinalOf(set, a));
  return { replicas, condemned };
}

const isTerminating = (pod: Pod): boolean => pod.metadata.deletionTimestamp !== undefined;

/**
 * What to do next. With OrderedReady that is at most one creation or deletion: pods come in the order of their
 * ordinals, each after all before it are available, and go in the opposite order. With Parallel only updates wait.
 * Updates replace one pod at a time, or up to `maxUnavailable` where its gate is on.
 * https://kubernetes.io/docs/concepts/workloads/controllers/statefulset/#deployment-and-scaling-guarantees
 */
export function plan(
  set: StatefulSet,
  { replicas, condemned }: Members,
  updateRevision: string,
  now: number,
  gates: FeatureGates,
): Plan {
  const ordered = set.spec.podManagementPolicy !== 'Parallel';
  const available = (pod: Pod | undefined) =>
    pod !== undefined && isPodActive(pod) && isPodAvailable(pod, set.spec.minReadySeconds ?? 0, now);

  // OrderedReady is Parallel cut off after the first replica that is not available.
  const blocker = ordered ? replicas.findIndex((pod) => !available(pod)) : -1;
  const reached = blocker < 0 ? replicas : replicas.slice(0, blocker + 1);
  const existing = reached.filter((pod) => pod !== undefined);
  const leaving = blocker < 0 ? condemned : [];
  const surplus = ordered ? nextToScaleDown(leaving, available) : leaving;
  const remove = [...existing.filter(isPodTerminal), ...surplus].filter((pod) => !isTerminating(pod));
  const { start } = ordinalRange(set);
  const result: Plan = {
    create: reached.flatMap((pod, index) => (pod ? [] : start + index)),
    pending: existing.filter((pod) => pod.status.phase === 'Pending'),
    members: existing.filter((pod) => !isPodTerminal(pod) && pod !== replicas[blocker]),
    leaving,
    remove,
    outdated: [],
  };

  const { type, rollingUpdate } = set.spec.updateStrategy;
  if (type === 'OnDelete' || blocker >= 0 || (ordered && condemned.length > 0)) return result;
  const isOutdated = (pod: Pod) => revisionOf(pod) !== updateRevision && isPodActive(pod);
  if (gates.has('MaxUnavailableStatefulSet')) {
    const allowed = Math.max(1, scaledValue(rollingUpdate?.maxUnavailable ?? 1, replicas.length, false));
    const room = Math.max(0, allowed - replicas.filter((pod) => !available(pod)).length);
    const old = replicas
      .slice(rollingUpdate?.partition ?? 0)
      .filter((pod) => pod !== undefined)
      .filter(isOutdated)
      .reverse();
    // Those that are unavailable anyway cost nothing; left alone, a broken revision would hold up its own repair.
    return { ...result, outdated: [...old.filter((pod) => !available(pod)), ...old.filter(available).slice(0, room)] };
  }
  const frontier = replicas
    .slice(rollingUpdate?.partition ?? 0)
    .findLast((pod) => !pod || !available(pod) || isOutdated(pod));
  return { ...result, outdated: frontier && isOutdated(frontier) ? [frontier] : [] };
}

/** The highest ordinal, unless it is unavailable and a lower one is too. */
function nextToScaleDown([highest, ...lower]: readonly Pod[], available: (pod: Pod) => boolean): Pod[] {
  return highest && (available(highest) || lower.every(available)) ? [highest] : [];
}
