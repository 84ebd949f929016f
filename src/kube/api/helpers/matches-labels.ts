// Apart from machinery/labels.ts, which validates selectors and which a browser cannot load.
import type { LabelSelector } from '../meta/v1.gen.ts';

type Labels = Readonly<Record<string, string>>;

export const hasLabels = (actual: Labels | undefined, wanted: Labels): boolean =>
  Object.entries(wanted).every(([key, value]) => actual?.[key] === value);

export const selects = ({ matchLabels = {}, matchExpressions = [] }: LabelSelector, labels: Labels = {}): boolean =>
  hasLabels(labels, matchLabels) &&
  matchExpressions.every(({ key, operator, values }) =>
    /Exist/.test(operator)
      ? Object.hasOwn(labels, key) === (operator === 'Exists')
      : (Object.hasOwn(labels, key) && !!values?.includes(labels[key] ?? '')) === (operator === 'In'),
  );
