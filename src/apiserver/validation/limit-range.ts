import type { LimitRange, LimitRangeItem } from '../../api/core/v1.gen.ts';
import { qualifiedNameProblems } from '../../api/names.ts';
import { quantityOf } from '../../api/pod-resources.ts';
import { checkContainerResourceName, checkResourceName, mayOvercommit } from '../../api/validation/resources.ts';
import { addAll, type FieldErrorList } from '../../api/validation/values.ts';
import { fieldErrors, Path } from '../../schema/field-error.ts';
import { compareQuantities, quantityNumber } from '../../schema/quantity.ts';

const LIMITS = Path.of('spec', 'limits');
const limitTypes = ['Pod', 'Container', 'PersistentVolumeClaim'];
type List = 'max' | 'min' | 'default' | 'defaultRequest' | 'maxLimitRequestRatio';

/** https://kubernetes.io/docs/concepts/policy/limit-range/ */
export function validateLimitRange({ spec }: LimitRange): FieldErrorList {
  const found: FieldErrorList = [];
  const types = new Set<string>();
  for (const [i, item] of (spec.limits ?? []).entries()) {
    const { type } = item;
    const at = LIMITS.index(i);
    const problems = qualifiedNameProblems(type);
    addAll(found, at.child('type'), type, problems);
    if (problems.length === 0 && !type.includes('/') && !limitTypes.includes(type)) {
      found.push(fieldErrors.invalid(at.child('type'), type, 'must be a standard limit type or fully qualified'));
    }
    if (types.has(type)) found.push(fieldErrors.duplicate(at.child('type'), type));
    types.add(type);
    checkLimit(item, at, found);
  }
  return found;
}

function checkLimit(item: LimitRangeItem, path: Path, found: FieldErrorList): void {
  const names = new Set<string>();
  const checkNames = (list: List): void => {
    for (const name of Object.keys(item[list] ?? {})) {
      names.add(name);
      const at = path.child(list).key(name);
      if (item.type === 'Pod' || item.type === 'Container') checkContainerResourceName(name, at, found);
      else checkResourceName(name, at, found);
    }
  };
  checkNames('max');
  checkNames('min');
  for (const list of ['default', 'defaultRequest'] as const) {
    if (item.type !== 'Pod') checkNames(list);
    else if (item[list])
      found.push(fieldErrors.forbidden(path.child(list), "may not be specified when `type` is 'Pod'"));
  }
  if (item.type === 'PersistentVolumeClaim' && !item.min?.storage && !item.max?.storage) {
    const why = 'either minimum or maximum storage value is required, but neither was provided';
    found.push(fieldErrors.required(path.child('limits'), why));
  }
  checkNames('maxLimitRequestRatio');
  for (const name of names) checkAmounts(item, name, path, found);
}

/** min <= defaultRequest <= default <= max, and the ratio within what min and max allow. */
function checkAmounts(item: LimitRangeItem, name: string, path: Path, found: FieldErrorList): void {
  const amount = (list: List): string | undefined => quantityOf(item[list] ?? {}, name);
  const ofPods = item.type === 'Pod';
  const [min, max, ratio] = [amount('min'), amount('max'), amount('maxLimitRequestRatio')];
  const [limit, request] = ofPods ? [] : [amount('default'), amount('defaultRequest')];
  const wrong = (list: List, shown: string, why: string): void => {
    found.push(fieldErrors.invalid(path.child(list).key(name), shown, why));
  };
  const isMore = (a: string, b: string): boolean => compareQuantities(a, b) > 0;
  if (min && max && isMore(min, max)) wrong('min', min, `min value ${min} is greater than max value ${max}`);
  if (request && min && isMore(min, request)) {
    wrong('defaultRequest', request, `min value ${min} is greater than default request value ${request}`);
  }
  if (request && max && isMore(request, max)) {
    wrong('defaultRequest', request, `default request value ${request} is greater than max value ${max}`);
  }
  if (request && limit && isMore(request, limit)) {
    wrong('defaultRequest', request, `default request value ${request} is greater than default limit value ${limit}`);
  }
  // Of the default, Kubernetes shows what it is held against.
  if (limit && min && isMore(min, limit)) {
    wrong('default', min, `min value ${min} is greater than default value ${limit}`);
  }
  if (limit && max && isMore(limit, max)) {
    wrong('default', max, `default value ${limit} is greater than max value ${max}`);
  }
  if (ratio && isMore('1', ratio)) wrong('maxLimitRequestRatio', ratio, `ratio ${ratio} is less than 1`);
  const most = min && max ? quantityNumber(max) / quantityNumber(min) : undefined;
  if (ratio && most !== undefined && quantityNumber(ratio) > most) {
    wrong('maxLimitRequestRatio', ratio, `ratio ${ratio} is greater than max/min = ${most.toFixed(6)}`);
  }
  if (limit && request && !mayOvercommit(name) && compareQuantities(limit, request) !== 0) {
    const why = `default value ${limit} must equal to defaultRequest value ${request} in ${name}`;
    wrong('defaultRequest', request, why);
  }
}
