import { deployments, statefulsets } from '../../../kube/api/apps/v1.gen.ts';
import { jobs } from '../../../kube/api/batch/v1.gen.ts';
import { pods } from '../../../kube/api/core/v1.gen.ts';
import { jobsets } from '../api/jobset.ts';
import { GROUP, GROUP_LABEL, GROUP_SIZE_ANNOTATION, POLICIES, QUEUE_LABEL } from '../api/names.ts';
import { workloads } from '../api/resources.ts';
import { byQueueLabel, label, notByAddon, rule } from './expressions.ts';

// These warn and do not refuse: charts put common labels on every object, and some controllers pass labels on to pods.

const WRITES = ['CREATE', 'UPDATE'];
const binding = { validationActions: ['Warn', 'Audit'] };

const warnKinds = {
  matchConstraints: {
    ...byQueueLabel({ apiGroups: ['*'], apiVersions: ['*'], resources: ['*'], operations: WRITES }),
    excludeResourceRules: [jobs, jobsets, pods, deployments, statefulsets, workloads].map((type) => rule(type, WRITES)),
  },
  failurePolicy: 'Ignore',
  validations: [
    {
      // A ReplicaSet or ControllerRevision inherits the label from an owner that is queued.
      expression: `!${label(QUEUE_LABEL)}.hasValue() || object.metadata.?ownerReferences.orValue([]).exists(o,
        o.?controller.orValue(false) && o.apiVersion == 'apps/v1' && o.kind in ['${deployments.kind}', '${statefulsets.kind}'])`,
      messageExpression: `'the label ${QUEUE_LABEL} does not queue a ' + request.kind.kind + '; ' + (request.kind.kind == 'CronJob'
        ? 'put it on spec.jobTemplate.metadata'
        : 'put it on its pod templates, with the label ${GROUP_LABEL} and the annotation ${GROUP_SIZE_ANNOTATION} if the pods must start together')`,
    },
  ],
};

const warnProvisioning = {
  matchConstraints: byQueueLabel([jobs, jobsets].map((type) => rule(type, ['CREATE']))),
  matchConditions: [notByAddon],
  failurePolicy: 'Ignore',
  validations: [
    {
      expression: `!object.metadata.?annotations.orValue({}).exists(k, k.startsWith('provreq.${GROUP}/'))`,
      message: `provreq.${GROUP} annotations have no effect, because Skiff has no provisioning controller; remove them`,
    },
  ],
};

export const warningPolicies = [
  { name: POLICIES.warnKinds, policy: warnKinds, binding },
  { name: POLICIES.warnProvisioning, policy: warnProvisioning, binding },
];
