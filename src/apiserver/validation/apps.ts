import type { ControllerRevision, DaemonSet, Deployment, ReplicaSet } from '../../api/apps/v1.gen.ts';
import type { PodTemplateSpec, ReplicationController } from '../../api/core/v1.gen.ts';
import { labelSelector, labelSet, type Selector, SelectorError } from '../../api/labels.ts';
import type { LabelSelector } from '../../api/meta/v1.gen.ts';
import { checkLabelSelector } from '../../api/validation/label-selector.ts';
import {
  checkImmutable,
  checkNonNegative,
  checkNotMoreThan100Percent,
  checkPositiveIntOrPercent,
  type FieldErrorList,
} from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { asGiven } from '../../schema/given-empty.ts';
import { isJsonObject } from '../../schema/json.ts';
import { legacyNumber, ROLLBACK_TO } from './legacy-annotations.ts';
import { checkPodTemplate, checkRestartAlways, checkRestartAlwaysTemplate } from './pod-spec.ts';

const SPEC = Path.of('spec');
const STATUS = Path.of('status');
const TEMPLATE = SPEC.child('template');
const SELECTOR = SPEC.child('selector');
const NO_MATCH = '`selector` does not match template `labels`';

/** Undefined where the selector is none; complaints about its parts are another's. */
export function compile(selector: LabelSelector | undefined): Selector | undefined {
  try {
    return labelSelector(selector);
  } catch (error) {
    if (error instanceof SelectorError) return undefined;
    throw error;
  }
}

const isEmpty = ({ matchLabels, matchExpressions }: LabelSelector): boolean =>
  Object.keys(matchLabels ?? {}).length === 0 && !matchExpressions?.length;

/** The selector, which has to be there and to select something, compiled; undefined where it is none. */
export function checkSelector(
  selector: LabelSelector | undefined,
  kind: string,
  found: FieldErrorList,
): Selector | undefined {
  if (!selector) found.push(fieldErrors.required(SELECTOR));
  else {
    checkLabelSelector(selector, SELECTOR, found);
    if (isEmpty(selector)) {
      found.push(fieldErrors.invalid(SELECTOR, selector, `empty selector is invalid for ${kind}`));
    }
  }
  return compile(selector ?? undefined);
}

export function checkMatches(
  { metadata }: PodTemplateSpec,
  selector: Selector | undefined,
  found: FieldErrorList,
): void {
  if (!selector || selector.everything || selector.matches(metadata?.labels)) return;
  found.push(fieldErrors.invalid(TEMPLATE.child('metadata', 'labels'), asGiven(metadata, 'labels'), NO_MATCH));
}

export function checkCounts(
  counts: Readonly<Record<string, number | undefined>>,
  path: Path,
  found: FieldErrorList,
): void {
  for (const [name, value] of Object.entries(counts)) checkNonNegative(value, path, name, found);
}

/** Whether an int-or-percent stands for nothing, as all texts do that are neither. */
export const isZero = (value: number | string | undefined): boolean =>
  value === undefined ||
  (typeof value === 'number'
    ? value === 0
    : !/^(?:[0-9]+%|[+-]?[0-9]+)$/.test(value) || Number.parseInt(value, 10) === 0);

export function validateDeployment(deployment: Deployment): FieldErrorList {
  const { spec } = deployment;
  const found: FieldErrorList = [];
  checkCounts({ replicas: spec.replicas }, SPEC, found);
  const selector = checkSelector(spec.selector, 'deployment', found);
  if (!selector) found.push(fieldErrors.invalid(SELECTOR, spec.selector, 'invalid label selector'));
  else {
    checkMatches(spec.template, selector, found);
    checkRestartAlwaysTemplate(spec.template, 'ReplicaSet', TEMPLATE, found);
  }
  checkStrategy(spec.strategy, found);
  checkCounts({ minReadySeconds: spec.minReadySeconds, revisionHistoryLimit: spec.revisionHistoryLimit }, SPEC, found);
  checkCounts({ version: legacyNumber(deployment, ROLLBACK_TO) }, SPEC.child('rollback'), found);
  const deadline = spec.progressDeadlineSeconds;
  if (deadline !== undefined) {
    checkCounts({ progressDeadlineSeconds: deadline }, SPEC, found);
    if (deadline <= (spec.minReadySeconds ?? 0)) {
      const why = 'must be greater than minReadySeconds';
      found.push(fieldErrors.invalid(SPEC.child('progressDeadlineSeconds'), deadline, why));
    }
  }
  return found;
}

