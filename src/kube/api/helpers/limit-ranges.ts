import { deepEqual } from '../../schema/json/equal.ts';
import { canonicalQuantity, quantityMilliValue, quantityValue } from '../../schema/scalars/quantity.ts';
import type { LimitRange, LimitRangeItem, PersistentVolumeClaim, PodSpec } from '../core/v1.gen.ts';
import { containerTotals, quantityOf, type ResourceList } from './pod-resources.ts';

/** The bounds that a pod breaks. It must have its defaults already. Amounts that `old` has too are not checked. */
export const podViolations = (range: LimitRange, spec: PodSpec, old?: PodSpec): Iterable<string> =>
  violations(range, podSubjects(spec), old && podSubjects(old));

export const claimViolations = (
  range: LimitRange,
  claim: PersistentVolumeClaim,
  old?: PersistentVolumeClaim,
): Iterable<string> => violations(range, claimSubjects(claim), old && claimSubjects(old));

/** The resources of a pod, container or claim that a LimitRange item applies to. */
interface Subject {
  readonly requests: ResourceList;
  /** Undefined for a claim, whose limits are not checked. */
  readonly limits?: ResourceList;
}

type Subjects = (type: string) => readonly Subject[];

function podSubjects(spec: PodSpec): Subjects {
  return (type) => {
    if (type === 'Pod') return [{ requests: wholePod(spec, 'requests'), limits: wholePod(spec, 'limits') }];
    if (type !== 'Container') return [];
    return [...spec.containers, ...(spec.initContainers ?? [])].map(({ resources }) => ({
      requests: resources?.requests ?? {},
      limits: resources?.limits ?? {},
    }));
  };
}

const claimSubjects =
  ({ spec }: PersistentVolumeClaim): Subjects =>
  (type) =>
    type === 'PersistentVolumeClaim' ? [{ requests: spec.resources?.requests ?? {} }] : [];

/** The pod's totals without overhead. Pod-level cpu and memory take precedence. */
function wholePod(spec: PodSpec, kind: 'requests' | 'limits'): ResourceList {
  const { cpu, memory } = spec.resources?.[kind] ?? {};
  return {
    ...containerTotals(spec, kind),
    ...(cpu !== undefined && { cpu }),
    ...(memory !== undefined && { memory }),
  };
}

/** Checks each bound of the range against each subject that it applies to. */
function* violations(range: LimitRange, subjects: Subjects, oldSubjects?: Subjects): Iterable<string> {
  for (const item of range.spec.limits ?? []) {
    const before = oldSubjects?.(item.type);
    for (const [i, subject] of subjects(item.type).entries()) {
      for (const { field, title, violation } of boundKinds) {
        for (const [name, bound] of Object.entries(item[field] ?? {})) {
          const why = !isUnchanged(subject, before?.[i], name) && violation(subject, name, bound);
          if (why) yield `${title(name)} per ${item.type} is ${show(bound)}${why}`;
        }
      }
    }
  }
}

const isUnchanged = (subject: Subject, old: Subject | undefined, resource: string): boolean =>
  old !== undefined && deepEqual(valuesOf(subject, resource), valuesOf(old, resource));

interface BoundKind {
  readonly field: keyof Pick<LimitRangeItem, 'min' | 'max' | 'maxLimitRequestRatio'>;
  title(resource: string): string;
  /** The end of the message, if the subject violates the bound. */
  violation(subject: Subject, resource: string, bound: string): string | undefined;
}

const boundKinds: readonly BoundKind[] = [
  {
    field: 'min',
    title: (resource) => `minimum ${resource} usage`,
    violation: (subject, resource, bound) => outside(valuesOf(subject, resource), (value) => less(value, bound)),
  },
  {
    field: 'max',
    title: (resource) => `maximum ${resource} usage`,
    violation: (subject, resource, bound) =>
      outside(valuesOf(subject, resource).reverse(), (value) => less(bound, value)),
  },
  {
    field: 'maxLimitRequestRatio',
    title: (resource) => `${resource} max limit to request ratio`,
    violation: aboveRatio,
  },
];

type Labelled = readonly [label: 'request' | 'limit', quantity: string | undefined];

/** A subject's values for a resource, from the lower to the upper end. */
function valuesOf({ requests, limits }: Subject, resource: string): Labelled[] {
  const request: Labelled = ['request', quantityOf(requests, resource)];
  return limits ? [request, ['limit', quantityOf(limits, resource)]] : [request];
}

/** The message suffix if the first value is unset or any value crosses the bound. The first is nearest the bound. */
function outside(values: readonly Labelled[], crosses: (quantity: string) => boolean): string | undefined {
  for (const [i, [label, quantity]] of values.entries()) {
    if (quantity === undefined && i === 0) return `.  No ${label} is specified`;
    if (quantity !== undefined && crosses(quantity)) return `, but ${label} is ${show(quantity)}`;
  }
  return undefined;
}

const show = canonicalQuantity;

/** Above this, milli-units overflow int64, so whole units are compared. */
const MAX_MILLI = (2n ** 63n - 1n) / 1000n;

/** As in Kubernetes, quantities are compared in milli-units, rounded up, or in whole units if one is too large. */
function amounts(...quantities: readonly (string | undefined)[]): readonly bigint[] {
  const units = quantities.map((quantity = '0') => quantityValue(quantity));
  return units.every((value) => value <= MAX_MILLI)
    ? quantities.map((quantity = '0') => quantityMilliValue(quantity))
    : units;
}

const less = (a: string, b: string): boolean => {
  const [x = 0n, y = 0n] = amounts(a, b);
  return x < y;
};

function aboveRatio({ requests, limits }: Subject, resource: string, bound: string): string | undefined {
  if (!limits) return undefined;
  const [request = 0n, limit = 0n] = amounts(quantityOf(requests, resource), quantityOf(limits, resource), bound);
  const zero = request === 0n ? 'request' : limit === 0n && 'limit';
  if (zero) return `, but no ${zero} is specified or ${zero} is 0`;
  const ratio = Number(limit) / Number(request);
  const units = quantityValue(bound);
  const maximum = units <= MAX_MILLI ? Number(quantityMilliValue(bound)) / 1000 : Number(units);
  return ratio > maximum ? `, but provided ratio is ${ratio.toFixed(6)}` : undefined;
}
