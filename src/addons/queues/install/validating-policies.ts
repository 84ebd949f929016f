import { statefulsets } from '../../../api/apps/v1.gen.ts';
import { jobs } from '../../../api/batch/v1.gen.ts';
import { pods } from '../../../api/core/v1.gen.ts';
import {
  ADDED_ANNOTATION,
  ADDON,
  ADMITTED_BY_ANNOTATION,
  GATE,
  GROUP,
  GROUP_LABEL,
  GROUP_SIZE_ANNOTATION,
  HOLD_AFTER_ANNOTATION,
  MANAGED_LABEL,
  POLICIES,
  PRIORITY_LABEL,
  QUEUE_LABEL,
  RETRIABLE_ANNOTATION,
  ROLE_ANNOTATION,
  WORKLOAD_ANNOTATION,
} from '../api/names.ts';
import { clusterqueues, cohorts, workloads } from '../api/resources.ts';
import { defaultQueuePolicies } from './default-queue-policies.ts';
import { annotation, byQueueLabel, label, notOfQueuedJob, rule } from './expressions.ts';

const WRITES = ['CREATE', 'UPDATE'];
const NAME = '^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$';

const check = (expression: string, message: string) => ({ expression, message });
const onUpdate = (expression: string, message: string) => check(`oldObject == null || ${expression}`, message);
const sameLabel = (key: string) => `${label(key)} == ${label(key, 'oldObject')}`;
const sameAnnotation = (key: string) => `${annotation(key)} == ${annotation(key, 'oldObject')}`;
const notByAddon = {
  name: 'is-not-the-add-on',
  expression: `request.userInfo.username != 'system:skiff:addon:${ADDON}'`,
};
/** What was written while the add-on was off must stay editable, or its finalizers could not be removed. */
const unlessOld = (same: string, expression: string) => `(oldObject != null && ${same}) || (${expression})`;
const isName = (key: string) =>
  check(
    unlessOld(sameLabel(key), `${label(key)}.orValue('a').matches('${NAME}')`),
    `the label ${key} must be a lowercase DNS name`,
  );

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

const jobKeys = onlyKeys([QUEUE_LABEL, PRIORITY_LABEL, WORKLOAD_ANNOTATION], 'metadata', 'spec.template.?metadata');
const checkJobs = {
  matchConstraints: byQueueLabel(rule(jobs, WRITES)),
  matchConditions: [notByAddon],
  variables: jobKeys.variables,
  validations: [
    jobKeys.validation,
    isName(QUEUE_LABEL),
    onUpdate(
      `oldObject.spec.suspend || ${sameLabel(QUEUE_LABEL)}`,
      `the label ${QUEUE_LABEL} can change only while the Job is suspended`,
    ),
    onUpdate(
      `object.spec.suspend || !oldObject.spec.suspend || !${label(QUEUE_LABEL)}.hasValue()`,
      `a queued Job is resumed when it is admitted; remove the label ${QUEUE_LABEL} to run it outside the queue`,
    ),
    // Without the annotation, the Job would look as if started while the add-on was off, and release its quota.
    onUpdate(
      `oldObject.spec.suspend || ${sameAnnotation(ADDED_ANNOTATION)}`,
      `the annotation ${ADDED_ANNOTATION} can change only while the Job is suspended`,
    ),
  ],
};

const isGated = (of: string) => `${of}.spec.?schedulingGates.orValue([]).exists(g, g.name == '${GATE}')`;
const podKeys = onlyKeys(
  [
    QUEUE_LABEL,
    PRIORITY_LABEL,
    MANAGED_LABEL,
    GROUP_LABEL,
    GROUP_SIZE_ANNOTATION,
    RETRIABLE_ANNOTATION,
    ROLE_ANNOTATION,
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
    check(
      unlessOld(
        sameAnnotation(GROUP_SIZE_ANNOTATION),
        `${label(GROUP_LABEL)}.hasValue() == ${annotation(GROUP_SIZE_ANNOTATION)}.hasValue() &&
        ${annotation(GROUP_SIZE_ANNOTATION)}.orValue('1').matches('^[1-9][0-9]{0,5}$')`,
      ),
      `a pod group needs both the label ${GROUP_LABEL} and the annotation ${GROUP_SIZE_ANNOTATION}, from 1 to 999999`,
    ),
    onUpdate(
      [QUEUE_LABEL, GROUP_LABEL, MANAGED_LABEL].map(sameLabel).join(' && '),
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

const checkStatefulSets = {
  matchConstraints: byQueueLabel(rule(statefulsets, WRITES)),
  validations: [
    check(
      `!${label(QUEUE_LABEL)}.hasValue() || object.spec.template.?metadata.?labels[?'${QUEUE_LABEL}'].hasValue() ||
        (oldObject != null && ${sameLabel(QUEUE_LABEL)})`,
      `Skiff does not queue a StatefulSet as a whole; put the label ${QUEUE_LABEL} on its pod template`,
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
  { name: POLICIES.checkPods, policy: checkPods },
  { name: POLICIES.checkStatefulSets, policy: checkStatefulSets },
  { name: POLICIES.checkQueues, policy: checkQueues },
  { name: POLICIES.checkWorkloads, policy: checkWorkloads },
];
