/**
 * Pods that kube-scheduler mishandles. The peer gets instead the pod that Skiff must treat them like, so its answer is
 * Skiff's expected one and nothing is excused.
 */

import { labelValueProblems } from '../../src/kube/api/machinery/names.ts';
import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { quantityUnits } from '../../src/kube/schema/scalars/quantity.ts';
import { childKeys, valueAt } from '../differential/json-paths.ts';
import type { Step } from './steps.ts';

/** More than any node has, and within 64 bits in millicores. */
const HUGE = '64Ti';

interface Equivalent {
  readonly reason: string;
  /** The names of the pod's fields that it replaces, at any depth. */
  readonly fields: readonly string[];
  replace(value: unknown): unknown;
}

const itemsOf = (list: unknown): unknown[] => (Array.isArray(list) ? list : []);
const claimOf = (volume: unknown) => valueAt(volume, ['persistentVolumeClaim', 'claimName']);

function canBeParsed(requirement: unknown): boolean {
  const isNumeric = /^(Gt|Lt)$/.test(String(valueAt(requirement, ['operator'])));
  const values = itemsOf(valueAt(requirement, ['values'])).map(String);
  return !isNumeric || values.every((value) => /^-?\d{1,18}$/.test(value));
}

export const equivalents = {
  overflow: {
    reason: 'a request beyond 64 bits overflows in kube-scheduler, which then takes the pod to fit',
    fields: ['requests', 'limits', 'overhead'],
    replace: (amounts) =>
      Object.fromEntries(
        childKeys(amounts).map((name) => {
          const amount = valueAt(amounts, [name]);
          return [name, quantityUnits(String(amount)) > quantityUnits(HUGE) ? HUGE : amount];
        }),
      ),
  },
  unparsedPreference: {
    reason: 'a preferred node affinity term that cannot be parsed matches no node, and is no error',
    fields: ['preferredDuringSchedulingIgnoredDuringExecution'],
    replace(terms) {
      const parsed = itemsOf(terms).filter((term) =>
        itemsOf(valueAt(term, ['preference', 'matchExpressions'])).every(canBeParsed),
      );
      // No node has an invalid label value, nor the value 0.
      const valid = (value: unknown) => (labelValueProblems(String(value)).length > 0 ? '0' : value);
      return JSON.parse(JSON.stringify(parsed), (field, value) =>
        field === 'values' ? itemsOf(value).map(valid) : value,
      );
    },
  },
  claimListedTwice: {
    reason: 'kube-scheduler wants two volumes for an unbound claim that a pod lists twice',
    fields: ['volumes'],
    replace: (volumes) =>
      itemsOf(volumes).map((volume, i, all) =>
        claimOf(volume) && all.map(claimOf).indexOf(claimOf(volume)) < i
          ? { name: valueAt(volume, ['name']), emptyDir: {} }
          : volume,
      ),
  },
} satisfies Record<string, Equivalent>;

export function equivalentOf(step: Step): Step {
  if (step.kind !== 'Pod' || !step.create) return step;
  const replace = (field: string, value: unknown) => {
    const rule = Object.values(equivalents).find(({ fields }) => fields.includes(field));
    return rule && (isJsonObject(value) || Array.isArray(value)) ? rule.replace(value) : value;
  };
  return { ...step, create: JSON.parse(JSON.stringify(step.create), replace) };
}
