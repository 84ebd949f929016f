import type { StatefulSet } from '../../api/apps/v1.gen.ts';
import type { PodTemplateSpec, Volume } from '../../api/core/v1.gen.ts';
import {
  checkLabel1123,
  checkNonNegative,
  checkNotMoreThan100Percent,
  checkPositiveIntOrPercent,
  type FieldErrorList,
} from '../../api/validation/values.ts';
import { deepEqual } from '../../schema/equal.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { checkCollisions, checkCounts, checkMatches, checkReplicaSubcounts, checkSelector, isZero } from './apps.ts';
import { checkClaimSpec } from './persistent-volume-claim.ts';
import { checkPodTemplate, checkRestartAlways, checkTemplateMetadata } from './pod-spec.ts';

const SPEC = Path.of('spec');
const STATUS = Path.of('status');
const TEMPLATE = SPEC.child('template');
const SELECTOR = SPEC.child('selector');

export function validateStatefulSet({ spec }: StatefulSet): FieldErrorList {
  const found: FieldErrorList = [];
  checkStatefulSet(spec, true, found);
  return found;
}

/** `whole`: also what cannot change later on. */
function checkStatefulSet(spec: StatefulSet['spec'], whole: boolean, found: FieldErrorList): void {
  const management: string = spec.podManagementPolicy ?? '';
  if (management === '') found.push(fieldErrors.required(SPEC.child('podManagementPolicy')));
  else if (management !== 'OrderedReady' && management !== 'Parallel') {
    const why = "must be 'OrderedReady' or 'Parallel'";
    found.push(fieldErrors.invalid(SPEC.child('podManagementPolicy'), management, why));
  }
  checkUpdateStrategy(spec.updateStrategy, found);
  const retention = spec.persistentVolumeClaimRetentionPolicy;
  for (const when of ['whenDeleted', 'whenScaled'] as const) {
    const policy = retention?.[when];
    if (policy === 'Retain' || policy === 'Delete') continue;
    const at = SPEC.child('persistentVolumeClaimRetentionPolicy', when);
    found.push(fieldErrors.notSupported(at, policy ?? '', ['Retain', 'Delete']));
  }
  for (const [i, claim] of (whole ? (spec.volumeClaimTemplates ?? []) : []).entries()) {
    checkClaimSpec(claim.spec, SPEC.child('volumeClaimTemplates').index(i).child('spec'), found);
  }
  checkCounts({ replicas: spec.replicas, minReadySeconds: spec.minReadySeconds }, SPEC, found);
  if (spec.ordinals) checkNonNegative(spec.ordinals.start, SPEC.child('ordinals'), 'start', found);
  if (whole && spec.serviceName) checkLabel1123(spec.serviceName, SPEC.child('serviceName'), found);
  const selector = checkSelector(spec.selector, 'statefulset', found);
  if (!selector) found.push(fieldErrors.invalid(SELECTOR, spec.selector, ''));
  else {
    checkMatches(spec.template, selector, found);
    const template = asMade(spec);
    checkPodTemplate(template, TEMPLATE, found);
    // Its metadata is looked at twice.
    checkTemplateMetadata(template, TEMPLATE, found);
  }
  checkRestartAlways(spec.template, 'StatefulSet', TEMPLATE, found);
}

/** The template as pods are made from it: they have their own host names, and volumes for the claims. */
function asMade({ template, volumeClaimTemplates }: StatefulSet['spec']): PodTemplateSpec {
  const { subdomain: _s, hostname: _h, ...spec } = template.spec;
  const claims = new Map<string, Volume>();
  for (const { metadata } of volumeClaimTemplates ?? []) {
    const name = metadata?.name ?? '';
    claims.set(name, { name, persistentVolumeClaim: { claimName: name } });
  }
  if (claims.size === 0) return { ...template, spec };
  const others = (spec.volumes ?? []).filter(({ name }) => !claims.has(name));
  return { ...template, spec: { ...spec, volumes: [...claims.values(), ...others] } };
}

function checkUpdateStrategy(strategy: StatefulSet['spec']['updateStrategy'], found: FieldErrorList): void {
  const path = SPEC.child('updateStrategy');
  const { rollingUpdate } = strategy;
  const type: string = strategy.type ?? '';
  const shown = {
    Type: type,
    RollingUpdate: rollingUpdate ? { Partition: rollingUpdate.partition ?? 0, MaxUnavailable: null } : null,
  };
  if (type === '') found.push(fieldErrors.required(path));
  else if (type === 'OnDelete') {
    if (rollingUpdate) {
      const why = `only allowed for updateStrategy 'RollingUpdate'`;
      found.push(fieldErrors.invalid(path.child('rollingUpdate'), shown.RollingUpdate, why));
    }
  } else if (type === 'RollingUpdate') {
    if (!rollingUpdate) return;
    const at = path.child('rollingUpdate');
    checkNonNegative(rollingUpdate.partition, at, 'partition', found);
    const { maxUnavailable } = rollingUpdate;
    if (maxUnavailable === undefined) return;
    checkPositiveIntOrPercent(maxUnavailable, at.child('maxUnavailable'), found);
    if (isZero(maxUnavailable)) {
      found.push(fieldErrors.invalid(at.child('maxUnavailable'), maxUnavailable, 'cannot be 0'));
    }
    checkNotMoreThan100Percent(maxUnavailable, at.child('maxUnavailable'), found);
  } else found.push(fieldErrors.invalid(path, shown, "must be 'RollingUpdate' or 'OnDelete'"));
}

/** The fields of a StatefulSet that follow its pods around for life are fixed. */
export function validateStatefulSetUpdate(statefulSet: StatefulSet, old: StatefulSet): FieldErrorList {
  const found: FieldErrorList = [];
  checkStatefulSet(statefulSet.spec, false, found);
  const changeable = {
    replicas: undefined,
    template: undefined,
    updateStrategy: undefined,
    minReadySeconds: undefined,
    ordinals: undefined,
    revisionHistoryLimit: undefined,
    persistentVolumeClaimRetentionPolicy: undefined,
  };
  if (!deepEqual({ ...statefulSet.spec, ...changeable }, { ...old.spec, ...changeable })) {
    const why =
      "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden";
    found.push(fieldErrors.forbidden(SPEC, why));
  }
  return found;
}

export function validateStatefulSetStatusUpdate({ status }: StatefulSet, { status: old }: StatefulSet): FieldErrorList {
  const found: FieldErrorList = [];
  const parts = ['readyReplicas', 'currentReplicas', 'updatedReplicas', 'availableReplicas'] as const;
  for (const name of ['replicas', ...parts, 'observedGeneration', 'collisionCount'] as const) {
    checkNonNegative(status[name], STATUS, name, found);
  }
  checkReplicaSubcounts(status, parts, 'status.readyReplicas', found);
  checkCollisions(status.collisionCount, old.collisionCount, found);
  return found;
}
