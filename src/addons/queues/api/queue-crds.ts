import { conditionsSchema, defineCrd, labelSelectorSchema, schema } from '../../../kube/component-base/crd-schema.ts';
import { MAX_CHECKS } from './names.ts';
import {
  clusterqueues,
  cohorts,
  localqueues,
  resourceflavors,
  topologies,
  workloadpriorityclasses,
} from './resources.ts';
import {
  byName,
  EFFECTS,
  int32,
  labelValue,
  nodeLabels,
  objectName,
  oneOf,
  quantity,
  resourceName,
  toleration,
} from './schemas.ts';

const { string, integer, list, map, object, rules } = schema;

const taint = object(
  '',
  {
    key: resourceName(),
    value: labelValue,
    effect: schema.enum('', EFFECTS),
    timeAdded: string('', { format: 'date-time' }),
  },
  { required: ['key', 'effect'] },
);

const flavorCrd = defineCrd(resourceflavors, {
  description: 'A kind of node, such as spot or on-demand, that queues have quota for.',
  shortNames: ['flavor', 'flavors', 'rf'],
  properties: {
    spec: object('', {
      nodeLabels: nodeLabels('Added to the node selector of admitted pods.'),
      nodeTaints: list('Only pods that tolerate these get the flavor.', taint, { maxItems: 8 }),
      tolerations: list('Added to admitted pods.', toleration, { maxItems: 8 }),
      topologyName: objectName('A Topology. Workloads then also wait until the nodes have room for all their pods.'),
    }),
  },
});

const topologyCrd = defineCrd(topologies, {
  description: 'The node labels that divide nodes into domains, such as blocks and racks.',
  required: ['spec'],
  properties: {
    spec: object(
      '',
      {
        levels: list(
          'From the largest domains to the smallest.',
          object('', { nodeLabel: resourceName() }, { required: ['nodeLabel'] }),
          {
            minItems: 1,
            maxItems: 16,
            'x-kubernetes-list-type': 'map',
            'x-kubernetes-list-map-keys': ['nodeLabel'],
          },
        ),
      },
      { required: ['levels'] },
    ),
  },
});

const quota = object(
  '',
  {
    name: resourceName(),
    nominalQuota: quantity('The guaranteed amount. That of a Cohort is shared by its members.'),
    borrowingLimit: quantity('The most that it may use beyond its own quota. Default: no limit.'),
    lendingLimit: quantity('The most of its unused quota that others may borrow. Default: all.'),
  },
  { required: ['name', 'nominalQuota'] },
);

const resourceGroups = list(
  'Quotas. A pod set takes all resources of a group from one flavor.',
  object(
    '',
    {
      coveredResources: list('', resourceName(), { minItems: 1, maxItems: 64, 'x-kubernetes-list-type': 'set' }),
      flavors: list(
        'In order of preference.',
        object(
          '',
          {
            name: objectName('A ResourceFlavor.'),
            resources: list('A covered resource that is left out is not available in this flavor.', quota, byName(64)),
          },
          { required: ['name', 'resources'] },
        ),
        { minItems: 1, ...byName(64) },
      ),
    },
    { required: ['coveredResources', 'flavors'] },
  ),
  { maxItems: 16 },
);

const fairSharing = object('', {
  weight: { ...quantity('Its claim to spare quota, relative to the other members of its cohort.'), default: 1 },
});

const shareStatus = object('', {
  weightedShare: integer('The largest fraction that it borrows of any resource, over its weight, in thousandths.'),
});

const stopPolicy = oneOf('Hold stops admission. HoldAndDrain also evicts what runs.', 'None', 'Hold', 'HoldAndDrain');

const usage = list(
  'Quota in use, by flavor.',
  object('', {
    name: string(),
    resources: list('', object('', { name: string(), total: quantity(), borrowed: quantity() })),
  }),
);

const queueStatus = {
  conditions: conditionsSchema,
  pendingWorkloads: integer('Workloads that wait for quota.'),
  admittedWorkloads: integer('Those of reservingWorkloads that have passed their admission checks.'),
  reservingWorkloads: integer('Workloads that have quota and have not finished.'),
  flavorsUsage: usage,
  flavorsReservation: usage,
};

const counts = [
  { name: 'Pending Workloads', type: 'integer', jsonPath: '.status.pendingWorkloads' },
  { name: 'Admitted Workloads', type: 'integer', jsonPath: '.status.admittedWorkloads' },
];
const shareColumn = { name: 'Share', type: 'integer', jsonPath: '.status.fairSharing.weightedShare' };

const cohortCrd = defineCrd(cohorts, {
  description: 'ClusterQueues and Cohorts that lend their unused quota to each other.',
  shortNames: ['co'],
  statusSubresource: true,
  columns: [{ name: 'Parent', jsonPath: '.spec.parentName' }, shareColumn],
  properties: {
    spec: object('', { parentName: objectName('The Cohort above this one.'), resourceGroups, fairSharing }),
    status: object('', { fairSharing: shareStatus }),
  },
});

