import { jobs } from '../../../api/batch/v1.gen.ts';
import { apiVersionOf, type ResourceType } from '../../../api/machinery/resource.ts';
import { loopbackUser } from '../../../component-base/authentication/user.ts';
import { MANAGED_LABEL, QUEUE_LABEL, WORKLOAD_ANNOTATION } from '../api/names.ts';
import { localqueues } from '../api/resources.ts';

// CEL and match rules that the mutating and the validating policies share.

type Subject = 'object' | 'oldObject';

export const label = (key: string, of: Subject = 'object'): string => `${of}.metadata.?labels[?'${key}']`;
export const annotation = (key: string, of: Subject = 'object'): string => `${of}.metadata.?annotations[?'${key}']`;

/** Skiff's controllers have the API server's own identity. */
export const byController = `request.userInfo.username in ${JSON.stringify([
  loopbackUser.name,
  'system:kube-controller-manager',
  'system:serviceaccount:kube-system:job-controller',
])}`;

/** Checked at pod creation. Anyone can write an owner reference, so the creator is checked too. */
export const belongsToJob = `(${byController} && object.metadata.?ownerReferences.orValue([])
  .exists(o, o.kind == '${jobs.kind}' && o.apiVersion == 'batch/v1' && o.?controller.orValue(false)))`;

/** A pod that runs on its Job's quota, even if it has the queue label too. An update cannot give a pod this status. */
export const isOfQueuedJob = `(oldObject == null ? ${annotation(WORKLOAD_ANNOTATION)}.hasValue() && ${belongsToJob}
  : ${annotation(WORKLOAD_ANNOTATION, 'oldObject')}.hasValue() && !${label(MANAGED_LABEL, 'oldObject')}.hasValue())`;

export const notOfQueuedJob = { name: 'is-not-of-a-queued-job', expression: `!${isOfQueuedJob}` };

/** Applies in namespaces that have a LocalQueue named "default". */
export const byDefault = (name: string, policy: object) => ({
  name,
  policy: {
    ...policy,
    paramKind: { apiVersion: apiVersionOf(localqueues), kind: localqueues.kind },
    // Otherwise no pod could be created after someone has deleted the CRD.
    failurePolicy: 'Ignore',
  },
  binding: { paramRef: { name: 'default', parameterNotFoundAction: 'Allow' } },
});

export const rule = ({ group, resource }: ResourceType, operations: readonly string[], ...subresources: string[]) => ({
  apiGroups: [group],
  apiVersions: ['*'],
  resources: [resource, ...subresources.map((subresource) => `${resource}/${subresource}`)],
  operations,
});

/** Objects with the queue label, before or after the request; or those without it. */
export const byQueueLabel = (resourceRule: object, operator: 'Exists' | 'DoesNotExist' = 'Exists') => ({
  resourceRules: [resourceRule],
  objectSelector: { matchExpressions: [{ key: QUEUE_LABEL, operator }] },
});
