export const GROUP = 'kueue.x-k8s.io';
export const ADDON = 'queues';
export const FIELD_MANAGER = 'skiff-queues';

/** On a Job, JobSet, pod, Deployment or StatefulSet: its LocalQueue. */
export const QUEUE_LABEL = `${GROUP}/queue-name`;
/** On a Job or pod: its WorkloadPriorityClass. */
export const PRIORITY_LABEL = `${GROUP}/priority-class`;
/** On a Job or pod: for how many seconds in all it may be admitted. */
export const MAX_TIME_LABEL = `${GROUP}/max-exec-time-seconds`;
/** On a pod that was gated at its creation. */
export const MANAGED_LABEL = `${GROUP}/managed`;
export const GATE = `${GROUP}/admission`;
export const GROUP_LABEL = `${GROUP}/pod-group-name`;
export const GROUP_SIZE_ANNOTATION = `${GROUP}/pod-group-total-count`;
/** "false" on a pod of a group: no replacements will come. */
export const RETRIABLE_ANNOTATION = `${GROUP}/retriable-in-group`;
/** On a pod that has been ungated: its pod set. */
export const ROLE_ANNOTATION = `${GROUP}/role-hash`;
/** On the pods of an admitted Job: its Workload. Such pods are not queued again. */
export const WORKLOAD_ANNOTATION = `${GROUP}/workload`;
/** On a Workload: the UID of its Job or pod. */
export const JOB_UID_LABEL = `${GROUP}/job-uid`;
/** On a Job: the fewest pods that it may start with. */
export const MIN_PARALLELISM_ANNOTATION = `${GROUP}/job-min-parallelism`;
/** "true" on a Job: raising its parallelism does not stop it. */
export const ELASTIC_ANNOTATION = `${GROUP}/elastic-job`;
/** On a pod or pod template: the level of a Topology, or "true" for none. */
export const TOPOLOGY_ANNOTATIONS = {
  required: `${GROUP}/podset-required-topology`,
  preferred: `${GROUP}/podset-preferred-topology`,
  unconstrained: `${GROUP}/podset-unconstrained-topology`,
};

export const OWN_GROUP = 'queues.skiff.dev';
/** On a Workload that the add-on made: the kind and name of its source, such as "job/NAME". */
export const SOURCE_ANNOTATION = `${OWN_GROUP}/source`;
/** On such a Workload: its place in line, since creationTimestamp has only seconds. Microseconds since the epoch. */
export const QUEUED_AT_ANNOTATION = `${OWN_GROUP}/queued-at`;
/** On a Job that the add-on resumed: what its flavors and admission checks added to its pod template, as JSON. */
export const ADDED_ANNOTATION = `${OWN_GROUP}/added`;
/** On a Job that runs with fewer pods than it asked for: its own parallelism. */
export const PARALLELISM_ANNOTATION = `${OWN_GROUP}/parallelism`;
/** On the pods of a StatefulSet or elastic Job: "statefulset/NAME" or "elasticjob/NAME". */
export const SCALED_BY_ANNOTATION = `${OWN_GROUP}/scaled-by`;
/** On a pod that has been ungated: the UID of its Workload. */
export const ADMITTED_BY_ANNOTATION = `${OWN_GROUP}/admitted-by`;
/** On a Workload that the add-on made. It keeps a deleted one counted until its pods have stopped. */
export const FINALIZER = `${OWN_GROUP}/pods-running`;
/** On a ClusterQueue: seconds until quota is held for a blocked workload, or "never". */
export const HOLD_AFTER_ANNOTATION = `${OWN_GROUP}/hold-after-seconds`;

export const MAX_POD_SETS = 18;
export const MAX_CHECKS = 8;

export const RESOURCES = [
  'resourceflavors',
  'cohorts',
  'clusterqueues',
  'localqueues',
  'workloadpriorityclasses',
  'workloads',
  'topologies',
  'admissionchecks',
] as const;

/** A CRD that Kueue has and the add-on lacks. It reveals a Kueue that was installed over the add-on's CRDs. */
export const KUEUE_ONLY_CRD = `multikueueconfigs.${GROUP}`;

const policy = (name: string) => `skiff-queues-${name}`;
/** Each has a binding of the same name. */
export const POLICIES = {
  suspendJobs: policy('suspend-jobs'),
  gatePods: policy('gate-pods'),
  keepAdmitted: policy('keep-admitted'),
  suspendJobSets: policy('suspend-jobsets'),
  labelStatefulSets: policy('label-statefulsets'),
  unlabelTemplates: policy('unlabel-templates'),
  defaultForJobSets: policy('default-for-jobsets'),
  checkJobSets: policy('check-jobsets'),
  bindJobSets: policy('bind-jobsets'),
  checkConfiguration: policy('check-configuration'),
  warnProvisioning: policy('warn-provisioning'),
  warnKinds: policy('warn-kinds'),
  labelDeployments: policy('label-deployments'),
  defaultForJobs: policy('default-for-jobs'),
  defaultForPods: policy('default-for-pods'),
  checkJobs: policy('check-jobs'),
  checkPods: policy('check-pods'),
  bindJobs: policy('bind-jobs'),
  bindPods: policy('bind-pods'),
  bindClaims: policy('bind-claims'),
  checkStatefulSets: policy('check-statefulsets'),
  checkQueues: policy('check-queues'),
  checkWorkloads: policy('check-workloads'),
};

const readable = { apiGroups: [GROUP], resources: ['localqueues', 'workloads'] };
/** ClusterRoles that extend the built-in ones. Only administrators write queues and priorities. */
export const USER_ROLES = [
  { name: 'skiff:queues:view', extend: 'view', rules: [{ ...readable, verbs: ['get', 'list', 'watch'] }] },
  { name: 'skiff:queues:edit', extend: 'edit', rules: [{ ...readable, resources: ['workloads'], verbs: ['delete'] }] },
];
