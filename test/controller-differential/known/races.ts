/** Where Kubernetes differs from itself between two runs. */

import { childKeys, valueAt } from '../../differential/json-paths.ts';
import {
  at,
  countsItsPods,
  isEvent,
  isTerminating,
  type KnownDifference,
  lacksController,
  mentions,
  ofKind,
} from './rule.ts';

export const races: readonly KnownDifference[] = [
  {
    reason: 'A write of endpoints that is retried or repeated loses its trigger time.',
    matches: ({ path }) => path.endsWith('/last-change-trigger-time'),
  },
  {
    reason:
      "A quota's usage can be wrong until the next recount, after a create that failed or that overlapped with one.",
    diverges: true,
    matches: ({ subject }, { peer, skiff }) =>
      subject.startsWith('ResourceQuota/') && !countsItsPods(peer) && countsItsPods(skiff),
  },
  {
    reason: "The peer's repair of cluster IPs can see a new Service before its IPAddress.",
    matches: (difference) => isEvent(difference, /ClusterIPNotAllocated/) && difference.peer === true,
  },
  {
    reason:
      "A CronJob's new run can start before the garbage collector has deleted the pods of the one that it replaces.",
    matches: ({ subject, path }, { peer }) =>
      subject === 'extremes' && path === 'activePods' && mentions(peer, 'CronJob/web', '"concurrencyPolicy":"Replace"'),
  },
  {
    reason: 'A deleted Job of a CronJob may fail between the end of its last pods and its own removal.',
    matches: (difference, { peer }) =>
      isEvent(difference, /^Job.* BackoffLimitExceeded/) &&
      'CronJob/web' in peer.objects &&
      !((difference.path.split(' ')[0] ?? '') in peer.objects),
  },
  {
    reason: "A new ReplicaSet counts as progress only if the Deployment's next pass sees a change of its pods.",
    diverges: true,
    matches: ({ path, peer, skiff }) =>
      /^\.status\.conditions\.\d\.reason$/.test(path) &&
      peer === 'NewReplicaSetCreated' &&
      skiff === 'ReplicaSetUpdated',
  },
  {
    reason: "A StatefulSet that was created again waits out its backoff after its predecessor's pod has gone.",
    diverges: true,
    matches: ({ subject, path, peer: missing }, { peer, steps }) =>
      /^Pod\/web-\d+$/.test(subject) &&
      path === '' &&
      missing === undefined &&
      at(peer, 'StatefulSet/web', 'metadata', 'uid') === 'StatefulSet/web~2' &&
      steps.some((step) => step.do === 'tick' || step.do === 'stop'),
  },
  {
    reason:
      'A reference to an owner that was already gone or terminating can stay on an object that has another owner.',
    diverges: true,
    matches: ({ subject, path, peer: references }, { peer }) =>
      subject.startsWith('ConfigMap/') &&
      path === '.metadata.ownerReferences' &&
      childKeys(references)
        .map((i) => `ConfigMap/${valueAt(references, [i, 'name'])}`)
        .some((owner) => !(owner in peer.objects) || isTerminating(peer, owner)),
  },
  {
    reason: 'A budget learns of a deleted controller only with the next change of a pod.',
    matches: ({ subject }, context) => subject.startsWith('PodDisruptionBudget/') && lacksController(context),
  },
  {
    reason: 'A budget reports pods between two owners, or their absence, only if it is reconciled in that moment.',
    matches: (difference) => isEvent(difference, /UnmanagedPods|CalculateExpectedPodCountFailed|NoPods/),
  },
  {
    reason: 'A StatefulSet reports a failure when it has not yet seen the last change of a claim.',
    matches: (difference, { peer }) =>
      isEvent(difference, /^StatefulSet.* Failed(Create|Update)/) &&
      mentions(peer, 'StatefulSet/web', 'volumeClaimTemplates'),
  },
  {
    reason: 'The peer repeats the events of a waiting claim each second, until its rate limit drops those that follow.',
    matches: (difference, { peer }) =>
      isEvent(difference, /^PersistentVolumeClaim/) &&
      difference.skiff === true &&
      peer.events.some((event) => event.startsWith(difference.path.split(' ', 2).join(' '))),
  },
  {
    reason: 'A CronJob may report a Job as missing that its history limit has deleted.',
    matches: (difference, { steps }) =>
      isEvent(difference, /MissingJob/) && difference.peer === true && steps.every((step) => step.do !== 'delete'),
  },
  {
    reason: 'A terminating Job counts a pod as failed only if the garbage collector deletes it before it is released.',
    matches: ({ subject, path }, { peer }) => {
      const [job = ''] = (subject === 'events' ? path : subject).split(' ');
      return job.startsWith('Job/') && isTerminating(peer, job) && /^\.status\.(failed|conditions)|Exceeded/.test(path);
    },
  },
  {
    reason: 'An object whose owners all go may lose its reference to the first before it is deleted with the last.',
    diverges: true,
    matches: ({ subject, path }, { peer }) =>
      subject.startsWith('ConfigMap/') && path.startsWith('.metadata.ownerReferences') && isTerminating(peer, subject),
  },
  {
    reason: 'A Job that waits for its last pods may finish between their release and its own deletion.',
    matches: (difference, { peer, steps, history }) =>
      isEvent(difference, /^Job.* (Completed|\w+Exceeded)/) &&
      (ofKind(peer, 'Job').length === 0 ? history : steps).some(
        (step) => step.do === 'delete' && step.target.kind !== 'Pod',
      ),
  },
  {
    reason: 'A claim takes any one of the volumes that are reserved for it.',
    diverges: true,
    matches: ({ subject, path, peer: theirs, skiff: ours }, { peer }) =>
      path === '.spec.volumeName' &&
      [theirs, ours].every(
        (volume) => at(peer, `PersistentVolume/${volume}`, 'spec', 'claimRef', 'name') === subject.split('/')[1],
      ),
  },
  {
    reason: 'A controller can delete a pod between the moments in which the kubelet lists it and starts it.',
    diverges: true,
    matches: ({ subject, peer }, { steps }) =>
      subject === 'responses' && peer === 404 && steps.some((step) => step.do === 'tick' || step.do === 'start'),
  },
  {
    reason: 'A quota can refuse a replacement before it has counted the end of the pod that it replaces.',
    matches: (difference, { peer, history }) =>
      isEvent(difference, /^ReplicaSet.* FailedCreate/) &&
      'ResourceQuota/pods' in peer.objects &&
      !mentions(peer, difference.path.split(' ')[0] ?? '', 'ReplicaFailure') &&
      history.some((step) => step.do === 'delete' && step.target.kind === 'Pod'),
  },
  {
    reason: 'Which unused revision a DaemonSet keeps depends on the order in which it sees the last pods go.',
    diverges: true,
    matches: ({ subject, path }, { peer, skiff, steps }) =>
      subject.startsWith('ControllerRevision/') &&
      path === '' &&
      'DaemonSet/web' in peer.objects &&
      ofKind(peer, 'ControllerRevision').length === ofKind(skiff, 'ControllerRevision').length &&
      ![peer, skiff].some((side) => ofKind(side, 'Pod').some((pod) => mentions(side, pod, subject.slice(-5)))) &&
      steps.some((step) => step.do === 'tick' || step.do === 'stop'),
  },
  {
    reason: 'A DaemonSet updates its nodes in random order, which shows if a taint lowers its maxUnavailable.',
    diverges: true,
    matches: ({ subject, path }, { peer, skiff }) =>
      subject.startsWith('Pod/') &&
      path === '.spec.nodeName' &&
      Number(at(peer, 'DaemonSet/web', 'status', 'numberMisscheduled')) > 0 &&
      skiff.extremes.readyPodsLost === peer.extremes.readyPodsLost,
  },
  {
    reason: 'A DaemonSet updates its nodes in random order, which shows if their pods have different generations.',
    diverges: true,
    matches: ({ subject, path }, { peer, steps }) =>
      path.endsWith('.pod-template-generation') &&
      mentions(peer, subject, '-twin') &&
      new Set(ofKind(peer, 'Pod').map((pod) => valueAt(peer.objects, [pod, ...path.split('.').slice(1)]))).size > 1 &&
      steps.every((step) => step.do !== 'create'),
  },
];