function checkStrategy({ type, rollingUpdate }: Deployment['spec']['strategy'], found: FieldErrorList): void {
  const path = SPEC.child('strategy');
  const at = path.child('rollingUpdate');
  if (type === 'Recreate') {
    if (rollingUpdate) {
      const why = "may not be specified when strategy `type` is 'Recreate'";
      found.push(fieldErrors.forbidden(at, why));
    }
  } else if (type === 'RollingUpdate') {
    const { maxUnavailable = 0, maxSurge = 0 } = rollingUpdate ?? {};
    checkPositiveIntOrPercent(maxUnavailable, at.child('maxUnavailable'), found);
    checkPositiveIntOrPercent(maxSurge, at.child('maxSurge'), found);
    if (isZero(maxUnavailable) && isZero(maxSurge)) {
      const why = 'may not be 0 when `maxSurge` is 0';
      found.push(fieldErrors.invalid(at.child('maxUnavailable'), maxUnavailable, why));
    }
    checkNotMoreThan100Percent(maxUnavailable, at.child('maxUnavailable'), found);
  } else {
    const shown = {
      Type: type,
      RollingUpdate: rollingUpdate
        ? { MaxUnavailable: rollingUpdate.maxUnavailable ?? 0, MaxSurge: rollingUpdate.maxSurge ?? 0 }
        : null,
    };
    found.push(fieldErrors.notSupported(path, shown, ['Recreate', 'RollingUpdate']));
  }
}

export function validateDeploymentUpdate(deployment: Deployment, old: Deployment): FieldErrorList {
  const found = validateDeployment(deployment);
  checkImmutable(deployment.spec.selector, old.spec.selector, SELECTOR, found);
  return found;
}

export function validateDeploymentStatusUpdate({ status }: Deployment, { status: old }: Deployment): FieldErrorList {
  const found: FieldErrorList = [];
  const parts = ['updatedReplicas', 'readyReplicas', 'availableReplicas'] as const;
  for (const name of [
    'observedGeneration',
    'replicas',
    ...parts,
    'unavailableReplicas',
    'terminatingReplicas',
    'collisionCount',
  ] as const) {
    checkNonNegative(status[name], STATUS, name, found);
  }
  checkReplicaSubcounts(status, parts, 'readyReplicas', found);
  checkCollisions(status.collisionCount, old.collisionCount, found);
  return found;
}

export function checkCollisions(count: number | undefined, before: number | undefined, found: FieldErrorList): void {
  // Nothing is less than nothing, but for a count that was there and is gone.
  if (before === undefined || (count !== undefined && count >= before)) return;
  found.push(fieldErrors.invalid(STATUS.child('collisionCount'), count ?? 0, 'cannot be decremented'));
}

interface ReplicaCounts {
  readonly replicas?: number;
  readonly fullyLabeledReplicas?: number;
  readonly readyReplicas?: number;
  readonly updatedReplicas?: number;
  readonly currentReplicas?: number;
  readonly availableReplicas?: number;
  readonly terminatingReplicas?: number;
  readonly observedGeneration?: number;
}

/** No more of anything than there are. */
export function checkReplicaSubcounts(
  status: ReplicaCounts,
  parts: readonly (keyof ReplicaCounts)[],
  ready: string,
  found: FieldErrorList,
): void {
  const { replicas = 0, readyReplicas = 0, availableReplicas = 0 } = status;
  for (const name of parts) {
    const value = status[name] ?? 0;
    if (value > replicas) {
      found.push(fieldErrors.invalid(STATUS.child(name), value, 'cannot be greater than status.replicas'));
    }
  }
  if (availableReplicas > readyReplicas) {
    const why = `cannot be greater than ${ready}`;
    found.push(fieldErrors.invalid(STATUS.child('availableReplicas'), availableReplicas, why));
  }
}

export function validateReplicaSet({ spec }: ReplicaSet): FieldErrorList {
  const found: FieldErrorList = [];
  checkCounts({ replicas: spec.replicas, minReadySeconds: spec.minReadySeconds }, SPEC, found);
  const selector = checkSelector(spec.selector, 'deployment', found);
  if (!selector) found.push(fieldErrors.invalid(SELECTOR, spec.selector, 'invalid label selector'));
  else if (!spec.template) found.push(fieldErrors.required(TEMPLATE));
  else {
    checkMatches(spec.template, selector, found);
    checkRestartAlwaysTemplate(spec.template, 'ReplicaSet', TEMPLATE, found);
  }
  return found;
}

export function validateReplicaSetUpdate(replicaSet: ReplicaSet, old: ReplicaSet): FieldErrorList {
  const found = validateReplicaSet(replicaSet);
  checkImmutable(replicaSet.spec.selector, old.spec.selector, SELECTOR, found);
  return found;
}

/** Of ReplicaSets and ReplicationControllers. */
export function validateReplicaStatusUpdate({ status }: { readonly status: ReplicaCounts }): FieldErrorList {
  const found: FieldErrorList = [];
  const parts = ['fullyLabeledReplicas', 'readyReplicas', 'availableReplicas'] as const;
  for (const name of ['replicas', ...parts, 'observedGeneration', 'terminatingReplicas'] as const) {
    checkNonNegative(status[name], STATUS, name, found);
  }
  checkReplicaSubcounts(status, parts, 'readyReplicas', found);
  return found;
}

