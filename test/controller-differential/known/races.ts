/** Where Kubernetes differs from itself between two runs. A rare race needs no rule, since a rerun does not repeat it. */

import { deepEqual } from '../../../src/kube/schema/json/equal.ts';
import { valueAt, withValue } from '../../differential/json-paths.ts';
import type { Step } from '../steps.ts';
import type { Outcome } from '../view.ts';
import { otherPods, selectedByBudget } from './consequences.ts';
import {
  at,
  BUDGET,
  conditionOf,
  count,
  deletes,
  has,
  hasEnded,
  isActive,
  isReady,
  isTerminating,
  itemsAt,
  lacks,
  mayReport,
  nameOf,
  ofKind,
  ownerOf,
  podsOf,
  type Rule,
  reports,
  TRIGGER_TIME,
  when,
} from './rule.ts';

const DAEMONS = 'DaemonSet/web';
const HASH = 'metadata.labels.controller-revision-hash';
const OWNERS = 'metadata.ownerReferences';
export const failureTarget = {
  type: 'FailureTarget',
  status: 'True',
  reason: 'BackoffLimitExceeded',
  message: 'Job has reached the specified backoff limit',
  lastProbeTime: '$TIME',
  lastTransitionTime: '$TIME',
};

const endpointsOf = (side: Outcome) => [...ofKind(side, 'Endpoints'), ...ofKind(side, 'EndpointSlice')];
const hasNoTriggerTime = (step: Step) => ['stop', 'evict', 'resync'].includes(step.do) || deletes([step], 'Pod');

const hasFailed = (side: Outcome) => at(side, BUDGET, 'status.conditions.0.reason') === 'SyncFailed';
const untimed = (side: Outcome, key: string) => withValue(at(side, key), TRIGGER_TIME, undefined);

/** The events that the spec of a claim in this phase can cause. */
function eventsOfClaim(side: Outcome, claim: string): string[] {
  const phase = at(side, claim, 'status.phase');
  if (phase === 'Lost') return ['Warning ClaimLost', 'Warning ClaimMisbound'];
  if (phase !== 'Pending') return [];
  if (at(side, claim, 'spec.volumeName')) return ['Warning FailedBinding', 'Warning VolumeMismatch'];
  const isReserved = ofKind(side, 'PersistentVolume').some(
    (one) => at(side, one, 'spec.claimRef.name') === nameOf(claim),
  );
  const ofClass = [
    'Normal ExternalProvisioning',
    'Normal WaitForFirstConsumer',
    'Normal WaitForPodScheduled',
    'Warning ProvisioningFailed',
  ];
  return [
    ...(at(side, claim, 'spec.storageClassName') ? ofClass : ['Normal FailedBinding']),
    ...(isReserved ? ['Warning VolumeMismatch'] : []),
  ];
}

