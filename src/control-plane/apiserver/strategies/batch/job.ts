import type { Job, JobSpec } from '../../../../kube/api/batch/v1.gen.ts';
import { setPodTemplateDefaults } from '../../../../kube/api/defaults/pod-spec-defaults.ts';
import { isConditionTrue } from '../../../../kube/api/machinery/conditions.ts';
import { labelValueProblems } from '../../../../kube/api/machinery/names.ts';
import type { KubeObject, Mutable } from '../../../../kube/api/machinery/resource.ts';
import { Path } from '../../../../kube/schema/errors/field-error.ts';
import { inKeyOrder } from '../../../../kube/schema/json/json.ts';
import { humanDuration } from '../../../../kube/schema/scalars/duration.ts';
import { timeToMs } from '../../../../kube/schema/scalars/time.ts';
import { withImmutableJobTemplate } from '../../validation/earlier-versions.ts';
import { withoutTolerated } from '../../validation/pods/tolerated.ts';
import { validateJob, validateJobUpdate } from '../../validation/workloads/batch.ts';
import { validateJobStatusUpdate } from '../../validation/workloads/job-status.ts';
import { dropDisabledTemplateFields } from '../core/disabled-fields.ts';
import { podTemplateWarnings } from '../core/pod-warnings.ts';
import { nameWarnings, specChanged } from '../core/workload-warnings.ts';
import { age, containersCells, selectorCell, since } from '../shared/cells.ts';
import { defineTemplated, specTemplate } from '../shared/define-templated.ts';
import { updateSpec, updateStatus } from '../shared/spec-and-status.ts';

const MAX_INT32 = 2 ** 31 - 1;

/** The status in an onPodConditions pattern defaults to True. */
export function setFailurePolicyDefaults(spec: Mutable<Job['spec']> | undefined): void {
  for (const rule of spec?.podFailurePolicy?.rules ?? []) {
    for (const pattern of rule.onPodConditions ?? []) pattern.status ||= 'True';
  }
}

function setJobSpecDefaults(spec: Mutable<Job['spec']>): void {
  if (spec.completions === undefined && spec.parallelism === undefined) spec.completions = 1;
  spec.parallelism ??= 1;
  spec.backoffLimit ??= spec.backoffLimitPerIndex === undefined ? 6 : MAX_INT32;
  spec.completionMode ??= 'NonIndexed';
  spec.suspend ??= false;
  spec.podReplacementPolicy ??= spec.podFailurePolicy ? 'Failed' : 'TerminatingOrFailed';
  spec.manualSelector ??= false;
  setFailurePolicyDefaults(spec);
  setPodTemplateDefaults(spec.template);
}

/** Generates a unique selector and the matching pod labels. */
function generateSelector({ metadata, spec }: Mutable<Job>): void {
  if (spec.manualSelector) return;
  const uid = metadata.uid ?? '';
  const wanted: Readonly<Record<string, string>> = {
    'batch.kubernetes.io/controller-uid': uid,
    'batch.kubernetes.io/job-name': metadata.name ?? '',
    'controller-uid': uid,
    'job-name': metadata.name ?? '',
  };
  spec.template.metadata ??= { name: '' };
  const template = spec.template.metadata;
  const given = template.labels;
  template.labels = inKeyOrder({ ...wanted, ...given });
  // The Job may share the template's label map.
  if (given && metadata.labels === given) metadata.labels = template.labels;
  const { matchLabels, ...rest } = spec.selector ?? {};
  const key = 'batch.kubernetes.io/controller-uid';
  spec.selector = { matchLabels: inKeyOrder({ [key]: uid, ...matchLabels }), ...rest };
}

/** A Job without labels shares the template's label map, so it also gets the generated selector labels. */
function inheritLabels({ metadata, spec }: Mutable<Job>): void {
  const labels = spec.template.metadata?.labels;
  if (labels && Object.keys(metadata.labels ?? {}).length === 0) metadata.labels = labels;
}

