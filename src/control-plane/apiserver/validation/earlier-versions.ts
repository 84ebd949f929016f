/** Where validation in 1.34 and 1.35 differs from the other rules, which describe 1.36. */

import type { Job } from '../../../kube/api/batch/v1.gen.ts';
import type { Pod, PodTemplateSpec, Service } from '../../../kube/api/core/v1.gen.ts';
import type { VersionAndGates } from '../../../kube/api/feature-gates.ts';
import { hasPodResources } from '../../../kube/api/helpers/pod-qos.ts';
import { dns1035LabelProblems, dns1123LabelProblems } from '../../../kube/api/machinery/names.ts';
import type { Ingress } from '../../../kube/api/networking/v1.gen.ts';
import type { ResourceSlice } from '../../../kube/api/resource/v1.gen.ts';
import { IMMUTABLE } from '../../../kube/api/validation/constraints.ts';
import { type FieldError, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { masked } from '../metadata/names.ts';

type Errors = readonly FieldError[];

const none: Errors = [];

export function withErrors(found: Errors | Promise<Errors>, more: Errors): Errors | Promise<Errors> {
  if (more.length === 0) return found;
  return found instanceof Promise ? found.then((late) => [...late, ...more]) : [...found, ...more];
}

/** Other rules report a name that is missing, or no DNS label at all. */
const leadingDigit = (path: Path, name: string | undefined, isPrefix = false): Errors =>
  !name || dns1123LabelProblems(masked(name, isPrefix)).length > 0
    ? none
    : dns1035LabelProblems(masked(name, isPrefix)).map((problem) => fieldErrors.invalid(path, name, problem));

export const strictServiceName = ({ metadata }: Service, { gates }: VersionAndGates): Errors =>
  gates.has('RelaxedServiceNameValidation')
    ? none
    : [
        ...leadingDigit(Path.of('metadata', 'generateName'), metadata.generateName, true),
        ...leadingDigit(Path.of('metadata', 'name'), metadata.name),
      ];

function backendNameErrors({ spec }: Ingress): Errors {
  const root = Path.of('spec');
  const backends = (spec.rules ?? []).flatMap(({ http }, i) =>
    (http?.paths ?? []).map(({ backend }, j) => ({
      backend,
      path: root.child('rules').index(i).child('http').child('paths').index(j).child('backend'),
    })),
  );
  return [{ backend: spec.defaultBackend, path: root.child('defaultBackend') }, ...backends].flatMap(
    ({ backend, path }) => leadingDigit(path.child('service').child('name'), backend?.service?.name),
  );
}

export const strictBackendNames = (ingress: Ingress, old: Ingress | undefined, { gates }: VersionAndGates): Errors =>
  gates.has('RelaxedServiceNameValidation') || (old && backendNameErrors(old).length > 0)
    ? none
    : backendNameErrors(ingress);

export function unsupportedRestartActions({ spec }: Pod, { gates }: VersionAndGates): Errors {
  if (gates.has('RestartAllContainersOnContainerExits')) return none;
  return (['containers', 'initContainers'] as const).flatMap((kind) =>
    (spec[kind] ?? []).flatMap(({ restartPolicyRules = [] }, i) =>
      restartPolicyRules.flatMap(({ action }, j) => {
        const path = Path.of('spec', kind).index(i).child('restartPolicyRules').index(j).child('action');
        return action === 'RestartAllContainers' ? [fieldErrors.notSupported(path, action, ['Restart'])] : [];
      }),
    ),
  );
}

export function withUnsupportedResize(found: Errors, pod: Pod, old: Pod, { minor, gates }: VersionAndGates): Errors {
  if (!gates.has('InPlacePodLevelResourcesVerticalScaling') && (hasPodResources(pod.spec) || hasPodResources(old.spec)))
    return [fieldErrors.forbidden(Path.root.key(''), 'pods with pod-level resources cannot be resized')];
  const oneShot = ({ spec }: Pod) => spec.initContainers?.filter(({ restartPolicy }) => restartPolicy !== 'Always');
  return minor >= 36 || deepEqual(oneShot(pod), oneShot(old))
    ? found
    : [...found, fieldErrors.forbidden(Path.of('spec'), 'resources for non-sidecar init containers are immutable')];
}

/** Where resources are mutable, Kubernetes does not compare the template's metadata either. */
const resourcesOf = ({ metadata, spec }: PodTemplateSpec) => [
  { ...metadata, labels: undefined, annotations: undefined },
  [spec.containers, spec.initContainers].map((list) => list?.map(({ resources }) => resources)),
];

const schedulingOf = ({ metadata, spec }: PodTemplateSpec) => [
  metadata?.labels,
  metadata?.annotations,
  spec.nodeSelector,
  spec.tolerations,
  spec.schedulingGates,
  spec.affinity?.nodeAffinity,
];

/** The other rules let more of a suspended Job's template change, and report the rest at its `spec`. */
export function withImmutableJobTemplate(found: Errors, job: Job, old: Job, { gates }: VersionAndGates): Errors {
  const changes = (part: (template: PodTemplateSpec) => unknown) =>
    !deepEqual(part(job.spec.template), part(old.spec.template));
  const isImmutable = (path: string) => (error: FieldError) => error.field === path && error.body.endsWith(IMMUTABLE);
  const isOfSpec = isImmutable('spec.template.spec');
  const isRefused =
    (!gates.has('MutablePodResourcesForSuspendedJobs') && (changes(resourcesOf) || found.some(isOfSpec))) ||
    (!gates.has('MutableSchedulingDirectivesForSuspendedJobs') && old.status.startTime && changes(schedulingOf));
  if (!isRefused || found.some(isImmutable('spec.template'))) return found;
  return [
    ...found.filter((error) => !isOfSpec(error)),
    fieldErrors.invalid(Path.of('spec', 'template'), job.spec.template, IMMUTABLE),
  ];
}

/** Without its gate, `distinctAttribute` is dropped, so an error must not offer it. */
export const withoutDistinctAttribute = (found: Errors, { gates }: VersionAndGates): Errors =>
  gates.has('DRAConsumableCapacity')
    ? found
    : found.map((error) =>
        error.type === 'FieldValueRequired' && /\.constraints\[\d+\]$/.test(error.field)
          ? fieldErrors.required(Path.of(error.field, 'matchAttribute'))
          : error,
      );

/** 1.34 accepts a nominated node for a pod that is already bound. */
export const withLateNominations = (found: Errors, { minor }: VersionAndGates): Errors =>
  minor > 34
    ? found
    : found.filter(({ field, body }) => field !== 'status.nominatedNodeName' || !body.startsWith('Forbidden'));

/** Before 1.36, `sharedCounters` is dropped, so an empty list does not conflict with `devices`. */
export const withoutDroppedCounters = (found: Errors, { spec }: ResourceSlice, minor: Minor): Errors =>
  minor >= 36 || spec.sharedCounters
    ? found
    : found.filter(({ body }) => !body.includes('only one of `sharedCounters`'));
