/** Where Skiff does something else on purpose. Those that a user can observe are also in ../differences.md. */

import { deepEqual } from '../../../src/kube/schema/json/equal.ts';
import { valueAt, withValue } from '../../differential/json-paths.ts';
import type { Outcome } from '../view.ts';
import { budgetOfPods, isOnDeletedNode, sorted } from './consequences.ts';
import { minAvailable } from './rollouts.ts';
import {
  at,
  conditionOf,
  count,
  deletes,
  type Expectation,
  has,
  hasEnded,
  isReady,
  isTerminating,
  itemsAt,
  lacks,
  ofKind,
  omits,
  ownerOf,
  podsOf,
  type Rule,
  reports,
  stays,
  TRIGGER_TIME,
  uidOf,
  when,
} from './rule.ts';

const SET = 'StatefulSet/web';
const CRON = 'CronJob/web';
const HEADLESS = ['metadata', 'labels', 'service.kubernetes.io/headless'];
const OWNERS = 'metadata.ownerReferences';

const claimsOf = (side: Outcome) => ofKind(side, 'PersistentVolumeClaim').filter((key) => key.includes('/data-web-'));
const podOf = (claim: string) => claim.replace(/.*\/data-/, 'Pod/');
const policyOf = (side: Outcome, name: string) => at(side, SET, `spec.persistentVolumeClaimRetentionPolicy.${name}`);
const isParallel = (side: Outcome) => at(side, SET, 'spec.podManagementPolicy') === 'Parallel';
const isInForeground = (side: Outcome, key: string) =>
  isTerminating(side, key) && itemsAt(side, key, 'metadata.finalizers').includes('foregroundDeletion');

const hasFinished = ({ events }: Outcome, job: string) =>
  events.some((event) => event.startsWith(`${job} `) && / (Completed|\w+Exceeded) /.test(event));

function isInRange(side: Outcome, claim: string): boolean {
  const index = Number(claim.split('-').at(-1)) - count(side, SET, 'spec.ordinals.start');
  return index >= 0 && index < count(side, SET, 'spec.replicas');
}

function unavailable(before: Outcome, deployment: string): Record<string, unknown> {
  const condition = conditionOf(before, deployment, 'Available');
  return {
    'status.unavailableReplicas': at(before, deployment, 'spec.replicas') || undefined,
    ...(minAvailable(before) > 0 && {
      [`${condition}.status`]: 'False',
      [`${condition}.reason`]: 'MinimumReplicasUnavailable',
      [`${condition}.message`]: 'Deployment does not have minimum availability.',
    }),
  };
}

/** The changes to a workload's status when all its pods are terminating. */
function withoutPods(before: Outcome, key: string): Record<string, unknown> {
  const none = (...fields: string[]) => Object.fromEntries(fields.map((field) => [`status.${field}`, undefined]));
  if (key === CRON) return {};
  if (key.startsWith('Job/'))
    return {
      ...none('active'),
      'status.ready': 0,
      'status.terminating': podsOf(before, key).filter((pod) => !hasEnded(before, pod)).length,
    };
  return {
    ...none('replicas', 'readyReplicas', 'availableReplicas', 'updatedReplicas', 'fullyLabeledReplicas'),
    ...(key.startsWith('ReplicaSet/') ? { 'status.replicas': 0 } : unavailable(before, key)),
  };
}

type Goes = (item: unknown, index: number, all: unknown[]) => boolean;

/** Undefined if nothing is left. */
function without(items: unknown[], goes: Goes): unknown[] | undefined {
  const left = items.filter((...item) => !goes(...item));
  return left.length > 0 ? left : undefined;
}

