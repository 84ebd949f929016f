/** Deliberate differences after which Skiff runs other pods than the peer. */

import type { Outcome } from '../view.ts';
import { activePods, amountOf, availablePods, counts, isOnDeletedNode, otherPods } from './consequences.ts';
import {
  at,
  type Context,
  conditionOf,
  count,
  type Expectation,
  has,
  hasEnded,
  isReady,
  isTerminating,
  lacks,
  nameOf,
  ofKind,
  omits,
  podsOf,
  type Rule,
  reports,
  stays,
  uidOf,
  when,
} from './rule.ts';

const DEPLOYMENT = 'Deployment/web';
const DAEMONS = 'DaemonSet/web';
const SET = 'StatefulSet/web';

const sizeOf = (side: Outcome, key: string) => count(side, key, 'spec.replicas');
const total = (side: Outcome, of: (set: string) => number) =>
  ofKind(side, 'ReplicaSet').reduce((sum, set) => sum + of(set), 0);
const isPaused = (side: Outcome) => at(side, DEPLOYMENT, 'spec.paused') === true;
export const minAvailable = (side: Outcome, size = sizeOf(side, DEPLOYMENT)): number =>
  size - amountOf(at(side, DEPLOYMENT, 'spec.strategy.rollingUpdate.maxUnavailable'), size, false);
const maxPods = (side: Outcome, size = sizeOf(side, DEPLOYMENT)) =>
  size + amountOf(at(side, DEPLOYMENT, 'spec.strategy.rollingUpdate.maxSurge'), size);
const hashOf = (name: unknown) => /#\w+/.exec(String(name))?.[0] ?? '#none';
const revisionOf = (side: Outcome, pod: string) => hashOf(at(side, pod, 'metadata.labels.controller-revision-hash'));
const newestFirst = (side: Outcome) =>
  ofKind(side, 'ControllerRevision').sort((a, b) => count(side, b, 'revision') - count(side, a, 'revision'));
const isUpdated = (side: Outcome, pod: string) => revisionOf(side, pod) === hashOf(newestFirst(side)[0]);

