import type { PodSchedulingGroup } from '../../api/core/v1.gen.ts';
import type { PodGroup, PodGroupSchedulingPolicy, Workload } from '../../api/scheduling/v1alpha2.gen.ts';
import {
  addAll,
  checkImmutable,
  checkLabel1123,
  checkSubdomain,
  type FieldErrorList,
} from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { pathSegment } from '../metadata/names.ts';
import { checkMetaConditions } from './conditions.ts';

const SPEC = Path.of('spec');
const MAX_TEMPLATES = 8;

export function validateWorkload({ spec }: Workload): FieldErrorList {
  const found: FieldErrorList = [];
  const { controllerRef, podGroupTemplates = [] } = spec;
  if (controllerRef) {
    const at = SPEC.child('controllerRef');
    if (controllerRef.apiGroup) checkSubdomain(controllerRef.apiGroup, at.child('apiGroup'), found);
    checkPathSegment(controllerRef.kind, at.child('kind'), found);
    checkPathSegment(controllerRef.name, at.child('name'), found);
  }
  const templates = SPEC.child('podGroupTemplates');
  if (podGroupTemplates.length === 0) found.push(fieldErrors.required(templates));
  if (podGroupTemplates.length > MAX_TEMPLATES) {
    found.push(fieldErrors.tooMany(templates, podGroupTemplates.length, MAX_TEMPLATES));
    return found;
  }
  const names = new Set<string>();
  for (const [i, { name, schedulingPolicy }] of podGroupTemplates.entries()) {
    const at = templates.index(i);
    if (names.has(name)) found.push(fieldErrors.duplicate(at, { name }));
    names.add(name);
    if (!name) found.push(fieldErrors.required(at.child('name')));
    else checkLabel1123(name, at.child('name'), found);
    checkPolicy(schedulingPolicy, at.child('schedulingPolicy'), found);
  }
  return found;
}

export function validateWorkloadUpdate({ spec }: Workload, old: Workload): FieldErrorList {
  const found: FieldErrorList = [];
  checkImmutable(spec.controllerRef, old.spec.controllerRef, SPEC.child('controllerRef'), found, null);
  checkImmutable(spec.podGroupTemplates, old.spec.podGroupTemplates, SPEC.child('podGroupTemplates'), found, null);
  return found;
}

export function validatePodGroup({ spec }: PodGroup): FieldErrorList {
  const found: FieldErrorList = [];
  const { podGroupTemplateRef } = spec;
  if (podGroupTemplateRef) {
    const at = SPEC.child('podGroupTemplateRef');
    const { workload } = podGroupTemplateRef;
    if (workload) {
      const { workloadName, podGroupTemplateName } = workload;
      const of = at.child('workload');
      if (!workloadName) found.push(fieldErrors.required(of.child('workloadName')));
      else checkSubdomain(workloadName, of.child('workloadName'), found);
      if (!podGroupTemplateName) found.push(fieldErrors.required(of.child('podGroupTemplateName')));
      else checkLabel1123(podGroupTemplateName, of.child('podGroupTemplateName'), found);
    } else found.push(fieldErrors.invalid(at, '', 'must specify one of: `workload`'));
  }
  checkPolicy(spec.schedulingPolicy, SPEC.child('schedulingPolicy'), found);
  return found;
}

export function validatePodGroupUpdate({ spec }: PodGroup, old: PodGroup): FieldErrorList {
  const found: FieldErrorList = [];
  checkImmutable(
    spec.podGroupTemplateRef,
    old.spec.podGroupTemplateRef,
    SPEC.child('podGroupTemplateRef'),
    found,
    null,
  );
  checkImmutable(spec.schedulingPolicy, old.spec.schedulingPolicy, SPEC.child('schedulingPolicy'), found, null);
  return found;
}

export function validatePodGroupStatusUpdate({ status }: PodGroup): FieldErrorList {
  const found: FieldErrorList = [];
  checkMetaConditions(status.conditions, Path.of('status', 'conditions'), found);
  return found;
}

/** Of pods: which group they are of. */
export function checkSchedulingGroup({ podGroupName }: PodSchedulingGroup, path: Path, found: FieldErrorList): void {
  if (podGroupName === undefined) found.push(fieldErrors.required(path, 'must specify one of: `podGroupName`'));
  else checkSubdomain(podGroupName, path.child('podGroupName'), found);
}

function checkPolicy({ basic, gang }: PodGroupSchedulingPolicy, path: Path, found: FieldErrorList): void {
  if (!basic && !gang) found.push(fieldErrors.invalid(path, '', 'must specify one of: `basic`, `gang`'));
  if (basic && gang) {
    found.push(fieldErrors.invalid(path, '{basic, gang}', 'must specify exactly one of: `basic`, `gang`'));
  }
  if (!gang) return;
  const at = path.child('gang', 'minCount');
  if (!gang.minCount) found.push(fieldErrors.required(at));
  else if (gang.minCount < 1) {
    found.push(fieldErrors.invalid(at, gang.minCount, 'must be greater than or equal to 1'));
  }
}

function checkPathSegment(value: string, path: Path, found: FieldErrorList): void {
  if (!value) found.push(fieldErrors.required(path));
  else addAll(found, path, value, pathSegment(value, false));
}
