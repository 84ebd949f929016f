import type { Job, JobSpec } from '../../../../kube/api/batch/v1.gen.ts';
import type { Container, PodSpec } from '../../../../kube/api/core/v1.gen.ts';
import { isConditionTrue } from '../../../../kube/api/machinery/conditions.ts';
import { dns1123LabelProblems } from '../../../../kube/api/machinery/names.ts';
import { IMMUTABLE, immutable, invalidIf, missingIf, required } from '../../../../kube/api/validation/constraints.ts';
import { labelSelector } from '../../../../kube/api/validation/label-selector.ts';
import {
  at,
  define,
  derived,
  eachEntry,
  firstError,
  type Rule,
  type Update,
  updateValidator,
  validator,
  type Write,
  when,
  whenParent,
} from '../../../../kube/api/validation/rules.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { baselineMinor } from '../../../../lib/kubernetes-version.ts';
import { goPodSpec, goValue } from '../shared/go-value.ts';
import { jobSpec } from './job-spec.ts';
import { compileSelector, selectedTemplate } from './workloads.ts';

const UID_LABEL = 'batch.kubernetes.io/controller-uid';
const NAME_LABEL = 'batch.kubernetes.io/job-name';

const templateLabels = ({ spec }: Job) => spec.template.metadata?.labels ?? {};

/** The labels that keep a Job's pods apart from others. Jobs stored by old versions lack the prefixed ones. */
function generatedLabels({ object, old }: Write<Job>): Readonly<Record<string, string>> {
  const { uid = '', name = '' } = object.metadata;
  const prefixed = !old || [UID_LABEL, NAME_LABEL].every((key) => key in templateLabels(old));
  return { 'controller-uid': uid, 'job-name': name, ...(prefixed && { [UID_LABEL]: uid, [NAME_LABEL]: name }) };
}

const generatedSelector = define<JobSpec, Write<Job>>(() =>
  when(
    ({ manualSelector, selector }) => selector && !manualSelector,
    [
      at(
        'template.metadata.labels',
        derived(
          (_spec, _, write) => generatedLabels(write),
          eachEntry(
            [],
            firstError(
              missingIf(
                (_, key, { object }) => !(key in templateLabels(object)),
                (value) => `must be '${value}'`,
              ),
              invalidIf(
                (value, key, { object }) => templateLabels(object)[key] !== value,
                (value) => `must be '${value}'`,
                (_value, _, { object }) => templateLabels(object),
              ),
            ),
          ),
        ),
      ),
      {
        selector: invalidIf(
          (selector, _, write) => compileSelector(selector)?.matches(generatedLabels(write)) === false,
          '`selector` not auto-generated',
        ),
      },
    ],
  ),
);

const ownSpec = define<JobSpec>(() => [jobSpec, { selector: required(labelSelector), template: selectedTemplate }]);

/** The host name of an indexed Job's last pod. */
const longestHostname = ({ metadata, spec: { completionMode, completions = 0 } }: Job) =>
  completionMode === 'Indexed' && completions > 0 ? `${metadata.name || ''}-${completions - 1}` : undefined;

const job = define<Job, Write<Job>>(() => [
  // From 1.37, an update does not check the generated selector again.
  { spec: [whenParent((_, { old, minor = baselineMinor }) => !old || minor < 37, generatedSelector), ownSpec] },
  at(
    'metadata.name',
    derived(
      longestHostname,
      invalidIf(
        (hostname) => dns1123LabelProblems(hostname).length > 0,
        (hostname) => `will not able to create pod with invalid DNS label: ${hostname}`,
        (_, { metadata }) => metadata.name || '',
      ),
    ),
  ),
]);

export const validateJob = validator<Job>(() => job);

/** Suspended, with no pod running. */
function isIdle({ spec, status }: Job): boolean {
  const suspended = isConditionTrue(status.conditions, 'Suspended');
  return spec.suspend === true && (suspended === true || status.startTime === undefined) && !status.active;
}

/** The immutable part of an idle Job's pod spec. Scheduling fields and resources may change. */
function fixedWhileIdle(spec: PodSpec) {
  const withoutResources = (list?: readonly Container[]) => list?.map((one) => ({ ...one, resources: undefined }));
  return {
    ...spec,
    nodeSelector: undefined,
    tolerations: undefined,
    schedulingGates: undefined,
    affinity: { ...spec.affinity, nodeAffinity: undefined },
    containers: withoutResources(spec.containers),
    initContainers: withoutResources(spec.initContainers),
  };
}

const fixed = (field: keyof JobSpec): Rule<unknown, Update<Job>> => immutable(({ old }) => old.spec[field]);

// Kubernetes reports errors in the spec twice.
export const validateJobUpdate = updateValidator<Job>(() => [
  job,
  {
    spec: [
      ownSpec,
      {
        completions: whenParent(
          ({ completionMode }) => completionMode === 'Indexed',
          invalidIf(
            (count, { parallelism }, { old }) => count !== old.spec.completions && count !== parallelism,
            'can only be modified in tandem with spec.parallelism',
          ),
          fixed('completions'),
        ),
        selector: fixed('selector'),
        template: whenParent(
          (_, { old }) => isIdle(old),
          {
            spec: invalidIf(
              (spec, _, { old }) => !deepEqual(fixedWhileIdle(spec), fixedWhileIdle(old.spec.template.spec)),
              IMMUTABLE,
              (spec) => goPodSpec({ ...spec }),
            ),
          },
          immutable(
            ({ old }) => old.spec.template,
            (template) => goValue('PodTemplateSpec', template),
          ),
        ),
        completionMode: fixed('completionMode'),
        podFailurePolicy: immutable(
          ({ old }) => old.spec.podFailurePolicy,
          (policy) => goValue('PodFailurePolicy', policy),
        ),
        backoffLimitPerIndex: fixed('backoffLimitPerIndex'),
        managedBy: fixed('managedBy'),
        successPolicy: immutable(
          ({ old }) => old.spec.successPolicy,
          (policy) => goValue('SuccessPolicy', policy),
        ),
      },
    ],
  },
]);