export function validateReplicationController({ spec }: ReplicationController): FieldErrorList {
  const found: FieldErrorList = [];
  checkCounts({ minReadySeconds: spec.minReadySeconds }, SPEC, found);
  const selector = labelSet(spec.selector);
  if (selector.everything) found.push(fieldErrors.required(SELECTOR));
  checkCounts({ replicas: spec.replicas }, SPEC, found);
  if (!spec.template) found.push(fieldErrors.required(TEMPLATE));
  else {
    checkMatches(spec.template, selector, found);
    checkRestartAlwaysTemplate(spec.template, 'ReplicationController', TEMPLATE, found);
  }
  return found;
}

export function validateDaemonSet({ spec }: DaemonSet): FieldErrorList {
  const found: FieldErrorList = [];
  checkLabelSelector(spec.selector, SELECTOR, found);
  checkMatches(spec.template, compile(spec.selector), found);
  if (spec.selector && isEmpty(spec.selector)) {
    found.push(fieldErrors.invalid(SELECTOR, spec.selector, 'empty selector is invalid for daemonset'));
  }
  checkPodTemplate(spec.template, TEMPLATE, found);
  checkRestartAlways(spec.template, 'DaemonSet', TEMPLATE, found);
  checkCounts({ minReadySeconds: spec.minReadySeconds }, SPEC, found);
  const { type, rollingUpdate } = spec.updateStrategy;
  const path = SPEC.child('updateStrategy');
  if (type === 'RollingUpdate') {
    const { maxUnavailable = 0, maxSurge = 0 } = rollingUpdate ?? {};
    const at = path.child('rollingUpdate');
    checkPositiveIntOrPercent(maxUnavailable, at.child('maxUnavailable'), found);
    checkPositiveIntOrPercent(maxSurge, at.child('maxSurge'), found);
    checkNotMoreThan100Percent(maxUnavailable, at.child('maxUnavailable'), found);
    checkNotMoreThan100Percent(maxSurge, at.child('maxSurge'), found);
    if (!isZero(maxUnavailable) && !isZero(maxSurge)) {
      const why = 'may not be set when maxUnavailable is non-zero';
      found.push(fieldErrors.invalid(at.child('maxSurge'), maxSurge, why));
    } else if (isZero(maxUnavailable) && isZero(maxSurge)) {
      found.push(fieldErrors.required(at.child('maxUnavailable'), 'cannot be 0 when maxSurge is 0'));
    }
  } else if (type !== 'OnDelete') {
    const shown = {
      Type: type,
      RollingUpdate: rollingUpdate
        ? { MaxUnavailable: rollingUpdate.maxUnavailable ?? 0, MaxSurge: rollingUpdate.maxSurge ?? 0 }
        : null,
    };
    found.push(fieldErrors.notSupported(path, shown, ['RollingUpdate', 'OnDelete']));
  }
  checkCounts({ revisionHistoryLimit: spec.revisionHistoryLimit }, SPEC, found);
  return found;
}

export function validateDaemonSetUpdate(daemonSet: DaemonSet, old: DaemonSet): FieldErrorList {
  const found: FieldErrorList = [];
  checkImmutable(daemonSet.spec.selector, old.spec.selector, SELECTOR, found);
  return [...found, ...validateDaemonSet(daemonSet)];
}

export function validateDaemonSetStatusUpdate({ status }: DaemonSet, { status: old }: DaemonSet): FieldErrorList {
  const found: FieldErrorList = [];
  for (const name of [
    'currentNumberScheduled',
    'numberMisscheduled',
    'desiredNumberScheduled',
    'numberReady',
    'observedGeneration',
    'updatedNumberScheduled',
    'numberAvailable',
    'numberUnavailable',
    'collisionCount',
  ] as const) {
    checkNonNegative(status[name], STATUS, name, found);
  }
  checkCollisions(status.collisionCount, old.collisionCount, found);
  return found;
}

export function validateControllerRevision({ data, revision }: ControllerRevision): FieldErrorList {
  const found: FieldErrorList = [];
  checkNonNegative(revision, Path.root, 'revision', found);
  const at = Path.of('data');
  if (data === undefined || data === null) found.push(fieldErrors.required(at, 'data is mandatory'));
  else if (!isJsonObject(data)) {
    found.push(fieldErrors.required(at, 'data must be a valid JSON object'));
  }
  return found;
}

export function validateControllerRevisionUpdate(
  { data, revision }: ControllerRevision,
  old: ControllerRevision,
): FieldErrorList {
  const found: FieldErrorList = [];
  checkNonNegative(revision, Path.root, 'revision', found);
  checkImmutable(data, old.data, Path.of('data'), found);
  return found;
}
