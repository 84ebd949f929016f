import { deployments } from '../../../api/apps/v1.gen.ts';
import { jobs } from '../../../api/batch/v1.gen.ts';
import { pods } from '../../../api/core/v1.gen.ts';
import { GATE, MANAGED_LABEL, POLICIES, PRIORITY_LABEL, QUEUE_LABEL } from '../api/names.ts';
import { belongsToJob, byDefault, byQueueLabel, label, notOfQueuedJob, rule } from './expressions.ts';

// The Job controller and the scheduler react as fast as the add-on does, so work is stopped during admission.

const mutating = (...expressions: string[]) => ({
  mutations: expressions.map((expression) => ({ patchType: 'ApplyConfiguration', applyConfiguration: { expression } })),
  reinvocationPolicy: 'Never',
  failurePolicy: 'Fail',
});

const setLabel = (key: string, value: string) => `Object{metadata: Object.metadata{labels: {'${key}': '${value}'}}}`;
const suspend = 'Object{spec: Object.spec{suspend: true}}';
const gate = [
  setLabel(MANAGED_LABEL, 'true'),
  `Object{spec: Object.spec{schedulingGates: [Object.spec.schedulingGates{name: '${GATE}'}]}}`,
];
const isLabelled = { name: 'is-labelled', expression: `${label(QUEUE_LABEL)}.hasValue()` };

export const mutatingPolicies: readonly { name: string; policy: object; binding?: object }[] = [
  {
    name: POLICIES.suspendJobs,
    policy: {
      matchConstraints: byQueueLabel(rule(jobs, ['CREATE', 'UPDATE'])),
      matchConditions: [
        isLabelled,
        {
          name: 'needs-more-quota',
          expression: 'oldObject == null || object.spec.parallelism > oldObject.spec.parallelism',
        },
      ],
      ...mutating(suspend),
    },
  },
  {
    name: POLICIES.gatePods,
    policy: {
      matchConstraints: byQueueLabel(rule(pods, ['CREATE'])),
      matchConditions: [notOfQueuedJob],
      ...mutating(...gate),
    },
  },
  {
    name: POLICIES.labelDeployments,
    policy: {
      matchConstraints: byQueueLabel(rule(deployments, ['CREATE', 'UPDATE'])),
      matchConditions: [isLabelled],
      ...mutating(`Object{spec: Object.spec{template: Object.spec.template{metadata: Object.spec.template.metadata{labels: {
        '${QUEUE_LABEL}': object.metadata.labels['${QUEUE_LABEL}'], ?'${PRIORITY_LABEL}': ${label(PRIORITY_LABEL)}}}}}}`),
    },
  },
  byDefault(POLICIES.defaultForJobs, {
    matchConstraints: byQueueLabel(rule(jobs, ['CREATE']), 'DoesNotExist'),
    ...mutating(setLabel(QUEUE_LABEL, 'default'), suspend),
  }),
  byDefault(POLICIES.defaultForPods, {
    matchConstraints: byQueueLabel(rule(pods, ['CREATE']), 'DoesNotExist'),
    matchConditions: [{ name: 'can-wait', expression: `object.spec.?nodeName.orValue('') == '' && !${belongsToJob}` }],
    ...mutating(setLabel(QUEUE_LABEL, 'default'), ...gate),
  }),
];
