/** For each rule, a round that it explains and a near miss. The objects have only the fields that matter. */

import type { rules } from '../differences.ts';
import type { Round } from '../steps.ts';
import { failureTarget } from './races.ts';
import { BUDGET, TRIGGER_TIME } from './rule.ts';

/** By an object's key or a part of an outcome, and then by path. A path with spaces is split at those. */
export type Fields = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

export interface Example {
  /** What all three outcomes have. */
  readonly all?: Fields;
  readonly before?: Fields;
  readonly peer?: Fields;
  readonly skiff?: Fields;
  readonly steps?: Round;
  /** Changes all three so that the rule no longer applies. */
  readonly miss: Fields;
  /** Other rounds that it must not excuse, by name. Their parts replace the example's. */
  readonly misses?: Readonly<Record<string, Partial<Example>>>;
}

const [SET, DEPLOYMENT, DAEMONS, CRON] = ['StatefulSet/web', 'Deployment/web', 'DaemonSet/web', 'CronJob/web'];
const [POD, JOB, SERVICE, SLICE] = ['Pod/web-0', 'Job/web', 'Service/web', 'EndpointSlice/web-*'];
const [CLAIM, NEXT_CLAIM] = ['PersistentVolumeClaim/data-web-0', 'PersistentVolumeClaim/data-web-1'];
const [OLD, NEW, VOLUME] = ['ReplicaSet/old', 'ReplicaSet/new', 'PersistentVolume/a'];
const [FIRST, SECOND] = ['ControllerRevision/web-#1', 'ControllerRevision/web-#2'];
const [OWNERS, SIZE, HASH] = ['metadata.ownerReferences', 'spec.replicas', 'metadata.labels.controller-revision-hash'];
const POLICY = 'spec.persistentVolumeClaimRetentionPolicy.whenDeleted';
const GENERATION = 'metadata.labels.pod-template-generation';

const ownedBy = (uid: string) => ({ [OWNERS]: [{ uid }] });
const terminating = { 'metadata.deletionTimestamp': '$TIME' };
const staying = { 'metadata.deletionTimestamp': undefined };
const inForeground = { ...terminating, 'metadata.finalizers': ['foregroundDeletion'] };
const condition = (fields: object) => ({ 'status.conditions': [fields] });
const ready = condition({ type: 'Ready', status: 'True' });
const parallel = { 'spec.podManagementPolicy': 'Parallel', [SIZE]: 2 };
const event = (text: string) => ({ events: { 0: text } });
const daemon = (node: string) => ({ ...ownedBy(DAEMONS), ...ready, [HASH]: '#1', 'spec.nodeName': node });
const endpoint = (uid: string, nodeName: string) => ({
  targetRef: { uid },
  nodeName,
  conditions: { terminating: false },
});
const rolling = { 'status.desiredNumberScheduled': 1, 'spec.updateStrategy.rollingUpdate.maxUnavailable': 1 };
const losesEndpoint = {
  peer: { [SLICE]: { endpoints: [endpoint(POD, 'a'), endpoint('Pod/b', 'shared')] } },
  skiff: { [SLICE]: { endpoints: [endpoint('Pod/b', 'shared')] } },
};
const completed = `${JOB} Normal Completed from job-controller`;
const timed = { [TRIGGER_TIME.join(' ')]: '$TIME' };
const reserved = { 'spec.claimRef.name': 'data-web-0' };