/** An empty slice is deleted, unless it is the last. */
function slicesWithout(peer: Outcome, goes: Goes): Expectation[] {
  const keys = ofKind(peer, 'EndpointSlice');
  if (!keys.some((key) => itemsAt(peer, key, 'endpoints').some(goes))) return [];
  const left = keys.map((key) =>
    withValue(at(peer, key), ['endpoints'], without(itemsAt(peer, key, 'endpoints'), goes) ?? null),
  );
  const filled = left.filter((slice) => valueAt(slice, ['endpoints']));
  const slices = filled.length > 0 ? sorted(filled) : [withValue(left[0], ['ports'], null)];
  return keys.flatMap((key, i) => (slices[i] ? rewritten(key, slices[i]) : lacks(key)));
}

function subsetsWithout(peer: Outcome, goes: Goes): Expectation[] {
  const key = 'Endpoints/web';
  const left = itemsAt(peer, key, 'subsets').map((subset, i) =>
    withValue(subset, ['notReadyAddresses'], without(itemsAt(peer, key, `subsets.${i}.notReadyAddresses`), goes)),
  );
  const filled = without(
    sorted(left),
    (subset) => !valueAt(subset, ['addresses']) && !valueAt(subset, ['notReadyAddresses']),
  );
  return when(
    !deepEqual(left, itemsAt(peer, key, 'subsets')),
    ...rewritten(key, withValue(at(peer, key), ['subsets'], filled)),
  );
}

/** Its trigger time depends on whether a pod's readiness changed in the same round. */
const rewritten = (key: string, object: unknown) =>
  ['$TIME', undefined].map((time) => has(key, '', withValue(object, TRIGGER_TIME, time)));