export const races = {
  triggerTime: {
    reason: "The peer's write of endpoints loses its trigger time if it is retried or repeated.",
    expects: ({ peer, before, steps }) =>
      endpointsOf(peer).flatMap((key) =>
        // A mirrored slice never has one.
        when(
          !at(peer, key, TRIGGER_TIME) &&
            at(peer, key, `${OWNERS}.0.kind`) !== 'Endpoints' &&
            !steps.every(hasNoTriggerTime) &&
            // Aliases can hide that the endpoints changed with their pods.
            [key, ...ofKind(peer, 'Pod')].some((one) => !deepEqual(untimed(before, one), untimed(peer, one))),
          has(key, TRIGGER_TIME, '$TIME'),
        ),
      ),
  },
  keptTriggerTime: {
    reason: 'Unchanged endpoints keep their trigger time. Kubernetes 1.34 writes a slice without ports at every sync.',
    expects({ peer, before }) {
      // A slice's key depends on its place among the others.
      return endpointsOf(peer).flatMap((key) =>
        endpointsOf(before)
          .filter((old) => deepEqual(untimed(before, old), untimed(peer, key)))
          .map((old) => has(key, TRIGGER_TIME, at(before, old, TRIGGER_TIME))),
      );
    },
  },
  replacedPod: {
    reason: "Endpoints get no trigger time from a pod's end if its workload deletes the pod before they are written.",
    expects({ peer, before, steps }) {
      const running = (side: Outcome) => ofKind(side, 'Pod').filter((pod) => at(side, pod, 'status.podIP')).length;
      return when(
        steps.some((step) => step.do === 'report' && step.state !== 'ready' && step.state !== 'unready') &&
          running(peer) < running(before),
        ...endpointsOf(peer).map((key) => lacks(key, TRIGGER_TIME)),
      );
    },
  },
  budgetEvents: {
    reason: 'A budget reports pods between two owners, or their absence, only if it is reconciled in that moment.',
    expects({ peer, skiff, before, steps }) {
      const [earlier, now] = [before, peer].map(
        (side) => ofKind(side, 'Pod').filter((pod) => !ownerOf(side, pod)).length,
      );
      const isAdopted = earlier !== now || steps.some((step) => step.do === 'create' && step.kind === 'Pod');
      const hasLostOwner = ['Deployment', 'ReplicaSet', 'ReplicationController', 'StatefulSet', 'DaemonSet'].some(
        (kind) => deletes(steps, kind),
      );
      const event = (reason: string) => mayReport(`${BUDGET} ${reason} from controllermanager`);
      // A state that lasts until the end of the round must be reported.
      const pods = selectedByBudget(peer);
      const staysUnmanaged = pods.some((pod) => !ownerOf(peer, pod)) && !hasFailed(peer);
      const areAllNew = pods.length > 0 && peer.extremes.podsCreated >= pods.length;
      return when(
        at(peer, BUDGET) ?? at(before, BUDGET),
        ...when(isAdopted && !staysUnmanaged, ...event('Warning UnmanagedPods')),
        ...when(hasLostOwner && !hasFailed(skiff), ...event('Warning CalculateExpectedPodCountFailed')),
        ...when(areAllNew, ...event('Normal NoPods')),
      );
    },
  },
  failedBudget: {
    reason: 'A budget whose pods lose their controller names any of them, and keeps the counts of its last pass.',
    expects({ peer, skiff, before }) {
      const message = 'status.conditions.0.message';
      const owned = ofKind(peer, 'Pod').filter((pod) => ownerOf(peer, pod));
      const upTo = (field: string, least = 0) =>
        hasFailed(before)
          ? [has(BUDGET, field, at(before, BUDGET, field))]
          : Array.from({ length: Math.max(count(before, BUDGET, field), least) + 1 }, (_, n) => has(BUDGET, field, n));
      // ReplicaSets count by themselves while they outlast their Deployment.
      const sizes = ofKind(before, 'ReplicaSet').reduce((sum, set) => sum + count(before, set, 'spec.replicas'), 0);
      return when(
        [peer, skiff].every((side) => String(at(side, BUDGET, message)).startsWith('found no controllers')),
        ...owned.map((pod) => has(BUDGET, message, `found no controllers for pod "${at(peer, pod, 'metadata.name')}"`)),
        ...upTo('status.currentHealthy', ofKind(peer, 'Pod').filter((pod) => isReady(peer, pod)).length),
        ...upTo('status.desiredHealthy', sizes),
        ...upTo('status.expectedPods', sizes),
      );
    },
  },
  terminatingJob: {
    reason: 'A terminating Job counts a pod as failed only if the garbage collector deletes it before it is released.',
    expects: ({ peer, skiff, before }) =>
      ofKind(peer, 'Job').flatMap((job) => {
        const running = podsOf(before, job).filter((pod) => !hasEnded(before, pod));
        const failed = [...running.keys(), running.length].map((n) => count(before, job, 'status.failed') + n);
        const earlier = at(before, job, 'status.conditions');
        const isFailing =
          !at(before, job, conditionOf(before, job, 'FailureTarget')) &&
          count(skiff, job, 'status.failed') > count(peer, job, 'spec.backoffLimit');
        return when(
          isTerminating(peer, job),
          ...failed.map((n) => has(job, 'status.failed', n || undefined)),
          has(
            job,
            'status.conditions',
            isFailing ? [failureTarget, ...itemsAt(before, job, 'status.conditions')] : earlier,
          ),
        );
      }),
  },
  failedByDeletion: {
    reason: 'A terminating Job that has counted its deleted pod as failed then fails when the pod has ended.',
    diverges: true,
    expects({ peer, before }) {
      const failed = ofKind(peer, 'Job').filter(
        (job) =>
          isTerminating(before, job) &&
          !at(peer, job, 'status.conditions') &&
          deepEqual(at(before, job, 'status.conditions'), [failureTarget]) &&
          podsOf(peer, job).every((pod) => hasEnded(peer, pod)),
      );
      const active = itemsAt(peer, 'CronJob/web', 'status.active').filter(
        (one) => !failed.includes(`Job/${valueAt(one, ['name'])}`),
      );
      return failed.flatMap((job) => [
        has(job, 'status.conditions', [{ ...failureTarget, type: 'Failed' }, failureTarget]),
        reports(`${job} Warning BackoffLimitExceeded from job-controller`),
        has('CronJob/web', 'status.active', active.length > 0 ? active : undefined),
        reports('CronJob/web Normal SawCompletedJob from cronjob-controller'),
      ]);
    },
  },
  missingJob: {
    reason: 'A terminating CronJob may see its last Job go before it goes itself.',
    expects: ({ peer, before }) =>
      when(
        isTerminating(before, 'CronJob/web') && at(before, 'CronJob/web', 'status.active') && !at(peer, 'CronJob/web'),
        ...mayReport('CronJob/web Normal MissingJob from cronjob-controller'),
      ),
  },
  replacedRun: {
    reason:
      "A CronJob's new run can start before the garbage collector has deleted the pods of the one that it replaces.",
    expects({ peer, before }) {
      const active = ofKind(before, 'Pod').filter((pod) => isActive(before, pod)).length;
      return when(
        at(peer, 'CronJob/web', 'spec.concurrencyPolicy') === 'Replace' &&
          ofKind(before, 'Job').some((job) => !at(peer, job)),
        has('extremes', 'activePods', active + peer.extremes.podsCreated),
        has(
          'extremes',
          'unfinishedPods',
          ofKind(before, 'Pod').filter((pod) => !hasEnded(before, pod)).length + peer.extremes.podsCreated,
        ),
      );
    },
  },
  goneOwner: {
    reason: 'A reference to an owner that is gone or terminating can stay on an object that has another owner.',
    diverges: true,
    expects: ({ peer, before }) =>
      ofKind(peer, 'ConfigMap').flatMap((key) => {
        const isLive = (reference: unknown, owner = `ConfigMap/${valueAt(reference, ['name'])}`) =>
          at(peer, owner) && !itemsAt(peer, owner, 'metadata.finalizers').includes('foregroundDeletion');
        const live = itemsAt(peer, key, OWNERS).filter((reference) => isLive(reference));
        const earlier = itemsAt(before, key, OWNERS);
        // If both owners go, it may lose its reference to either before it is deleted with the other.
        const left =
          live.length > 0 ? [live] : isTerminating(peer, key) ? [earlier, ...earlier.map((one) => [one])] : [];
        return when(ownerOf(peer, key), ...left.map((references) => has(key, OWNERS, references)));
      }),
  },
  eventLimit: {
    reason: 'The peer repeats the events of a waiting claim each second, until its rate limit drops those that follow.',
    expects: ({ peer, skiff }) =>
      ofKind(peer, 'PersistentVolumeClaim').flatMap((claim) => {
        const isLimited = (reason: string) => peer.limited?.includes(`${claim} ${reason.split(' ')[0]}`);
        return eventsOfClaim(skiff, claim)
          .filter(isLimited)
          .map((reason) => reports(`${claim} ${reason} from persistentvolume-controller`));
      }),
  },
  reservedVolumes: {
    reason: 'A claim takes any one of the volumes that are reserved for it.',
    diverges: true,
    expects: ({ peer, skiff, before }) =>
      ofKind(peer, 'PersistentVolumeClaim').flatMap((claim) => {
        const [theirs = '', ours = ''] = [peer, skiff].map(
          (side) => `PersistentVolume/${at(side, claim, 'spec.volumeName')}`,
        );
        const isReserved = (volume: string) =>
          at(before, volume, 'spec.claimRef.name') === nameOf(claim) && !at(before, volume, 'spec.claimRef.uid');
        return when(
          theirs !== ours && [theirs, ours].every(isReserved),
          has(claim, 'spec.volumeName', nameOf(ours)),
          ...['capacity', 'accessModes'].map((field) => has(claim, ['status', field], at(peer, ours, ['spec', field]))),
          ...['spec.claimRef', 'status'].map((path) => has(ours, path, at(peer, theirs, path))),
          has(theirs, '', at(before, theirs)),
        );
      }),
  },
  deletedJob: {
    reason: 'A deleted Job may finish between the end of its last pods and its own removal.',
    expects: ({ peer, before, steps }) =>
      ofKind(before, 'Job').flatMap((job) => {
        const reasonOf = (type: string) => at(before, job, `${conditionOf(before, job, type)}.reason`);
        const running = podsOf(before, job).filter((pod) => !hasEnded(before, pod)).length;
        const mayFail = count(before, job, 'status.failed') + running > count(before, job, 'spec.backoffLimit');
        const failure = reasonOf('FailureTarget') ?? (mayFail && 'BackoffLimitExceeded');
        const event = reasonOf('SuccessCriteriaMet') ? 'Normal Completed' : failure && `Warning ${failure}`;
        const isDeleted = deletes(steps, 'Job') || isTerminating(before, job) || at(before, 'CronJob/web');
        return when(event && isDeleted && !at(peer, job), ...mayReport(`${job} ${event} from job-controller`));
      }),
  },
  unusedRevision: {
    reason: 'Which unused revision a DaemonSet keeps depends on the order in which it sees the last pods go.',
    diverges: true,
    expects({ peer, skiff, before }) {
      const isUsed = (side: Outcome, key: string) =>
        ofKind(side, 'Pod').some((pod) => at(side, pod, HASH) === at(before, key, HASH));
      const freed = ofKind(before, 'ControllerRevision').filter((key) => isUsed(before, key) && !isUsed(peer, key));
      const [theirs, ours] = [peer, skiff].map((side) => freed.filter((key) => at(side, key)).length);
      return when(
        at(peer, DAEMONS) && theirs === ours,
        ...freed.flatMap((key) => [lacks(key), has(key, '', at(before, key))]),
      );
    },
  },
  nodeOrder: {
    reason: "A DaemonSet updates its nodes in random order, which shows after a taint or in its pods' generations.",
    diverges: true,
    expects(context) {
      const { peer, skiff, before } = context;
      const generations = new Set(
        podsOf(before, DAEMONS).map((pod) => at(before, pod, 'metadata.labels.pod-template-generation')),
      );
      const [earlier, theirs, ours] = [before, peer, skiff].map((side) =>
        String(
          podsOf(side, DAEMONS)
            .map((pod) => [at(side, pod, HASH), isActive(side, pod), isReady(side, pod)])
            .sort(),
        ),
      );
      const shows =
        count(peer, DAEMONS, 'status.numberMisscheduled') > 0 ||
        (generations.size > 1 && peer.nodes.includes('$NS-twin'));
      return shows && theirs === ours && theirs !== earlier ? otherPods(context) : [];
    },
  },
  newReplicaSet: {
    reason: "A new ReplicaSet counts as progress only if the Deployment's next pass sees a change of its pods.",
    diverges: true,
    expects({ peer, before }) {
      const condition = conditionOf(peer, 'Deployment/web', 'Progressing');
      const [, name] =
        /^Created new replica set (.*)/.exec(`${at(peer, 'Deployment/web', `${condition}.message`)}`) ?? [];
      return when(
        name && !at(before, `ReplicaSet/${name.replaceAll('"', '')}`),
        has('Deployment/web', `${condition}.reason`, 'ReplicaSetUpdated'),
        has('Deployment/web', `${condition}.message`, `ReplicaSet ${name} is progressing.`),
      );
    },
  },
} satisfies Record<string, Rule>;
