/**
 * Pods that kube-scheduler mishandles. The peer gets instead the pod that Skiff must treat them like, so its answer is
 * Skiff's expected one and nothing is excused.
 */

import { labelValueProblems } from '../../src/kube/api/machinery/names.ts';
import { splitKey } from '../../src/kube/client/store.ts';
import { isJsonObject } from '../../src/kube/schema/json/json.ts';
import { quantityUnits } from '../../src/kube/schema/scalars/quantity.ts';
import { childKeys, valueAt } from '../differential/json-paths.ts';
import type { Step } from './steps.ts';

/** More than any node has, and within 64 bits in millicores. */
const HUGE = '64Ti';

/** The name of an ephemeral volume whose claim is always bound. */
export const BOUND_EPHEMERAL = 'zoned';
/** A claim whose volume has the same zone labels. A pod may not name the claim of its own ephemeral volume. */
export const twinClaimOf = (pod: string): string => `${pod}-twin-${BOUND_EPHEMERAL}`;

interface Equivalent {
  readonly reason: string;
  /** The names of the pod's fields that it replaces, at any depth. */
  readonly fields: readonly string[];
  replace(value: unknown, pod: string): unknown;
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
          // The API server reads null as zero.
          return [name, quantityUnits(String(amount ?? 0)) > quantityUnits(HUGE) ? HUGE : amount];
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
  ephemeralZone: {
    reason: "kube-scheduler heeds a volume's zone labels only if the pod lists its claim by name",
    fields: ['volumes'],
    replace: (volumes, pod) =>
      itemsOf(volumes).flatMap((volume) =>
        valueAt(volume, ['name']) === BOUND_EPHEMERAL
          ? [volume, { name: 'by-name', persistentVolumeClaim: { claimName: twinClaimOf(pod) } }]
          : [volume],
      ),
  },
} satisfies Record<string, Equivalent>;

export function equivalentOf(step: Step): Step {
  if (step.kind !== 'Pod' || !step.create) return step;
  const replace = (field: string, value: unknown) =>
    Object.values<Equivalent>(equivalents)
      .filter(({ fields }) => fields.includes(field) && (isJsonObject(value) || Array.isArray(value)))
      .reduce((current, rule) => rule.replace(current, splitKey(step.key).name), value);
  return { ...step, create: JSON.parse(JSON.stringify(step.create), replace) };
}