export const rollouts = {
  scaledDown: {
    reason:
      'A Deployment that is scaled down during a rollout keeps its available pods, as far as maxUnavailable asks.',
    diverges: true,
    expects({ peer, skiff, before }) {
      const kept = (side: Outcome) =>
        total(side, (set) => Math.min(sizeOf(side, set), availablePods(before, set).length));
      const wanted = Math.min(kept(before), minAvailable(peer));
      const size = sizeOf(peer, DEPLOYMENT);
      const all = total(skiff, (set) => sizeOf(skiff, set));
      return when(
        size < sizeOf(before, DEPLOYMENT) &&
          kept(peer) < wanted &&
          kept(skiff) === wanted &&
          all >= size &&
          all <= maxPods(peer),
        ...ofKind(skiff, 'ReplicaSet').map((set) => has(set, 'spec.replicas', sizeOf(skiff, set))),
      );
    },
    follows: otherSizes,
  },
  pausedRecreate: {
    reason: 'A Recreate rollout that is paused still waits for the old pods to end.',
    diverges: true,
    expects: ({ peer, before }) =>
      when(
        isPaused(peer) &&
          at(peer, DEPLOYMENT, 'spec.strategy.type') === 'Recreate' &&
          total(before, (set) => sizeOf(before, set)) === 0 &&
          ofKind(peer, 'ReplicaSet').some(
            (set) => sizeOf(peer, set) === 0 && podsOf(peer, set).some((pod) => !hasEnded(peer, pod)),
          ),
        ...ofKind(peer, 'ReplicaSet').map((set) => has(set, 'spec.replicas', 0)),
      ),
    follows: otherSizes,
  },
  pausedWithoutHistory: {
    reason: 'A paused Deployment without history keeps the ReplicaSet that it has just scaled up again.',
    diverges: true,
    expects(context) {
      const { peer, before } = context;
      const size = sizeOf(peer, DEPLOYMENT);
      const [set = ''] = ofKind(before, 'ReplicaSet');
      return when(
        isPaused(peer) &&
          at(peer, DEPLOYMENT, 'spec.revisionHistoryLimit') === 0 &&
          ofKind(peer, 'ReplicaSet').length === 0,
        stays(context, set, {
          'spec.replicas': size,
          'status.replicas': size,
          'status.fullyLabeledReplicas': size,
          'metadata.annotations': {
            ...Object(at(before, set, 'metadata.annotations')),
            'deployment.kubernetes.io/desired-replicas': String(size),
            'deployment.kubernetes.io/max-replicas': String(maxPods(peer)),
          },
        }),
      );
    },
    follows: otherSizes,
  },
  oldRevision: {
    reason: 'A revision is reused if its template differs only in how an earlier version wrote it.',
    diverges: true,
    expects(context) {
      const { peer } = context;
      const [kept, dropped] = twinRevisions(context);
      const numberOf = (key = '') => count(peer, key, 'revision');
      const newest = numberOf(newestFirst(peer)[0]);
      // A revision that was the newest keeps its number. An earlier one gets the next.
      const number = at(peer, kept) && numberOf(kept) === newest - 1 ? newest - 1 : newest;
      const reused = at(peer, kept) ? has(kept, 'revision', number) : stays(context, kept, { revision: number });
      return when(dropped, lacks(dropped), reused);
    },
    follows(context) {
      const { peer, skiff, before } = context;
      const [kept, dropped] = twinRevisions(context);
      const rename = (text: string) => text.replaceAll(hashOf(dropped), hashOf(kept));
      const owner = at(peer, SET) ? SET : DAEMONS;
      const running = (side: Outcome, name: unknown) =>
        activePods(side, owner).filter((pod) => rename(revisionOf(side, pod)) === hashOf(name)).length;
      const currentReplicas = running(skiff, at(skiff, SET, 'status.currentRevision'));
      const isSpared =
        running(skiff, kept) >= running(before, kept) &&
        activePods(skiff, owner).length <= Math.max(...[peer, before].map((side) => activePods(side, owner).length));
      return when(
        isSpared,
        ...otherPods(context, rename),
        has(SET, 'status.updateRevision', nameOf(kept)),
        has(SET, 'status.currentRevision', rename(String(at(peer, SET, 'status.currentRevision')))),
        ...counts(SET, { currentReplicas, updatedReplicas: running(skiff, kept) }),
        omits(`${SET} Normal SuccessfulDelete from statefulset-controller`),
      );
    },
  },
  adoptedPod: {
    reason: 'A new DaemonSet does not take an adopted pod for updated because their template generations are equal.',
    diverges: true,
    expects({ peer }) {
      const mistaken = podsOf(peer, DAEMONS).filter(
        (pod) => at(peer, pod, 'metadata.labels.pod-template-generation') === '1' && !isUpdated(peer, pod),
      );
      const updated = Math.max(0, count(peer, DAEMONS, 'status.updatedNumberScheduled') - mistaken.length);
      return when(
        uidOf(peer, DAEMONS) === `${DAEMONS}~2` || mistaken.every((pod) => !at(peer, pod, 'metadata.generateName')),
        has(DAEMONS, 'status.updatedNumberScheduled', updated || undefined),
      );
    },
    follows: daemonsRollOut,
  },
  podWithoutNode: {
    reason: "A pod whose node is deleted does not hold a DaemonSet's rollout up.",
    diverges: true,
    expects(context) {
      const { peer } = context;
      const isHeldUp = activePods(peer, DAEMONS).some((pod) => isOnDeletedNode(peer, pod) && !isUpdated(peer, pod));
      return isHeldUp ? daemonsRollOut(context) : [];
    },
  },
} satisfies Record<string, Rule>;

/** The revision that Skiff keeps, and the peer's other one of the same template. */
function twinRevisions({ peer, before }: Context): [kept: string, dropped: string] {
  const templateOf = (key: string) =>
    JSON.stringify(at(peer, key, 'data') ?? at(before, key, 'data'))?.replace('"creationTimestamp":null,', '');
  const [newest = ''] = newestFirst(peer);
  const twin = ofKind(before, 'ControllerRevision').find(
    (key) => key !== newest && templateOf(key) === templateOf(newest),
  );
  if (!twin) return ['', ''];
  return at(before, newest) ? [newest, twin] : [twin, newest];
}

