import { deployments, statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { jobs } from '../../../kube/api/batch/v1.gen.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import { jobsets } from '../api/jobset.ts';
import {
  ADDED_ANNOTATION,
  ELASTIC_ANNOTATION,
  GATE,
  MANAGED_LABEL,
  MAX_TIME_LABEL,
  PARALLELISM_ANNOTATION,
  POLICIES,
  PRIORITY_LABEL,
  QUEUE_LABEL,
  SCALED_BY_ANNOTATION,
} from '../api/names.ts';
import {
  allJobsQueued,
  annotation,
  belongsToJob,
  byDefault,
  byQueueLabel,
  isOfQueuedJobSet,
  isSuspended,
  label,
  notByAddon,
  notOfQueuedJob,
  rule,
} from './expressions.ts';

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

const patching = (expression: string) => ({
  ...mutating(),
  mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression } }],
});
const when = (condition: string, ...patches: string[]) => `(${condition} ? [${patches.join(', ')}] : [])`;
const add = (path: string, value: string) => `JSONPatch{op: 'add', path: '${path}', value: ${value}}`;

const inTemplate = (map: 'labels' | 'annotations', key: string, of = 'object') =>
  `${of}.spec.template.?metadata.?${map}[?'${key}']`;
const removeFromTemplate = (map: 'labels' | 'annotations', key: string) =>
  `JSONPatch{op: 'remove', path: '/spec/template/metadata/${map}/${key.replace('/', '~1')}'}`;
const labelTemplate = (
  more = '',
) => `Object{spec: Object.spec{template: Object.spec.template{metadata: Object.spec.template.metadata{labels: {
  '${QUEUE_LABEL}': object.metadata.labels['${QUEUE_LABEL}'], ?'${PRIORITY_LABEL}': ${label(PRIORITY_LABEL)},
  ?'${MAX_TIME_LABEL}': ${label(MAX_TIME_LABEL)}}${more}}}}}`;
/** The owner has just lost a label, and its template has the copy. */
const lost = (key: string) =>
  `(!${label(key)}.hasValue() && ${label(key, 'oldObject')}.hasValue() && ${inTemplate('labels', key)} == ${label(key, 'oldObject')})`;
const isGroup = (of = 'object') => `${inTemplate('annotations', SCALED_BY_ANNOTATION, of)}.hasValue()`;

/** The manifest of a Job that was admitted in part still has its own parallelism. */
const restoresParallelism = `(request.kind.kind == 'Job' && ${annotation(PARALLELISM_ANNOTATION, 'oldObject')} == optional.of(string(object.spec.parallelism)))`;
const grows = `(request.kind.kind == 'Job' && object.spec.parallelism > oldObject.spec.parallelism && !${restoresParallelism}
  && ${annotation(ELASTIC_ANNOTATION, 'oldObject')}.orValue('') != 'true')`;
/** Any other field manager applies a manifest, whose `suspend` is how the Job was submitted and not a request to change it. */
const isManualEdit = `request.?options.?fieldManager.orValue('') in ['', 'kubectl-patch', 'kubectl-edit']`;

export const mutatingPolicies: readonly { name: string; policy: object; binding?: object }[] = [
  {
    name: POLICIES.suspendJobs,
    policy: {
      matchConstraints: byQueueLabel(rule(jobs, ['CREATE', 'UPDATE'])),
      matchConditions: [
        isLabelled,
        notByAddon,
        { name: 'needs-more-quota', expression: `oldObject == null || ${grows}` },
      ],
      ...mutating(suspend),
    },
  },
  {
    name: POLICIES.suspendJobSets,
    policy: {
      matchConstraints: byQueueLabel(rule(jobsets, ['CREATE'])),
      ...patching(`[${add('/spec/suspend', 'true')}]`),
    },
  },
  {
    name: POLICIES.keepAdmitted,
    policy: {
      matchConstraints: byQueueLabel([jobs, jobsets].map((type) => rule(type, ['UPDATE']))),
      matchConditions: [
        notByAddon,
        {
          name: 'stays-in-its-queue',
          expression: `${label(QUEUE_LABEL)} == ${label(QUEUE_LABEL, 'oldObject')} && !${grows}`,
        },
      ],
      ...patching(
        [
          when(
            `${isSuspended()} != ${isSuspended('oldObject')} && !(${isManualEdit}) &&
              (${isSuspended('oldObject')} || ${annotation(ADDED_ANNOTATION, 'oldObject')}.hasValue())`,
            add('/spec/suspend', isSuspended('oldObject')),
          ),
          when(restoresParallelism, add('/spec/parallelism', 'oldObject.spec.parallelism')),
        ].join(' + '),
      ),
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
      ...mutating(labelTemplate()),
    },
  },
  {
    name: POLICIES.labelStatefulSets,
    policy: {
      matchConstraints: byQueueLabel(rule(statefulsets, ['CREATE', 'UPDATE'])),
      matchConditions: [
        isLabelled,
        // Pods whose template the user has labelled wait singly.
        { name: 'is-a-group', expression: `!${inTemplate('labels', QUEUE_LABEL)}.hasValue() || ${isGroup()}` },
        // The label may date from a time when it had no effect, and an unrelated update must not restart the pods.
        {
          name: 'is-newly-labelled',
          expression: `oldObject == null || ${isGroup('oldObject')} || ${label(QUEUE_LABEL)} != ${label(QUEUE_LABEL, 'oldObject')}`,
        },
      ],
      ...mutating(
        labelTemplate(`, annotations: {'${SCALED_BY_ANNOTATION}': 'statefulset/' + object.metadata.?name.orValue('')}`),
      ),
    },
  },
  {
    name: POLICIES.unlabelTemplates,
    policy: {
      matchConstraints: byQueueLabel([deployments, statefulsets].map((type) => rule(type, ['UPDATE']))),
      matchConditions: [{ name: 'has-copies', expression: `request.kind.kind == 'Deployment' || ${isGroup()}` }],
      ...patching(
        [
          ...[QUEUE_LABEL, PRIORITY_LABEL, MAX_TIME_LABEL].map((key) =>
            when(lost(key), removeFromTemplate('labels', key)),
          ),
          when(`${lost(QUEUE_LABEL)} && ${isGroup()}`, removeFromTemplate('annotations', SCALED_BY_ANNOTATION)),
        ].join(' + '),
      ),
    },
  },
  byDefault(POLICIES.defaultForJobSets, {
    matchConstraints: byQueueLabel(rule(jobsets, ['CREATE']), 'DoesNotExist'),
    matchConditions: [{ name: 'has-unqueued-jobs', expression: `!${allJobsQueued}` }],
    ...mutating(setLabel(QUEUE_LABEL, 'default'), suspend),
  }),
  byDefault(POLICIES.defaultForJobs, {
    matchConstraints: byQueueLabel(rule(jobs, ['CREATE']), 'DoesNotExist'),
    matchConditions: [{ name: 'is-not-of-a-jobset', expression: `!${isOfQueuedJobSet}` }],
    ...mutating(setLabel(QUEUE_LABEL, 'default'), suspend),
  }),
  byDefault(POLICIES.defaultForPods, {
    matchConstraints: byQueueLabel(rule(pods, ['CREATE']), 'DoesNotExist'),
    matchConditions: [{ name: 'can-wait', expression: `object.spec.?nodeName.orValue('') == '' && !${belongsToJob}` }],
    ...mutating(setLabel(QUEUE_LABEL, 'default'), ...gate),
  }),
];
