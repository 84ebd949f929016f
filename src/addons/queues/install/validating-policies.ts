import { statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { jobs } from '../../../kube/api/batch/v1.gen.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import { CONFIGURATION_NAME, queueconfigurations } from '../api/configuration.ts';
import { jobsets } from '../api/jobset.ts';
import {
  ADDED_ANNOTATION,
  ADMITTED_BY_ANNOTATION,
  ELASTIC_ANNOTATION,
  GATE,
  GROUP,
  GROUP_LABEL,
  GROUP_SIZE_ANNOTATION,
  HOLD_AFTER_ANNOTATION,
  MANAGED_LABEL,
  MAX_POD_SETS,
  MAX_TIME_LABEL,
  MIN_PARALLELISM_ANNOTATION,
  PARALLELISM_ANNOTATION,
  POLICIES,
  PRIORITY_LABEL,
  QUEUE_LABEL,
  RETRIABLE_ANNOTATION,
  ROLE_ANNOTATION,
  SCALED_BY_ANNOTATION,
  TOPOLOGY_ANNOTATIONS,
  WORKLOAD_ANNOTATION,
} from '../api/names.ts';
import { clusterqueues, cohorts, workloads } from '../api/resources.ts';
import { defaultQueuePolicies } from './default-queue-policies.ts';
import {
  annotation,
  byQueueLabel,
  isSuspended,
  label,
  notByAddon,
  notOfQueuedJob,
  rule,
  someJobsQueued,
} from './expressions.ts';

const WRITES = ['CREATE', 'UPDATE'];
const NAME = '^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$';

const check = (expression: string, message: string) => ({ expression, message });
const onUpdate = (expression: string, message: string) => check(`oldObject == null || ${expression}`, message);
const sameLabel = (key: string) => `${label(key)} == ${label(key, 'oldObject')}`;
const sameAnnotation = (key: string) => `${annotation(key)} == ${annotation(key, 'oldObject')}`;
/** What was written while the add-on was off must stay editable, or its finalizers could not be removed. */
const unlessOld = (same: string, expression: string) => `(oldObject != null && ${same}) || (${expression})`;
const isName = (key: string) =>
  check(
    unlessOld(sameLabel(key), `${label(key)}.orValue('a').matches('${NAME}')`),
    `the label ${key} must be a lowercase DNS name`,
  );

const isTimeLimit = check(
  unlessOld(sameLabel(MAX_TIME_LABEL), `${label(MAX_TIME_LABEL)}.orValue('1').matches('^[1-9][0-9]{0,8}$')`),
  `the label ${MAX_TIME_LABEL} must be a number of seconds from 1 to 999999999`,
);
/** Every kind of workload may have these. */
const COMMON_LABELS = [QUEUE_LABEL, PRIORITY_LABEL, MAX_TIME_LABEL];

/** Rejects newly added labels and annotations of Kueue that have no effect here. */
function onlyKeys(supported: readonly string[], ...paths: string[]) {
  const keys = (of: string) =>
    paths
      .flatMap((path) => ['labels', 'annotations'].map((map) => `${of}.${path}.?${map}.orValue({}).map(k, string(k))`))
      .join(' + ');
  const expression = `(${keys('object')}).filter(k, k.startsWith('${GROUP}/') && !(k in ${JSON.stringify(supported)})
    && (oldObject == null || !(k in ${keys('oldObject')})))`;
  return {
    variables: [{ name: 'unsupported', expression }],
    validation: {
      expression: 'size(variables.unsupported) == 0',
      messageExpression: `variables.unsupported[0] + ' is not supported by Skiff; remove it'`,
    },
  };
}

const TOPOLOGY_KEYS = Object.values(TOPOLOGY_ANNOTATIONS);
const oneTopology = (metadata: string) =>
  `${JSON.stringify(TOPOLOGY_KEYS)}.filter(k, ${metadata}.?annotations[?k].hasValue()).size() <= 1`;
const ONE_TOPOLOGY = `a pod may have only one of the annotations ${TOPOLOGY_KEYS.join(', ')}`;
const topologyOnTemplate = check(
  `oldObject != null || !${JSON.stringify(TOPOLOGY_KEYS)}.exists(k, object.metadata.?annotations[?k].hasValue())`,
  'a topology annotation belongs on the pod template',
);

/** For kinds that wait with `spec.suspend`. */
const suspensionChecks = (kind: string) => [
  isName(QUEUE_LABEL),
  isTimeLimit,
  topologyOnTemplate,
  onUpdate(
    `${isSuspended('oldObject')} || ${sameLabel(QUEUE_LABEL)}`,
    `the label ${QUEUE_LABEL} can change only while the ${kind} is suspended`,
  ),
  onUpdate(
    `${isSuspended()} || !${isSuspended('oldObject')} || !${label(QUEUE_LABEL)}.hasValue()`,
    `a queued ${kind} is resumed when it is admitted; remove the label ${QUEUE_LABEL} to run it outside the queue`,
  ),
  // Without the annotation, the Job would look as if started while the add-on was off, and release its quota.
  onUpdate(
    `${isSuspended('oldObject')} || ${sameAnnotation(ADDED_ANNOTATION)}`,
    `the annotation ${ADDED_ANNOTATION} can change only while the ${kind} is suspended`,
  ),
];

const jobKeys = onlyKeys(
  [...COMMON_LABELS, WORKLOAD_ANNOTATION, MIN_PARALLELISM_ANNOTATION, ELASTIC_ANNOTATION, ...TOPOLOGY_KEYS],
  'metadata',
  'spec.template.?metadata',
);
const minParallelism = annotation(MIN_PARALLELISM_ANNOTATION);
const checkJobs = {
  matchConstraints: byQueueLabel(rule(jobs, WRITES)),
  matchConditions: [notByAddon],
  variables: jobKeys.variables,
  validations: [
    jobKeys.validation,
    ...suspensionChecks(jobs.kind),
    check(`oldObject != null || ${oneTopology('object.spec.template.?metadata')}`, ONE_TOPOLOGY),
    check(
      unlessOld(
        sameAnnotation(MIN_PARALLELISM_ANNOTATION),
        `!${minParallelism}.hasValue() || (${minParallelism}.value().matches('^[1-9][0-9]{0,8}$') &&
          int(string(${minParallelism}.orValue('1'))) <= object.spec.parallelism && ${annotation(ELASTIC_ANNOTATION)}.orValue('') != 'true')`,
      ),
      `the annotation ${MIN_PARALLELISM_ANNOTATION} must be a number from 1 to spec.parallelism, on a Job that is not elastic`,
    ),
    onUpdate(
      `!${annotation(PARALLELISM_ANNOTATION, 'oldObject')}.hasValue() || object.spec.parallelism == oldObject.spec.parallelism`,
      'the parallelism of a Job that was admitted in part cannot change; create a new Job',
    ),
    check(
      `oldObject == null ? ${annotation(ELASTIC_ANNOTATION)}.orValue('true') in ['true', 'false'] : ${sameAnnotation(ELASTIC_ANNOTATION)}`,
      `the annotation ${ELASTIC_ANNOTATION} must be "true" or "false", and cannot change`,
    ),
  ],
};

const jobSetKeys = onlyKeys(COMMON_LABELS, 'metadata');
const everyPodTemplate = (test: (metadata: string) => string) =>
  `oldObject != null || object.spec.?replicatedJobs.orValue([]).all(j, ${test('j.template.spec.template.?metadata')})`;
const checkJobSets = {
  matchConstraints: byQueueLabel(rule(jobsets, WRITES)),
  matchConditions: [notByAddon],
  variables: [
    ...jobSetKeys.variables,
    {
      name: 'unsupportedOnPods',
      expression: `object.spec.?replicatedJobs.orValue([]).map(j, j.template.spec.template.?metadata.?annotations.orValue({})
        .map(k, string(k)).filter(k, k.startsWith('${GROUP}/') && !(k in ${JSON.stringify([WORKLOAD_ANNOTATION, ...TOPOLOGY_KEYS])})))
        .filter(keys, size(keys) > 0)`,
    },
  ],
  validations: [
    jobSetKeys.validation,
    ...suspensionChecks(jobsets.kind),
    check(
      unlessOld(sameLabel(QUEUE_LABEL), `!${label(QUEUE_LABEL)}.hasValue() || !${someJobsQueued}`),
      `a JobSet is queued as a whole, so remove the label ${QUEUE_LABEL} from its Job templates`,
    ),
    check(
      `oldObject != null || (size(object.spec.?replicatedJobs.orValue([])) in [${Array.from({ length: MAX_POD_SETS }, (_, i) => i + 1)}])`,
      `a queued JobSet needs from 1 to ${MAX_POD_SETS} replicatedJobs`,
    ),
    check(everyPodTemplate(oneTopology), ONE_TOPOLOGY),
    {
      expression: 'oldObject != null || size(variables.unsupportedOnPods) == 0',
      messageExpression: `variables.unsupportedOnPods[0][0] + ' is not supported by Skiff; remove it'`,
    },
  ],
};

const isGated = (of: string) => `${of}.spec.?schedulingGates.orValue([]).exists(g, g.name == '${GATE}')`;
const podKeys = onlyKeys(
  [
    ...COMMON_LABELS,
    MANAGED_LABEL,
    GROUP_LABEL,
    GROUP_SIZE_ANNOTATION,
    RETRIABLE_ANNOTATION,
    ROLE_ANNOTATION,
    ...TOPOLOGY_KEYS,
  ],
  'metadata',
);
const checkPods = {
  matchConstraints: byQueueLabel(rule(pods, WRITES, 'resize')),
  matchConditions: [notByAddon, notOfQueuedJob],
  variables: podKeys.variables,
  validations: [
    podKeys.validation,
    isName(QUEUE_LABEL),
    isName(GROUP_LABEL),
    isTimeLimit,
    onUpdate(
      `!${annotation(SCALED_BY_ANNOTATION)}.hasValue() || ${[PRIORITY_LABEL, MAX_TIME_LABEL].map(sameLabel).join(' && ')}`,
      `this pod has the labels ${PRIORITY_LABEL} and ${MAX_TIME_LABEL} of its StatefulSet or Job; change them there`,
    ),
    check(`oldObject != null || ${oneTopology('object.metadata')}`, ONE_TOPOLOGY),
    check(
      unlessOld(
        sameAnnotation(GROUP_SIZE_ANNOTATION),
        `${label(GROUP_LABEL)}.hasValue() == ${annotation(GROUP_SIZE_ANNOTATION)}.hasValue() &&
        ${annotation(GROUP_SIZE_ANNOTATION)}.orValue('1').matches('^[1-9][0-9]{0,5}$')`,
      ),
      `a pod group needs both the label ${GROUP_LABEL} and the annotation ${GROUP_SIZE_ANNOTATION}, from 1 to 999999`,
    ),
    onUpdate(
      [...[QUEUE_LABEL, GROUP_LABEL, MANAGED_LABEL].map(sameLabel), sameAnnotation(SCALED_BY_ANNOTATION)].join(' && '),
      'the queue and group of a pod cannot change; create a new pod',
    ),
    onUpdate(
      `${isGated('object')} || !${isGated('oldObject')}`,
      `the gate ${GATE} is removed when the pod is admitted`,
    ),
    onUpdate(
      `${isGated('oldObject')} || ${[ROLE_ANNOTATION, ADMITTED_BY_ANNOTATION, GROUP_SIZE_ANNOTATION].map(sameAnnotation).join(' && ')}`,
      `the annotations ${ROLE_ANNOTATION}, ${ADMITTED_BY_ANNOTATION} and ${GROUP_SIZE_ANNOTATION} cannot change after admission`,
    ),
    check(
      `request.?subResource.orValue('') != 'resize' || !${label(MANAGED_LABEL)}.hasValue()`,
      'a queued pod cannot be resized; create a new pod',
    ),
  ],
};

const statefulSetKeys = onlyKeys(
  [...COMMON_LABELS, GROUP_LABEL, GROUP_SIZE_ANNOTATION, RETRIABLE_ANNOTATION, ...TOPOLOGY_KEYS],
  'spec.template.?metadata',
);
const checkStatefulSets = {
  matchConstraints: byQueueLabel(rule(statefulsets, WRITES)),
  variables: statefulSetKeys.variables,
  validations: [
    statefulSetKeys.validation,
    isName(QUEUE_LABEL),
    isTimeLimit,
    ...COMMON_LABELS.map((key) =>
      onUpdate(
        `${sameLabel(key)} || !${label(key)}.hasValue() || ${label(key)} == object.spec.template.?metadata.?labels[?'${key}']`,
        `the pods of this StatefulSet are queued by the labels of their template, so set ${key} there`,
      ),
    ),
    onUpdate(
      `${sameLabel(QUEUE_LABEL)} || (object.spec.?updateStrategy.?rollingUpdate.?partition.orValue(0) == 0 &&
        (object.spec.?updateStrategy.?type.orValue('') != 'OnDelete' || oldObject.?status.?readyReplicas.orValue(0) == 0))`,
      `its updateStrategy would keep pods from following the label ${QUEUE_LABEL}; use RollingUpdate without a partition`,
    ),
    check(
      `object.spec.template.?metadata.?annotations[?'${SCALED_BY_ANNOTATION}'].orValue('') != 'statefulset/'`,
      'a queued StatefulSet needs a name, not a generateName',
    ),
  ],
};

const checkConfiguration = {
  matchConstraints: { resourceRules: [rule(queueconfigurations, WRITES)] },
  variables: [{ name: 'mappings', expression: 'object.?spec.?resources.?deviceClassMappings.orValue([])' }],
  validations: [
    check(`object.metadata.name == '${CONFIGURATION_NAME}'`, `the name must be ${CONFIGURATION_NAME}`),
    check(
      'variables.mappings.all(m, m.deviceClassNames.all(c, variables.mappings.exists_one(n, c in n.deviceClassNames)))',
      'a DeviceClass may be in only one of the deviceClassMappings',
    ),
  ],
};

const everyQuota = (test: string) => `variables.groups.all(g, g.flavors.all(f, f.resources.all(r, ${test})))`;
const checkQueues = {
  matchConstraints: { resourceRules: [clusterqueues, cohorts].map((type) => rule(type, WRITES)) },
  variables: [{ name: 'groups', expression: 'object.?spec.?resourceGroups.orValue([])' }],
  validations: [
    check(everyQuota('r.name in g.coveredResources'), 'a flavor may list only the coveredResources of its group'),
    check(
      'variables.groups.all(g, g.coveredResources.all(r, variables.groups.exists_one(h, r in h.coveredResources)))',
      'a resource may be in only one resource group',
    ),
    check(
      'variables.groups.all(g, g.flavors.all(f, variables.groups.exists_one(h, h.flavors.exists(o, o.name == f.name))))',
      'a flavor may be in only one resource group',
    ),
    check(
      `object.?spec.?cohortName.hasValue() || object.?spec.?parentName.hasValue() ||
        ${everyQuota('!has(r.borrowingLimit) && !has(r.lendingLimit)')}`,
      'borrowingLimit and lendingLimit need a cohortName or parentName',
    ),
    check(
      `request.kind.kind == '${cohorts.kind}' ||
        ${everyQuota('!has(r.lendingLimit) || !quantity(string(r.lendingLimit)).isGreaterThan(quantity(string(r.nominalQuota)))')}`,
      'lendingLimit must not exceed nominalQuota',
    ),
    check(
      `!object.?spec.?concurrentAdmissionPolicy.hasValue() ||
        (size(variables.groups) == 1 && object.spec.queueingStrategy == 'BestEffortFIFO')`,
      'concurrentAdmissionPolicy needs BestEffortFIFO and exactly one resource group',
    ),
    check(
      `object.?spec.?concurrentAdmissionPolicy.?migration.?constraints.?lastAcceptableFlavorName
        .optMap(name, variables.groups.exists(g, g.flavors.exists(f, f.name == name))).orValue(true)`,
      'lastAcceptableFlavorName must be a flavor of this ClusterQueue',
    ),
    check(
      `object.?spec.?admissionChecksStrategy.?admissionChecks.orValue([]).all(c, c.?onFlavors.orValue([])
        .all(name, size(variables.groups) == 0 || variables.groups.exists(g, g.flavors.exists(f, f.name == name))))`,
      'onFlavors may name only flavors of this ClusterQueue',
    ),
    check(
      `${annotation(HOLD_AFTER_ANNOTATION)}.orValue('0').matches('^([0-9]{1,9}|never)$')`,
      `the annotation ${HOLD_AFTER_ANNOTATION} must be a number of seconds or "never"`,
    ),
  ],
};

const checkWorkloads = {
  matchConstraints: { resourceRules: [rule(workloads, ['UPDATE'])] },
  validations: [
    check(
      `!oldObject.?status.?admission.hasValue() ||
        (object.spec.podSets == oldObject.spec.podSets && object.spec.?queueName == oldObject.spec.?queueName)`,
      'podSets and queueName cannot change while the workload has quota; set active to false first',
    ),
  ],
};

export const validatingPolicies: readonly { name: string; policy: object; binding?: object }[] = [
  ...defaultQueuePolicies,
  { name: POLICIES.checkJobs, policy: checkJobs },
  { name: POLICIES.checkJobSets, policy: checkJobSets },
  { name: POLICIES.checkConfiguration, policy: checkConfiguration },
  { name: POLICIES.checkPods, policy: checkPods },
  { name: POLICIES.checkStatefulSets, policy: checkStatefulSets },
  { name: POLICIES.checkQueues, policy: checkQueues },
  { name: POLICIES.checkWorkloads, policy: checkWorkloads },
];
