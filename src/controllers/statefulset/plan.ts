import type { StatefulSet } from '../../api/apps/v1.gen.ts';
import type { Pod } from '../../api/core/v1.gen.ts';
import type { FeatureGates } from '../../api/feature-gates.ts';
import { isPodAvailable, isPodTerminal } from '../../api/pod-status.ts';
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
  const create: number[] = [];
  const remove: Pod[] = [];
  const pending: Pod[] = [];
  const members: Pod[] = [];
  const soFar = { create, remove, pending, members, leaving: [], outdated: [] };
  const ordered = set.spec.podManagementPolicy !== 'Parallel';
  const available = (pod: Pod | undefined) =>
    pod !== undefined && isPodAvailable(pod, set.spec.minReadySeconds ?? 0, now) && !isTerminating(pod);
  const { start } = ordinalRange(set);

  for (const [index, pod] of replicas.entries()) {
    if (!pod) {
      create.push(start + index);
      if (ordered) return soFar;
      continue;
    }
    if (isPodTerminal(pod)) {
      if (!isTerminating(pod)) remove.push(pod);
      if (ordered) return soFar;
      continue;
    }
    if (pod.status.phase === 'Pending') pending.push(pod);
    if (ordered && !available(pod)) return soFar;
    members.push(pod);
  }

  const result = { ...soFar, leaving: condemned };
  const lowestUnavailable = condemned.findLast((pod) => !available(pod));
  for (const pod of condemned) {
    if (!isTerminating(pod)) {
      if (ordered && !available(pod) && pod !== lowestUnavailable) return result;
      remove.push(pod);
    }
    if (ordered) return result;
  }

  const { type, rollingUpdate } = set.spec.updateStrategy;
  if (type === 'OnDelete') return result;
  const isOutdated = (pod: Pod) => revisionOf(pod) !== updateRevision && !isTerminating(pod) && !remove.includes(pod);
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
  for (let index = replicas.length - 1; index >= (rollingUpdate?.partition ?? 0); index--) {
    const pod = replicas[index];
    if (pod && isOutdated(pod)) return { ...result, outdated: [pod] };
    if (!available(pod)) return result;
  }
  return result;
}