/** Each ReplicaSet has as many pods as its size, and each status counts them. */
function otherSizes(context: Context): Expectation[] {
  const { skiff, before } = context;
  const sets = ofKind(skiff, 'ReplicaSet');
  const statusOf = (some: readonly string[]) => {
    const pods = some.flatMap((set) => activePods(skiff, set));
    const availableReplicas = some.flatMap((set) => availablePods(skiff, set)).length;
    return {
      replicas: pods.length,
      readyReplicas: pods.filter((pod) => isReady(skiff, pod)).length,
      availableReplicas,
    };
  };
  const templateOf = (key: string) =>
    JSON.stringify(at(skiff, key, 'spec.template'))?.replace(/,"pod-template-hash":"[^"]*"/, '');
  // The field exists from 1.35.
  const terminating = (owner: string, some: readonly string[]) => {
    const pods = some.flatMap((set) => podsOf(skiff, set));
    const field = 'status.terminatingReplicas';
    const leaving = pods.filter((pod) => isTerminating(skiff, pod) && !hasEnded(skiff, pod));
    return when(at(context.peer, owner, field) !== undefined, has(owner, field, leaving.length));
  };
  const all = statusOf(sets);
  const available = conditionOf(skiff, DEPLOYMENT, 'Available');
  return when(
    sets.every((set) => statusOf([set]).replicas === sizeOf(skiff, set)),
    ...otherPods(context),
    ...terminating(DEPLOYMENT, sets),
    ...sets.flatMap((set) => [
      ...terminating(set, [set]),
      ...counts(set, { ...statusOf([set]), fullyLabeledReplicas: sizeOf(skiff, set) }),
      has(
        'events',
        [`${set} Normal SuccessfulCreate from replicaset-controller`],
        sizeOf(skiff, set) > sizeOf(before, set),
      ),
      has(
        'events',
        [`${set} Normal SuccessfulDelete from replicaset-controller`],
        sizeOf(skiff, set) < sizeOf(before, set),
      ),
    ]),
    ...counts(DEPLOYMENT, {
      ...all,
      unavailableReplicas: all.replicas - all.availableReplicas,
      updatedReplicas: statusOf(sets.filter((set) => templateOf(set) === templateOf(DEPLOYMENT))).replicas,
    }),
    ...when(
      all.availableReplicas >= minAvailable(skiff),
      has(DEPLOYMENT, `${available}.status`, 'True'),
      has(DEPLOYMENT, `${available}.reason`, 'MinimumReplicasAvailable'),
      has(DEPLOYMENT, `${available}.message`, 'Deployment has minimum availability.'),
    ),
  );
}

/** Skiff begins to replace the outdated pods that the peer leaves alone, as many as the strategy allows. */
function daemonsRollOut(context: Context): Expectation[] {
  const { peer, skiff } = context;
  const nodes = count(peer, DAEMONS, 'status.desiredNumberScheduled');
  const limit = (name: string) => amountOf(at(peer, DAEMONS, `spec.updateStrategy.rollingUpdate.${name}`), nodes);
  const live = (side: Outcome, pods = activePods(side, DAEMONS)) => pods.filter((pod) => !isOnDeletedNode(side, pod));
  const updated = (side: Outcome) => live(side).filter((pod) => isUpdated(side, pod)).length;
  const serving = (side: Outcome) => live(side, availablePods(side, DAEMONS)).length;
  const broken = live(peer).length - serving(peer);
  // A surge deletes an outdated pod at once on a node that is to get no new one.
  const misscheduled = count(peer, DAEMONS, 'status.numberMisscheduled');
  const isAsAllowed =
    limit('maxSurge') > 0
      ? serving(skiff) === serving(peer) - misscheduled &&
        updated(skiff) === Math.min(nodes, updated(peer) + broken + limit('maxSurge'))
      : live(skiff).length <= nodes + misscheduled &&
        serving(skiff) ===
          Math.min(serving(peer), Math.max(updated(peer), nodes + misscheduled - limit('maxUnavailable')));
  const event = (reason: string) => reports(`${DAEMONS} Normal ${reason} from daemonset-controller`);
  return when(
    isAsAllowed,
    ...otherPods(context),
    ...when(updated(skiff) > updated(peer), event('SuccessfulCreate')),
    ...when(
      podsOf(skiff, DAEMONS).some((pod) => isTerminating(skiff, pod)),
      event('SuccessfulDelete'),
    ),
  );
}
