import type { Binding, Pod, PodCondition } from '../../../kube/api/core/v1.gen.ts';
import type { FeatureGates } from '../../../kube/api/feature-gates.ts';
import { ApiError, errors } from '../../../kube/api/machinery/errors.ts';
import { dns1123SubdomainProblems } from '../../../kube/api/machinery/names.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import type { Status } from '../../../kube/api/meta/v1.gen.ts';
import { validate } from '../../../kube/api/validation/rules.ts';
import { validateLabels } from '../../../kube/api/validation/values.ts';
import { type FieldError, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';
import type { Stored } from '../interfaces/core.ts';
import { validateAnnotations } from '../metadata/object-meta.ts';
import { annotationUpdate } from '../validation/pods/pod-annotations.ts';
import type { Registry } from './registry.ts';
import { MODIFIED } from './update-checks.ts';
import { groupResourceOf, type Write } from './write.ts';

const MAX_RACES = 100;
const ANNOTATIONS = Path.of('metadata', 'annotations');

const success: Status & KubeObject = {
  kind: 'Status',
  apiVersion: 'v1',
  // A Status has list metadata, which has no name.
  metadata: {} as KubeObject['metadata'],
  status: 'Success',
  code: 201,
};

/** The response to a Binding or an Eviction. From 1.38 it has the pod's resource version. */
export const successAt = ({ storage }: Write, { revision }: Stored): Status & KubeObject =>
  (storage.schema.minor ?? baselineMinor) >= 38
    ? { ...success, metadata: { ...success.metadata, resourceVersion: String(revision) } }
    : success;

/** POST pods/NAME/binding: assigns a pod to a node. */
export async function bindPod(registry: Registry, write: Write, binding: Binding): Promise<Status & KubeObject> {
  const { target, storage } = write;
  const { minor = baselineMinor } = storage.schema;
  const found = problems(binding, minor);
  if (found.length > 0) throw unclassified(found);
  let old = await registry.reader.get(storage, target.namespace, target.name);
  for (let race = 0; race < MAX_RACES; race++) {
    if (!old) throw errors.notFound(groupResourceOf(target.resource), target.name);
    // Safe cast: this prefix holds pods.
    const pod = old.object as Pod;
    const conflict = (why: string): ApiError =>
      errors.conflict({ group: '', resource: 'pods/binding' }, target.name, why);
    const { uid, resourceVersion } = binding.metadata;
    if (uid && uid !== pod.metadata.uid) {
      const key = old.key;
      throw errors.conflict(
        groupResourceOf(target.resource),
        target.name,
        `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: UID in precondition: ${uid}, UID in object meta: ${pod.metadata.uid}`,
      );
    }
    if (resourceVersion && resourceVersion !== pod.metadata.resourceVersion) throw conflict(MODIFIED);
    if (pod.metadata.deletionTimestamp) {
      throw conflict(`pod ${pod.metadata.name} is being deleted, cannot be assigned to a host`);
    }
    if (pod.spec?.nodeName) {
      throw conflict(`pod ${pod.metadata.name} is already assigned to node ${quote(pod.spec.nodeName)}`);
    }
    if (pod.spec?.schedulingGates?.length) {
      throw conflict(`pod ${pod.metadata.name} has non-empty .spec.schedulingGates`);
    }
    if (minor >= 37) checkAnnotations(pod, binding);
    const bound = boundPod(pod, binding, registry.gates, registry.clock.now());
    const stored = await registry.overwrite(write, old, bound);
    if (!('conflict' in stored)) return successAt(write, stored);
    old = stored.conflict;
  }
  throw errors.conflict({ group: '', resource: 'pods/binding' }, target.name, MODIFIED);
}

/** Kubernetes returns these errors as a 500 without a reason. */
function unclassified(found: readonly FieldError[]): ApiError {
  const each = found.map((error) => `${error.field}: ${error.body}`);
  const message = each.length === 1 ? (each[0] ?? '') : `[${each.join(', ')}]`;
  return new ApiError({ kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Failure', message, code: 500 });
}

function problems(binding: Binding, minor: Minor): FieldError[] {
  const { kind, name } = binding.target;
  const found: FieldError[] = [];
  if (kind && kind !== 'Node') {
    found.push(fieldErrors.notSupported(Path.of('target', 'kind'), kind, ['Node', '<empty>']));
  }
  if (!name) found.push(fieldErrors.required(Path.of('target', 'name')));
  else if (minor >= 37 && (!kind || kind === 'Node'))
    found.push(
      ...dns1123SubdomainProblems(name).map((why) => fieldErrors.invalid(Path.of('target', 'name'), name, why)),
    );
  if (minor >= 37) {
    validateAnnotations(binding.metadata.annotations ?? {}, ANNOTATIONS, found);
    validateLabels(binding.metadata.labels ?? {}, Path.of('metadata', 'labels'), found);
  }
  return found;
}

/** The pod gets a Binding's annotations, so they must be valid as an update of the pod. */
function checkAnnotations(old: Pod, { metadata }: Binding): void {
  if (!metadata.annotations) return;
  const annotations = { ...old.metadata.annotations, ...metadata.annotations };
  const object = { ...old, metadata: { ...old.metadata, annotations } };
  const found = validate(annotationUpdate, object, { object, old });
  validateAnnotations(annotations, ANNOTATIONS, found);
  if (found.length > 0) throw errors.invalid({ group: '', kind: 'Binding' }, '', found);
}

function boundPod(pod: Pod, binding: Binding, gates: FeatureGates, now: number): Mutable<KubeObject> {
  const { annotations, labels } = binding.metadata;
  const scheduled: PodCondition = {
    type: 'PodScheduled',
    status: 'True',
    lastProbeTime: null as unknown as undefined, // Serialized as null when unset.
    lastTransitionTime: formatTime(now),
  };
  const { nominatedNodeName: _, ...status } = pod.status ?? {};
  const others = (status.conditions ?? []).filter((condition) => condition.type !== 'PodScheduled');
  const bound = {
    ...pod,
    metadata: {
      ...pod.metadata,
      ...(annotations && { annotations: { ...pod.metadata.annotations, ...annotations } }),
      ...(labels && gates.has('PodTopologyLabelsAdmission') && { labels: { ...pod.metadata.labels, ...labels } }),
    },
    spec: { ...pod.spec, nodeName: binding.target.name },
    status: { ...status, conditions: [...others, scheduled] },
  };
  // Shares unchanged parts with the frozen original, and is never mutated.
  return bound as unknown as Mutable<KubeObject>;
}