export const deliberate = {
  falseCycle: {
    reason: 'A pod that has lost its foregroundDeletion finalizer is no sign of a cycle, so its owner keeps blocking.',
    diverges: true,
    expects(context) {
      const { peer, before, steps } = context;
      const hasReleasedPod = (key: string) =>
        itemsAt(before, key, 'spec.template.metadata.finalizers').includes('foregroundDeletion') &&
        podsOf(before, key).some((pod) => isTerminating(before, pod) && !isInForeground(before, pod));
      const blocking = [...ofKind(before, 'ReplicaSet'), ...ofKind(before, 'Job')].filter(hasReleasedPod);
      const waiting = {
        'metadata.finalizers': ['foregroundDeletion'],
        'metadata.deletionTimestamp': '$TIME',
        'metadata.deletionGracePeriodSeconds': 0,
      };
      const gone = [...blocking, 'Deployment/web', CRON].filter((key) => at(before, key) && !at(peer, key));
      return when(
        blocking.length > 0 && steps.some((step) => step.do === 'delete' && step.policy === 'Foreground'),
        ...blocking.map((key) => has(key, `${OWNERS}.0.blockOwnerDeletion`, true)),
        ...gone.map((key) => stays(context, key, { ...waiting, ...withoutPods(before, key) })),
      );
    },
    follows: budgetOfPods,
  },
  retainedClaim: {
    reason:
      'A StatefulSet releases each claim that its policy retains, also one without a pod or behind an unready one.',
    diverges: true,
    expects: ({ peer }) =>
      claimsOf(peer).map((claim) =>
        has(
          claim,
          OWNERS,
          without(itemsAt(peer, claim, OWNERS), (owner) =>
            valueAt(owner, ['uid']) === uidOf(peer, podOf(claim))
              ? policyOf(peer, 'whenScaled') === 'Retain' ||
                (isInRange(peer, claim) && !isTerminating(peer, podOf(claim)))
              : valueAt(owner, ['uid']) === uidOf(peer, SET) && policyOf(peer, 'whenDeleted') === 'Retain',
          ),
        ),
      ),
  },
  claimBehindOrphan: {
    reason:
      "A parallel StatefulSet applies its Delete policy to each pod's claims, also while an orphan is in its way.",
    diverges: true,
    expects({ peer }) {
      const set = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'web', uid: uidOf(peer, SET) };
      const owned = claimsOf(peer).filter((claim) => podsOf(peer, SET).includes(podOf(claim)) && !ownerOf(peer, claim));
      return when(
        isParallel(peer) &&
          policyOf(peer, 'whenDeleted') === 'Delete' &&
          ofKind(peer, 'Pod').some((pod) => !ownerOf(peer, pod)),
        ...owned.map((claim) => has(claim, OWNERS, [{ ...set, controller: true, blockOwnerDeletion: true }])),
      );
    },
    follows: () => [reports(`${SET} Normal SuccessfulUpdate from statefulset-controller`)],
  },
  claimBehindRefusal: {
    reason: 'A parallel StatefulSet creates no claims for the ordinals behind a pod that is refused.',
    diverges: true,
    expects({ peer, before }) {
      const [, ...behind] = claimsOf(peer).filter((claim) => isInRange(peer, claim) && !at(peer, podOf(claim)));
      const eventsOf = (claim: string) => peer.events.filter((event) => event.startsWith(`${claim} `));
      return when(
        isParallel(peer) && at(peer, SET, 'spec.template.spec.priorityClassName') === 'missing',
        ...behind.flatMap((claim) => when(!at(before, claim), lacks(claim), ...eventsOf(claim).map(omits))),
      );
    },
  },
  podOwnsClaim: {
    reason: 'The foreground deletion of a pod that owns its claim finishes.',
    diverges: true,
    expects({ peer }) {
      const stuck = claimsOf(peer).filter((claim) => {
        const pod = podOf(claim);
        return ownerOf(peer, claim) === uidOf(peer, pod) && hasEnded(peer, pod) && isInForeground(peer, pod);
      });
      return stuck.flatMap((claim) => [lacks(claim), lacks(podOf(claim))]);
    },
    follows: ({ peer, skiff }) =>
      when(
        isInForeground(peer, SET) && ofKind(skiff, 'Pod').length === 0,
        lacks(SET),
        ...ofKind(peer, 'ControllerRevision').map((key) => lacks(key)),
      ),
  },
  terminatingSet: {
    reason: 'A terminating StatefulSet gets no new revision in place of those that the garbage collector deletes.',
    expects: ({ peer, before }) =>
      when(
        isInForeground(peer, SET),
        ...ofKind(peer, 'ControllerRevision').map((key) => lacks(key)),
        ...['status.currentRevision', 'status.updateRevision'].map((path) => has(SET, path, at(before, SET, path))),
      ),
  },
  endpointWithoutNode: {
    reason: 'A pod leaves its EndpointSlice as soon as its node is deleted.',
    expects({ peer }) {
      const gone = ofKind(peer, 'Pod').filter((pod) => isOnDeletedNode(peer, pod));
      const nodes = gone.map((pod) => at(peer, pod, 'spec.nodeName'));
      return when(
        gone.length > 0,
        ...slicesWithout(peer, (endpoint) => nodes.includes(valueAt(endpoint, ['nodeName']))),
        reports('Service/web Warning FailedToUpdateEndpointSlices from endpoint-slice-controller'),
      );
    },
  },
  endedPod: {
    reason: 'A pod that ends while it is not ready is removed from the endpoints at once.',
    diverges: true,
    expects({ peer }) {
      // Pods of one workload share an alias, so each list loses only as many as it has too many.
      const excess = (isListed: (pod: string) => boolean, marks: (pod: string) => unknown = () => undefined) => {
        const idOf = (pod: string) => `${uidOf(peer, pod)} ${at(peer, pod, 'spec.nodeName')} ${marks(pod)}`;
        const unready = ofKind(peer, 'Pod').filter((pod) => !isReady(peer, pod) && isListed(pod));
        const {
          Running = [],
          Failed = [],
          Succeeded = [],
        } = Object.groupBy(unready, (pod) => `${at(peer, pod, 'status.phase')}`);
        return (item: unknown, index: number, all: unknown[]) => {
          const id = [['targetRef', 'uid'], ['nodeName'], ['conditions', 'terminating']]
            .map((path) => `${valueAt(item, path)}`)
            .join(' ');
          const earlier = all.slice(0, index).filter((other) => deepEqual(other, item)).length;
          const among = (pods: string[]) => pods.filter((pod) => idOf(pod) === id).length;
          return (
            !valueAt(item, ['conditions', 'serving']) &&
            among([...Failed, ...Succeeded]) > 0 &&
            earlier >= among(Running)
          );
        };
      };
      return [
        ...slicesWithout(
          peer,
          excess(
            () => true,
            (pod) => isTerminating(peer, pod),
          ),
        ),
        ...subsetsWithout(
          peer,
          excess((pod) => !isTerminating(peer, pod)),
        ),
      ];
    },
  },
  headlessLabel: {
    reason: 'Endpoints lose the headless label when their Service gets a cluster IP, also if nothing else changes.',
    expects: ({ peer }) =>
      [...ofKind(peer, 'Endpoints'), ...ofKind(peer, 'EndpointSlice')].flatMap((key) =>
        when(
          at(peer, 'Service/web', 'spec.clusterIP') === '$IP' && at(peer, key, HEADLESS) === '',
          lacks(key, HEADLESS),
          lacks(key, TRIGGER_TIME),
        ),
      ),
  },
  externalName: {
    reason: 'An ExternalName Service has no internalTrafficPolicy.',
    expects: ({ peer }) =>
      when(at(peer, 'Service/web', 'spec.type') === 'ExternalName', lacks('Service/web', 'spec.internalTrafficPolicy')),
  },
  removedClaimRef: {
    reason: 'A volume whose claimRef is removed stays with the claim that is bound to it.',
    diverges: true,
    expects: ({ peer, before, steps }) =>
      ofKind(before, 'PersistentVolumeClaim').flatMap((claim) => {
        const volume = `PersistentVolume/${at(before, claim, 'spec.volumeName')}`;
        const thief = `PersistentVolumeClaim/${at(peer, volume, 'spec.claimRef.name')}`;
        return when(
          JSON.stringify(steps).includes('"claimRef":null') &&
            at(peer, volume) &&
            at(before, claim, 'status.phase') === 'Bound' &&
            at(peer, claim, 'status.phase') === 'Lost',
          ...[claim, thief].map((key) => has(key, '', at(before, key))),
          has(volume, 'spec.claimRef', at(before, volume, 'spec.claimRef')),
          omits(`${claim} Warning ClaimMisbound from persistentvolume-controller`),
        );
      }),
  },
  earlierCronJob: {
    reason: 'A CronJob that was created again does not count the Jobs of its predecessor.',
    diverges: true,
    expects({ peer }) {
      const owners = new Set(ofKind(peer, 'Job').map((job) => ownerOf(peer, job)));
      return when(
        uidOf(peer, CRON) === `${CRON}~2` && owners.has(`${CRON}~1`) && !owners.has(`${CRON}~2`),
        has(CRON, 'status', {}),
        omits(`${CRON} Warning UnexpectedJob from cronjob-controller`),
      );
    },
  },
  prunedJob: {
    reason: 'A CronJob reports a Job that its history limit deletes at once as finished, and not as missing.',
    expects: ({ peer, before, steps }) =>
      when(
        ofKind(before, 'Job').some((job) => !at(peer, job) && hasFinished(peer, job) && !hasFinished(before, job)) &&
          at(peer, CRON) &&
          ['successful', 'failed'].some(
            (outcome) => count(peer, CRON, `spec.${outcome}JobsHistoryLimit`) <= ofKind(peer, 'Job').length,
          ) &&
          !deletes(steps, 'Job'),
        reports(`${CRON} Normal SawCompletedJob from cronjob-controller`),
        omits(`${CRON} Normal MissingJob from cronjob-controller`),
      ),
  },
} satisfies Record<string, Rule>;