const preemption = object(
  'Which admitted workloads a waiting one may evict.',
  {
    withinClusterQueue: oneOf('Those of this queue.', 'Never', 'LowerPriority', 'LowerOrNewerEqualPriority'),
    reclaimWithinCohort: oneOf('Those of queues that borrow.', 'Never', 'LowerPriority', 'Any'),
    borrowWithinCohort: object('Narrows reclaimWithinCohort for a workload that has to borrow itself.', {
      policy: oneOf('', 'Never', 'LowerPriority'),
      maxPriorityThreshold: int32('The highest priority that may be evicted.'),
    }),
  },
  rules([
    "self.reclaimWithinCohort != 'Never' || self.?borrowWithinCohort.?policy.orValue('Never') == 'Never'",
    'borrowWithinCohort needs reclaimWithinCohort LowerPriority or Any',
  ]),
);

const flavorFungibility = object(
  'Whether a later flavor is preferred to borrowing or preempting in an earlier one.',
  {
    whenCanBorrow: oneOf('', 'MayStopSearch', 'TryNextFlavor'),
    whenCanPreempt: oneOf('', 'TryNextFlavor', 'MayStopSearch'),
    preference: schema.enum('Default: BorrowingOverPreemption.', [
      'BorrowingOverPreemption',
      'PreemptionOverBorrowing',
    ]),
  },
  rules([
    "!has(self.preference) || (self.whenCanBorrow == 'TryNextFlavor' && self.whenCanPreempt == 'TryNextFlavor')",
    'preference needs TryNextFlavor in both whenCanBorrow and whenCanPreempt',
  ]),
);

const admissionScope = object(
  '',
  {
    admissionMode: schema.enum('UsageBasedAdmissionFairSharing: LocalQueues that have used less go first.', [
      'UsageBasedAdmissionFairSharing',
      'NoAdmissionFairSharing',
    ]),
  },
  { required: ['admissionMode'] },
);

const admissionChecksStrategy = object(
  'Checks that a workload must pass after it has got quota.',
  {
    admissionChecks: list(
      '',
      object(
        '',
        {
          name: objectName('An AdmissionCheck.'),
          onFlavors: list('It applies to workloads in these flavors. Default: all.', objectName(''), { maxItems: 64 }),
        },
        { required: ['name'] },
      ),
      { minItems: 1, ...byName(MAX_CHECKS) },
    ),
  },
  { required: ['admissionChecks'] },
);

const concurrentAdmissionPolicy = object(
  'Restarts running workloads in an earlier flavor when that has room.',
  {
    migration: object(
      '',
      {
        mode: schema.enum('', ['TryPreferredFlavors']),
        constraints: object('', { lastAcceptableFlavorName: objectName('The last flavor that is worth a restart.') }),
      },
      { required: ['mode'] },
    ),
  },
  { required: ['migration'] },
);

const pastUsage = object('Average usage, in which older usage counts less.', {
  consumedResources: map('', quantity()),
  lastUpdate: string('', { format: 'date-time' }),
});

const clusterQueueCrd = defineCrd(clusterqueues, {
  description: 'The quota of a team, and the rules for admitting its workloads.',
  shortNames: ['cq'],
  statusSubresource: true,
  columns: [{ name: 'Cohort', jsonPath: '.spec.cohortName' }, ...counts, shareColumn],
  properties: {
    spec: object('', {
      cohortName: objectName('The cohort to borrow from and lend to. It needs no Cohort object.'),
      namespaceSelector: {
        ...labelSelectorSchema,
        description: 'The namespaces that may use it. {} is all; default: none.',
      },
      resourceGroups,
      fairSharing,
      queueingStrategy: oneOf(
        'With StrictFIFO, no workload overtakes one that does not fit.',
        'BestEffortFIFO',
        'StrictFIFO',
      ),
      preemption,
      flavorFungibility,
      stopPolicy,
      admissionChecksStrategy,
      admissionScope,
      concurrentAdmissionPolicy,
    }),
    status: object('', { ...queueStatus, fairSharing: shareStatus }),
  },
});

const localQueueCrd = defineCrd(localqueues, {
  description: "A namespace's entry to a ClusterQueue.",
  shortNames: ['queue', 'queues', 'lq'],
  statusSubresource: true,
  required: ['spec'],
  columns: [{ name: 'ClusterQueue', jsonPath: '.spec.clusterQueue' }, ...counts],
  properties: {
    spec: object(
      '',
      {
        clusterQueue: { ...objectName('The ClusterQueue.'), ...rules(['self == oldSelf', 'field is immutable']) },
        stopPolicy,
        fairSharing: object('Used if its ClusterQueue has an admissionScope.', {
          weight: { ...quantity('Its usage is divided by this.'), default: 1 },
        }),
      },
      { required: ['clusterQueue'] },
    ),
    status: object('', { ...queueStatus, fairSharing: object('', { admissionFairSharingStatus: pastUsage }) }),
  },
});

const priorityClassCrd = defineCrd(workloadpriorityclasses, {
  description: 'A priority for queueing and preemption that does not affect the scheduling of pods.',
  shortNames: ['wpc'],
  required: ['value'],
  columns: [{ name: 'Value', type: 'integer', jsonPath: '.value' }],
  properties: { value: int32('Higher goes first.'), description: string('For people.', { maxLength: 2048 }) },
});

export const queueCrds = [flavorCrd, topologyCrd, cohortCrd, clusterQueueCrd, localQueueCrd, priorityClassCrd];
