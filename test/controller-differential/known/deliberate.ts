/** Where Skiff does something else on purpose. Those that a user can observe are also in docs/differences.md. */

import { childKeys, valueAt } from '../../differential/json-paths.ts';
import type { Outcome } from '../view.ts';
import {
  at,
  distinct,
  hasEnded,
  hasMistakenPod,
  hasOnlyEndedPods,
  hasPodOfDeletedNode,
  isEvent,
  isTerminating,
  type KnownDifference,
  mentions,
  ofKind,
  readyReplicas,
} from './rule.ts';

export const deliberate: readonly KnownDifference[] = [
  {
    reason: 'A pod that has lost its foregroundDeletion finalizer is no sign of a cycle, so its owner keeps blocking.',
    diverges: true,
    matches: ({ subject, path, peer: theirs, skiff: ours }, { peer, steps }) => {
      const isReleased = (pod: string) =>
        valueAt(peer.objects, [pod, 'metadata', 'ownerReferences', 0, 'uid']) ===
          at(peer, subject, 'metadata', 'uid') &&
        isTerminating(peer, pod) &&
        !mentions(peer, pod, 'foregroundDeletion');
      return (
        path.endsWith('.blockOwnerDeletion') &&
        theirs === false &&
        ours === true &&
        steps.some((step) => step.do === 'delete' && step.policy === 'Foreground') &&
        String(at(peer, subject, 'spec', 'template', 'metadata', 'finalizers')).includes('foregroundDeletion') &&
        ofKind(peer, 'Pod').some(isReleased)
      );
    },
  },
  {
    reason:
      'A StatefulSet releases each claim that its policy retains, also one without a pod or behind an unready one.',
    diverges: true,
    matches: ({ subject, path }, { peer, skiff }) => {
      const owner = ({ objects }: Outcome) => valueAt(objects, [subject, 'metadata', 'ownerReferences']);
      const isReleased = owner(peer) !== undefined && owner(skiff) === undefined;
      const isRetained = mentions(peer, 'StatefulSet/web', '"whenDeleted":"Retain"');
      const wasScaledAway = mentions(peer, subject, '"kind":"Pod"');
      const isClaimOwner = subject.startsWith('PersistentVolumeClaim/') && path.includes('ownerReferences');
      return isClaimOwner && isReleased && (isRetained || wasScaledAway);
    },
  },
  {
    reason:
      "A parallel StatefulSet applies its Delete policy to each pod's claims, also while an orphan is in its way.",
    diverges: true,
    matches: ({ subject, path, peer: missing }, { peer }) =>
      subject.startsWith('PersistentVolumeClaim/') &&
      path === '.metadata.ownerReferences' &&
      missing === undefined &&
      mentions(peer, 'StatefulSet/web', '"whenDeleted":"Delete"') &&
      mentions(peer, 'StatefulSet/web', '"Parallel"') &&
      ofKind(peer, 'Pod').some((pod) => !mentions(peer, pod, 'ownerReferences')),
  },
  {
    reason: "A StatefulSet replaces a pending pod's deleted claim at once, without waiting for another change.",
    diverges: true,
    matches: ({ subject, path, peer: missing }, { peer, steps }) =>
      subject.startsWith('PersistentVolumeClaim/data-') &&
      path === '' &&
      missing === undefined &&
      at(peer, `Pod/${subject.replace(/.*data-/, '')}`, 'status', 'phase') === 'Pending' &&
      steps.some((step) => step.do === 'delete' && step.target.kind === 'PersistentVolumeClaim'),
  },
  {
    reason: 'A revision is reused if its template differs only in how an earlier version wrote it.',
    diverges: true,
    matches: ({ subject }, { peer, skiff }) =>
      subject.startsWith('ControllerRevision/') &&
      ofKind(peer, 'ControllerRevision').some((key) => mentions(peer, key, '"creationTimestamp":null')) &&
      skiff.extremes.readyPodsLost <= peer.extremes.readyPodsLost &&
      skiff.extremes.podsCreated <= peer.extremes.podsCreated,
  },
  {
    reason: 'A new DaemonSet does not take an adopted pod for updated because their template generations are equal.',
    diverges: true,
    matches: ({ path }, { peer }) =>
      /^\.status\.updatedNumberScheduled|^\.metadata\.deletionTimestamp|^$/.test(path) && hasMistakenPod(peer),
  },
  {
    reason: "A revision that Skiff creates again has another hash, which the peer's pods do not have.",
    diverges: true,
    matches: ({ subject, path, skiff: missing }, { peer, steps, sinceTakeover }) =>
      (path === '.status.updatedNumberScheduled' ||
        steps.some((step) => step.do === 'create' && step.kind === 'DaemonSet') ||
        (subject.startsWith('ControllerRevision/') && missing === undefined && 'DaemonSet/web' in peer.objects)) &&
      sinceTakeover.some((step) => step.do === 'delete' && step.target.kind === 'ControllerRevision'),
  },
  {
    reason:
      'A Deployment that is scaled down during a rollout keeps its available pods, as far as maxUnavailable asks.',
    diverges: true,
    matches: ({ subject, path }, { peer, skiff, steps }) =>
      subject.startsWith('ReplicaSet/') &&
      path === '.spec.replicas' &&
      JSON.stringify(steps).includes('"replicas"') &&
      skiff.extremes.readyPodsLost < peer.extremes.readyPodsLost &&
      readyReplicas(skiff) <= Number(at(skiff, 'Deployment/web', 'spec', 'replicas')),
  },
  {
    reason: "A budget follows the size of a Deployment as soon as that adopts its pods' ReplicaSets.",
    diverges: true,
    matches: ({ subject, path, skiff }, { peer, steps }) =>
      subject.startsWith('PodDisruptionBudget/') &&
      path === '.status.expectedPods' &&
      skiff === at(peer, 'Deployment/web', 'spec', 'replicas') &&
      steps.some((step) => step.do === 'create' && step.kind === 'Deployment'),
  },
  {
    reason: 'A Recreate rollout that is paused still waits for the old pods to end.',
    diverges: true,
    matches: ({ subject, path, skiff: replicas }, { peer, skiff }) =>
      subject.startsWith('ReplicaSet/') &&
      path === '.spec.replicas' &&
      replicas === 0 &&
      at(peer, 'Deployment/web', 'spec', 'paused') === true &&
      mentions(peer, 'Deployment/web', '"Recreate"') &&
      ofKind(skiff, 'Pod').some((pod) => isTerminating(skiff, pod) && !hasEnded(skiff, pod)),
  },
  {
    reason: 'A Recreate rollout continues when its old pods have ended, although finalizers or their phase keep them.',
    diverges: true,
    matches: ({ subject, path, peer: missing }, { peer }) =>
      (path === '.status.unavailableReplicas' ? missing === undefined : path.endsWith('kubernetes.io/revision')) &&
      mentions(peer, subject, '"Recreate"') &&
      hasOnlyEndedPods(peer),
  },
  {
    reason:
      'A rollout that is changed to Recreate grows to its size once the old pods are gone, although new ones exist.',
    diverges: true,
    matches: ({ subject, path, skiff }, { peer }) =>
      path === '.status.updatedReplicas' &&
      mentions(peer, subject, '"Recreate"') &&
      skiff === at(peer, subject, 'spec', 'replicas') &&
      distinct(
        peer,
        ofKind(peer, 'Pod').filter((pod) => !hasEnded(peer, pod)),
        'metadata',
        'labels',
        'pod-template-hash',
      ) === 1,
  },
  {
    reason: 'A paused Deployment without history keeps the ReplicaSet that it has just scaled up again.',
    diverges: true,
    matches: ({ subject, path, peer: missing }, { peer }) =>
      subject.startsWith('ReplicaSet/') &&
      path === '' &&
      missing === undefined &&
      ofKind(peer, 'ReplicaSet').length === 0 &&
      at(peer, 'Deployment/web', 'spec', 'paused') === true &&
      at(peer, 'Deployment/web', 'spec', 'revisionHistoryLimit') === 0,
  },
  {
    reason: "A pod whose node is deleted does not hold a DaemonSet's rollout up.",
    diverges: true,
    matches: ({ subject }, { peer }) =>
      subject.startsWith('Pod/') && hasPodOfDeletedNode(peer) && ofKind(peer, 'ControllerRevision').length > 1,
  },
  {
    reason: 'A pod leaves its EndpointSlice as soon as its node is deleted.',
    diverges: true,
    matches: ({ subject, path, peer: listed, skiff: left }, { history }) =>
      subject.startsWith('EndpointSlice/') &&
      path === '.endpoints' &&
      childKeys(listed).length > childKeys(left).length &&
      history.some((step) => step.do === 'delete' && step.target.kind === 'Node'),
  },
  {
    reason: 'The foreground deletion of a pod that owns its claim finishes.',
    diverges: true,
    matches: ({ subject, skiff: missing }, { peer }) =>
      missing === undefined &&
      subject.startsWith('Pod/') &&
      hasEnded(peer, subject) &&
      isTerminating(peer, subject) &&
      mentions(peer, subject, 'foregroundDeletion') &&
      ofKind(peer, 'PersistentVolumeClaim').some((claim) => mentions(peer, claim, `"uid":"${subject}`)),
  },
  {
    reason: 'A parallel StatefulSet creates no claims for the ordinals behind a pod that is refused.',
    diverges: true,
    matches: ({ subject, path, skiff: missing }, { peer }) =>
      subject.startsWith('PersistentVolumeClaim/data-') &&
      path === '' &&
      missing === undefined &&
      !(`Pod/${subject.replace(/.*data-/, '')}` in peer.objects) &&
      at(peer, 'StatefulSet/web', 'spec', 'template', 'spec', 'priorityClassName') === 'missing',
  },
  {
    reason: 'Endpoints lose the headless label when their Service gets a cluster IP, also if nothing else changes.',
    matches: ({ path, skiff }, { peer }) =>
      path.endsWith('/headless') && skiff === undefined && at(peer, 'Service/web', 'spec', 'clusterIP') !== 'None',
  },
  {
    reason: 'A volume whose claimRef is removed stays with the claim that is bound to it.',
    diverges: true,
    matches: ({ subject, path, skiff }, { steps }) =>
      subject.startsWith('PersistentVolumeClaim/') &&
      path === '.status.phase' &&
      skiff === 'Bound' &&
      JSON.stringify(steps).includes('"claimRef":null'),
  },
  {
    reason: 'A pod that ends while it is not ready is removed from the endpoints at once.',
    diverges: true,
    matches: ({ subject }, { peer }) =>
      subject.startsWith('EndpointSlice/') &&
      mentions(peer, subject, '"serving":false') &&
      ofKind(peer, 'Pod').some(
        (pod) => hasEnded(peer, pod) && mentions(peer, subject, `"uid":"${at(peer, pod, 'metadata', 'uid')}"`),
      ),
  },
  {
    reason: 'An ExternalName Service has no internalTrafficPolicy.',
    matches: ({ subject, path }, { peer }) =>
      path === '.spec.internalTrafficPolicy' && mentions(peer, subject, 'ExternalName'),
  },
  {
    reason: 'A terminating StatefulSet gets no new revision in place of those that the garbage collector deletes.',
    matches: ({ subject, path }, { peer }) =>
      isTerminating(peer, 'StatefulSet/web') &&
      (subject.startsWith('ControllerRevision/') || /^\.status\.(current|update)/.test(path)),
  },
  {
    reason: 'A CronJob that was created again does not count the Jobs of its predecessor.',
    diverges: true,
    matches: ({ subject, path }, { peer }) =>
      subject === 'CronJob/web' &&
      path.startsWith('.status.') &&
      at(peer, subject, 'metadata', 'uid') === 'CronJob/web~2' &&
      ofKind(peer, 'Job').some((job) => mentions(peer, job, 'CronJob/web~1')),
  },
  {
    reason: 'A CronJob reports a finished Job also if its history limit deletes that Job at once.',
    matches: (difference) => isEvent(difference, /SawCompletedJob/) && difference.skiff === true,
  },
];