export const examples: Record<keyof typeof rules, Example> = {
  falseCycle: {
    all: {
      [OLD]: { 'spec.template.metadata.finalizers': ['foregroundDeletion'] },
      [POD]: { ...ownedBy(OLD), ...terminating },
    },
    peer: { [OLD]: { [OWNERS]: [{ blockOwnerDeletion: false }] } },
    skiff: { [OLD]: { [OWNERS]: [{ blockOwnerDeletion: true }] } },
    steps: [{ do: 'delete', target: { kind: 'Deployment', name: 'web' }, policy: 'Foreground' }],
    miss: { [POD]: inForeground },
  },
  retainedClaim: {
    all: { [SET]: { [POLICY]: 'Retain' }, [CLAIM]: {} },
    peer: { [CLAIM]: ownedBy(SET) },
    miss: { [SET]: { [POLICY]: 'Delete' } },
  },
  claimBehindOrphan: {
    all: { [SET]: { ...parallel, [POLICY]: 'Delete' }, [CLAIM]: {}, [POD]: ownedBy(SET), 'Pod/web-1': {} },
    skiff: {
      [CLAIM]: {
        [OWNERS]: [
          {
            apiVersion: 'apps/v1',
            kind: 'StatefulSet',
            name: 'web',
            uid: SET,
            controller: true,
            blockOwnerDeletion: true,
          },
        ],
      },
    },
    miss: { [POD]: { [OWNERS]: undefined } },
  },
  claimBehindRefusal: {
    all: { [SET]: { ...parallel, 'spec.template.spec.priorityClassName': 'missing' }, [CLAIM]: {} },
    peer: { [NEXT_CLAIM]: {} },
    miss: { [POD]: {} },
  },
  podOwnsClaim: {
    peer: { [POD]: { ...inForeground, 'status.phase': 'Failed' }, [CLAIM]: ownedBy(POD) },
    miss: { [POD]: { 'status.phase': 'Running' } },
  },
  terminatingSet: { all: { [SET]: inForeground }, peer: { [FIRST]: {} }, miss: { [SET]: staying } },
  endpointWithoutNode: { all: { [POD]: { 'spec.nodeName': 'a' } }, ...losesEndpoint, miss: { nodes: { 0: 'a' } } },
  endedPod: {
    all: { [POD]: { 'spec.nodeName': 'a', 'status.phase': 'Failed' }, nodes: { 0: 'a' } },
    ...losesEndpoint,
    miss: { [POD]: { 'status.phase': 'Running' } },
  },
  headlessLabel: {
    all: { [SERVICE]: { 'spec.clusterIP': '$IP' }, [SLICE]: {} },
    peer: { [SLICE]: { 'metadata labels service.kubernetes.io/headless': '' } },
    miss: { [SERVICE]: { 'spec.clusterIP': 'None' } },
  },
  externalName: {
    all: { [SERVICE]: { 'spec.type': 'ExternalName' } },
    peer: { [SERVICE]: { 'spec.internalTrafficPolicy': 'Cluster' } },
    miss: { [SERVICE]: { 'spec.type': 'ClusterIP' } },
  },
  removedClaimRef: {
    all: { [CLAIM]: { 'status.phase': 'Bound', 'spec.volumeName': 'a' }, [VOLUME]: {} },
    peer: { [CLAIM]: { 'status.phase': 'Lost' } },
    steps: [{ do: 'patch', target: { kind: 'PersistentVolume', nth: 0 }, body: { spec: { claimRef: null } } }],
    miss: { [CLAIM]: { 'spec.volumeName': 'gone' } },
  },
  earlierCronJob: {
    all: { [CRON]: { 'metadata.uid': `${CRON}~2` }, [JOB]: ownedBy(`${CRON}~1`) },
    peer: { [CRON]: { 'status.lastSuccessfulTime': '$TIME' } },
    miss: { 'Job/own': ownedBy(`${CRON}~2`) },
  },
  prunedJob: {
    all: { [CRON]: {} },
    before: { [JOB]: {} },
    peer: event(completed),
    skiff: { events: { 0: completed, 1: `${CRON} Normal SawCompletedJob from cronjob-controller` } },
    miss: event(completed),
    misses: {
      'room in the history': {
        all: { [CRON]: { spec: { successfulJobsHistoryLimit: 1, failedJobsHistoryLimit: 1 } } },
      },
    },
  },
  scaledDown: {
    all: {
      [DEPLOYMENT]: { [SIZE]: 1 },
      [OLD]: { [SIZE]: 1, 'status.replicas': 1 },
      [POD]: { ...ownedBy(OLD), ...ready },
    },
    before: { [DEPLOYMENT]: { [SIZE]: 2 } },
    peer: { [OLD]: { [SIZE]: 0, 'status.replicas': 0 }, [POD]: terminating },
    miss: { [DEPLOYMENT]: { 'spec.strategy.rollingUpdate.maxUnavailable': 1 } },
  },
  pausedRecreate: {
    all: {
      [DEPLOYMENT]: { 'spec.paused': true, 'spec.strategy.type': 'Recreate' },
      [OLD]: { [SIZE]: 0 },
      [NEW]: { [SIZE]: 0 },
      [POD]: { ...ownedBy(OLD), ...terminating },
    },
    peer: { [NEW]: { [SIZE]: 1, 'status.replicas': 1 }, 'Pod/new': ownedBy(NEW) },
    miss: { [POD]: { 'status.phase': 'Failed' } },
  },
  pausedWithoutHistory: {
    all: { [DEPLOYMENT]: { 'spec.paused': true, 'spec.revisionHistoryLimit': 0, [SIZE]: 1 } },
    before: { [OLD]: { [SIZE]: 0 } },
    skiff: {
      [OLD]: {
        [SIZE]: 1,
        status: { replicas: 1, fullyLabeledReplicas: 1 },
        'metadata.annotations': {
          'deployment.kubernetes.io/desired-replicas': '1',
          'deployment.kubernetes.io/max-replicas': '1',
        },
      },
    },
    miss: { [DEPLOYMENT]: { [SIZE]: 2 } },
  },
  oldRevision: {
    all: { [FIRST]: { revision: 1, data: { creationTimestamp: null, image: 'a' } } },
    peer: { [SECOND]: { revision: 2, data: { image: 'a' } } },
    miss: { [FIRST]: { 'data.image': 'b' } },
    misses: {
      'an earlier revision that keeps its number': { peer: { [SECOND]: { revision: 3, data: { image: 'a' } } } },
    },
  },
  adoptedPod: {
    all: {
      [DAEMONS]: { ...rolling, 'metadata.uid': `${DAEMONS}~2` },
      [SECOND]: {},
      [POD]: { ...daemon('shared'), ...ownedBy(`${DAEMONS}~2`), [GENERATION]: '1' },
    },
    peer: { [DAEMONS]: { 'status.updatedNumberScheduled': 1 } },
    skiff: { [POD]: terminating, extremes: { readyPodsLost: 1 } },
    miss: { [POD]: { [HASH]: '#2' } },
  },
  podWithoutNode: {
    all: { [DAEMONS]: rolling, [SECOND]: {}, [POD]: daemon('shared'), 'Pod/a': daemon('a') },
    skiff: { [POD]: terminating },
    miss: { [DAEMONS]: { 'spec.updateStrategy': { type: 'OnDelete' } } },
  },
  triggerTime: {
    all: { [SLICE]: {} },
    before: { [SLICE]: { ports: [] } },
    skiff: { [SLICE]: timed },
    steps: [{ do: 'start' }],
    miss: { [SLICE]: { [OWNERS]: [{ kind: 'Endpoints' }] } },
    misses: { 'no write': { before: {} }, "a write that follows a pod's end": { steps: [{ do: 'stop' }] } },
  },
  keptTriggerTime: {
    before: { 'EndpointSlice/earlier': { 'metadata.uid': SLICE } },
    skiff: { [SLICE]: {} },
    peer: { [SLICE]: timed },
    miss: { 'EndpointSlice/earlier': { ports: [] } },
  },
  replacedPod: {
    all: { [SLICE]: {} },
    before: { [SLICE]: { ports: [] }, [POD]: { 'status.podIP': '$IP' } },
    peer: { [SLICE]: timed },
    steps: [{ do: 'report', target: { kind: 'Pod', nth: 0 }, state: 0 }],
    miss: { [POD]: { 'status.podIP': '$IP' } },
    misses: { 'no end': { steps: [{ do: 'report', target: { kind: 'Pod', nth: 0 }, state: 'ready' }] } },
  },
  failedByDeletion: {
    all: { [JOB]: terminating },
    before: { [JOB]: condition(failureTarget) },
    skiff: { [JOB]: { 'status.conditions': [{ ...failureTarget, type: 'Failed' }, failureTarget] } },
    miss: { [POD]: ownedBy(JOB) },
  },
  budgetEvents: {
    all: { [BUDGET]: {}, [POD]: ownedBy(OLD) },
    before: { [POD]: { [OWNERS]: undefined } },
    peer: event(`${BUDGET} Warning UnmanagedPods from controllermanager`),
    miss: { [POD]: ownedBy(OLD) },
    misses: {
      'a budget that stays without pods': {
        all: { [BUDGET]: {} },
        before: {},
        peer: event(`${BUDGET} Normal NoPods from controllermanager`),
      },
      'a pod that stays without an owner': {
        all: { [BUDGET]: {}, [POD]: { 'metadata.labels.app': 'web' } },
        before: { [POD]: ownedBy(OLD) },
      },
      'a count that keeps failing': {
        all: { [BUDGET]: condition({ reason: 'SyncFailed' }) },
        peer: event(`${BUDGET} Warning CalculateExpectedPodCountFailed from controllermanager`),
        steps: [{ do: 'delete', target: { kind: 'Deployment', name: 'web' } }],
      },
      'no budget': { all: { [POD]: ownedBy(OLD) } },
    },
  },
  failedBudget: {
    all: {
      [BUDGET]: condition({ message: 'found no controllers for pod "b"' }),
      [POD]: { ...ownedBy(OLD), 'metadata.name': 'a' },
    },
    skiff: { [BUDGET]: condition({ message: 'found no controllers for pod "a"' }) },
    miss: { [POD]: { [OWNERS]: undefined } },
    misses: {
      'other counts without a pass': {
        all: {
          [BUDGET]: {
            ...condition({ reason: 'SyncFailed', message: 'found no controllers' }),
            'status.expectedPods': 2,
          },
        },
        skiff: { [BUDGET]: { 'status.expectedPods': 1 } },
      },
    },
  },
  terminatingJob: {
    all: { [JOB]: terminating, [POD]: ownedBy(JOB) },
    skiff: { [JOB]: { 'status.failed': 1 } },
    miss: { [JOB]: staying },
  },
  missingJob: {
    before: { [CRON]: { ...terminating, 'status.active': [{}] } },
    peer: event(`${CRON} Normal MissingJob from cronjob-controller`),
    miss: { [CRON]: staying },
    misses: { 'no Job': { before: { [CRON]: terminating } } },
  },
  replacedRun: {
    all: { [CRON]: { 'spec.concurrencyPolicy': 'Replace' }, extremes: { activePods: 1, podsCreated: 1 } },
    before: { [JOB]: {}, [POD]: {} },
    skiff: { extremes: { activePods: 2 } },
    miss: { [JOB]: {} },
  },
  goneOwner: {
    all: { 'ConfigMap/a': {}, 'ConfigMap/c': { [OWNERS]: ['a', 'b'].map((name) => ({ name, uid: name })) } },
    skiff: { 'ConfigMap/c': { [`${OWNERS}.1`]: undefined } },
    miss: { 'ConfigMap/b': {} },
  },
  eventLimit: {
    all: { [CLAIM]: { 'status.phase': 'Lost' }, limited: { 0: `${CLAIM} Warning` } },
    skiff: event(`${CLAIM} Warning ClaimLost from persistentvolume-controller`),
    miss: { limited: { 0: `${CLAIM} Normal` } },
    misses: {
      'provisioning without a class': {
        all: { [CLAIM]: { 'status.phase': 'Pending' }, limited: { 0: `${CLAIM} Warning` } },
        skiff: event(`${CLAIM} Warning ProvisioningFailed from persistentvolume-controller`),
      },
    },
  },
  reservedVolumes: {
    all: { [VOLUME]: reserved, 'PersistentVolume/b': reserved, [CLAIM]: { 'spec.volumeName': 'b' } },
    skiff: { [CLAIM]: { 'spec.volumeName': 'a' } },
    miss: { [VOLUME]: { 'spec.claimRef.uid': 'an earlier claim' } },
  },
  deletedJob: {
    before: { [JOB]: terminating, [POD]: ownedBy(JOB) },
    skiff: event(`${JOB} Warning BackoffLimitExceeded from job-controller`),
    miss: { [POD]: { 'status.phase': 'Succeeded' } },
  },
  unusedRevision: {
    all: { [DAEMONS]: {} },
    before: {
      [FIRST]: { [HASH]: '#1' },
      [SECOND]: { [HASH]: '#2' },
      [POD]: { [HASH]: '#1' },
      'Pod/b': { [HASH]: '#2' },
    },
    peer: { [FIRST]: { [HASH]: '#1' } },
    skiff: { [SECOND]: { [HASH]: '#2' } },
    miss: { [POD]: { [HASH]: '#1' } },
  },
  nodeOrder: {
    all: {
      [DAEMONS]: { 'status.numberMisscheduled': 1 },
      [POD]: daemon('a'),
      'Pod/b': daemon('b'),
      nodes: { 0: 'a', 1: 'b' },
    },
    peer: { [POD]: terminating },
    skiff: { 'Pod/b': terminating },
    miss: { [DAEMONS]: { 'status.numberMisscheduled': 0 } },
  },
  newReplicaSet: {
    peer: { [DEPLOYMENT]: condition({ type: 'Progressing', message: 'Created new replica set "a"' }) },
    skiff: { [DEPLOYMENT]: condition({ type: 'Progressing', message: 'ReplicaSet "a" is progressing.' }) },
    miss: { [DEPLOYMENT]: { 'status.conditions.0.type': 'Available' } },
    misses: { 'an earlier ReplicaSet': { all: { 'ReplicaSet/a': {} } } },
  },
};
