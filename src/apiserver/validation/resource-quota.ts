import type { ResourceQuota } from '../../api/core/v1.gen.ts';
import { checkQuantity, checkQuotaResourceName, isStandardQuota } from '../../api/validation/resources.ts';
import type { FieldErrorList } from '../../api/validation/values.ts';
import { deepEqual } from '../../schema/equal.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { asGiven } from '../../schema/given-empty.ts';

const SPEC = Path.of('spec');

const scopes = [
  'Terminating',
  'NotTerminating',
  'BestEffort',
  'NotBestEffort',
  'PriorityClass',
  'CrossNamespacePodAffinity',
  'VolumeAttributesClass',
];
const contradictions = [
  ['BestEffort', 'NotBestEffort'],
  ['Terminating', 'NotTerminating'],
] as const;

const MISPLACED = 'unsupported scope applied to resource';
/** Scopes that pods are in or not. */
const existing = ['BestEffort', 'NotBestEffort', 'Terminating', 'NotTerminating', 'CrossNamespacePodAffinity'];
const ofPods = /^(?:pods|(?:requests\.|limits\.)?(?:cpu|memory))$/;

/** Whether what a scope selects has any of a resource. */
function counts(scope: string, resource: string): boolean {
  if (scope === 'BestEffort') return resource === 'pods';
  if (scope === 'VolumeAttributesClass') {
    return resource === 'persistentvolumeclaims' || resource === 'requests.storage';
  }
  return !scopes.includes(scope) || ofPods.test(resource);
}

const goScopes = (selector: ResourceQuota['spec']['scopeSelector']): object => ({
  MatchExpressions: (selector?.matchExpressions ?? []).map((requirement) => ({
    ScopeName: requirement.scopeName,
    Operator: requirement.operator ?? '',
    Values: asGiven(requirement, 'values'),
  })),
});

export function validateResourceQuota({ spec }: ResourceQuota): FieldErrorList {
  const found: FieldErrorList = [];
  for (const [name, amount] of Object.entries(spec.hard ?? {})) {
    const at = SPEC.child('hard').key(name);
    checkQuotaResourceName(name, at, found);
    checkQuantity(name, amount, at, found);
  }
  const given: readonly string[] = spec.scopes ?? [];
  const names = Object.keys(spec.hard ?? {}).filter(isStandardQuota);
  const misplaced = (scope: string): readonly string[] => names.filter((name) => !counts(scope, name));
  for (const scope of given) {
    if (!scopes.includes(scope)) found.push(fieldErrors.invalid(SPEC.child('scopes'), given, 'unsupported scope'));
    for (const _ of misplaced(scope)) found.push(fieldErrors.invalid(SPEC.child('scopes'), given, MISPLACED));
  }
  for (const [a, b] of contradictions) {
    if (!given.includes(a) || !given.includes(b)) continue;
    found.push(fieldErrors.invalid(SPEC.child('scopes'), given, 'conflicting scopes'));
  }
  const at = SPEC.child('scopeSelector', 'matchExpressions');
  const selected = new Set<string>();
  for (const { scopeName, operator, values = [] } of spec.scopeSelector?.matchExpressions ?? []) {
    selected.add(scopeName);
    if (!scopes.includes(scopeName)) {
      found.push(fieldErrors.invalid(at.child('scopeName'), scopeName, 'unsupported scope'));
    }
    for (const _ of misplaced(scopeName)) found.push(fieldErrors.invalid(at, goScopes(spec.scopeSelector), MISPLACED));
    if (operator !== 'Exists' && existing.includes(scopeName)) {
      const why =
        "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity";
      found.push(fieldErrors.invalid(at.child('operator'), operator ?? '', why));
    }
    if (operator === 'In' || operator === 'NotIn') {
      if (values.length === 0) {
        const why = "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector";
        found.push(fieldErrors.required(at.child('values'), why));
      }
    } else if (operator === 'Exists' || operator === 'DoesNotExist') {
      if (values.length > 0) {
        const why = "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector";
        found.push(fieldErrors.invalid(at.child('values'), values, why));
      }
    } else found.push(fieldErrors.invalid(at.child('operator'), operator ?? '', 'not a valid selector operator'));
  }
  for (const [a, b] of contradictions) {
    if (!selected.has(a) || !selected.has(b)) continue;
    found.push(fieldErrors.invalid(at, asGiven(spec, 'scopes'), 'conflicting scopes'));
  }
  return found;
}

export function validateResourceQuotaStatusUpdate({ status }: ResourceQuota): FieldErrorList {
  const found: FieldErrorList = [];
  for (const list of ['hard', 'used'] as const) {
    for (const [name, amount] of Object.entries(status?.[list] ?? {})) {
      const at = Path.of('status', list).key(name);
      checkQuotaResourceName(name, at, found);
      checkQuantity(name, amount, at, found);
    }
  }
  return found;
}

export function validateResourceQuotaUpdate(quota: ResourceQuota, old: ResourceQuota): FieldErrorList {
  const found = validateResourceQuota(quota);
  const set = (list: readonly string[] | undefined): string[] => [...new Set(list ?? [])].sort();
  if (!deepEqual(set(quota.spec.scopes), set(old.spec.scopes))) {
    found.push(fieldErrors.invalid(SPEC.child('scopes'), asGiven(quota.spec, 'scopes'), 'field is immutable'));
  }
  return found;
}