/** The request may have no template, so the labels come from the stored one. */
function updateJobStatus(job: Mutable<Job>, old: Job): void {
  updateStatus<Job>(job, old);
  // An update that completes a deletion is returned as it is, since it is never read from storage.
  if (!old.metadata.deletionTimestamp || job.metadata.finalizers?.length) inheritLabels(job);
}

const MANY_COMPLETIONS = 100_000;
const MANY_AT_ONCE = 10_000;

/** For a Job, or a CronJob whose Job template is at `path`. */
export function jobWarnings(object: KubeObject, old: KubeObject | undefined, spec: JobSpec, path: Path): string[] {
  const found = [...nameWarnings(object, old)];
  if (!specChanged(object, old)) return found;
  const { completionMode, completions = 0, parallelism = 0 } = spec;
  if (completionMode === 'Indexed' && completions > MANY_COMPLETIONS && parallelism > MANY_AT_ONCE) {
    const why =
      'In Indexed Jobs with a number of completions higher than 10^5 and a parallelism higher than 10^4, Kubernetes might not be able to track completedIndexes when a big number of indexes fail';
    found.push(`${path}: ${why}`);
  }
  return [...found, ...podTemplateWarnings(spec.template, path.child('template'))];
}

const has = ({ status }: Job, type: string): boolean => isConditionTrue(status.conditions, type);

function statusCell(job: Job): string {
  if (has(job, 'Complete')) return 'Complete';
  if (has(job, 'Failed')) return 'Failed';
  if (job.metadata.deletionTimestamp) return 'Terminating';
  for (const type of ['Suspended', 'FailureTarget', 'SuccessCriteriaMet']) if (has(job, type)) return type;
  return 'Running';
}

function completionsCell({ spec, status }: Job): string {
  const done = status.succeeded ?? 0;
  if (spec.completions !== undefined) return `${done}/${spec.completions}`;
  const { parallelism = 0 } = spec;
  return parallelism > 1 ? `${done}/1 of ${parallelism}` : `${done}/1`;
}

function durationCell({ startTime, completionTime }: Job['status'], now: number): string {
  if (!startTime) return '';
  return completionTime ? humanDuration(timeToMs(completionTime) - timeToMs(startTime)) : since(startTime, now);
}

/** https://kubernetes.io/docs/concepts/workloads/controllers/job/ */
export const job = defineTemplated<Job>(specTemplate, {
  setDefaults: (job) => {
    setJobSpecDefaults(job.spec);
    inheritLabels(job);
  },
  prepareForCreate: (job, context) => {
    job.metadata.generation = 1;
    job.status = {};
    generateSelector(job);
    dropDisabledTemplateFields(job.spec.template, undefined, context);
    // If the name is not a valid label value, report that only for the template's labels.
    if (labelValueProblems(job.metadata.name ?? '').length === 0) inheritLabels(job);
  },
  validateCreate: validateJob,
  prepareForUpdate: (job, old, context) => {
    dropDisabledTemplateFields(job.spec.template, old.spec.template, context);
    updateSpec<Job>(job, old);
  },
  validateUpdate: (job, old, context) => {
    const found = withoutTolerated(validateJobUpdate(job, old, context), old.spec.template.spec, context);
    return withImmutableJobTemplate(found, job, old, context);
  },
  subresources: { status: { prepareForUpdate: updateJobStatus, validateUpdate: validateJobStatusUpdate } },
  // The legacy default of batch/v1.
  defaultPropagation: 'orphan',
  deletionWarning:
    'child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress this warning',
  selectableFields: ({ status }) => ({ 'status.successful': String(status?.succeeded ?? 0) }),
  warnings: (job, old) => jobWarnings(job, old, job.spec, Path.of('spec')),
  tableCells: (job, now) => [
    job.metadata.name,
    statusCell(job),
    completionsCell(job),
    durationCell(job.status, now),
    age(job, now),
    ...containersCells(job.spec.template.spec?.containers),
    selectorCell(job.spec.selector),
  ],
});
