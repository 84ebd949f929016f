import { schema } from '../../../kube/component-base/crd-schema.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';

// Parts that several of the CRDs share.

const { string, integer, object, rules } = schema;

export const quantity = (description = ''): JsonObject => ({
  description,
  anyOf: [{ type: 'integer' }, { type: 'string' }],
  'x-kubernetes-int-or-string': true,
  minimum: 0,
  maxLength: 32,
  pattern: '^\\+?([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$',
});

export const objectName = (description: string): JsonObject =>
  schema.string(description, {
    maxLength: 253,
    pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$',
  });

const LABEL_NAME = '[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?';
const LABEL_KEY = `([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?${LABEL_NAME}`;
/** The name of a resource or label. */
export const resourceName = (description = ''): JsonObject =>
  schema.string(description, { maxLength: 317, pattern: `^${LABEL_KEY}$` });

export const int32 = (description: string, more: JsonObject = {}): JsonObject =>
  schema.integer(description, { format: 'int32', minimum: -(2 ** 31), maximum: 2 ** 31 - 1, ...more });

export const byName = (maxItems: number): JsonObject => ({
  maxItems,
  'x-kubernetes-list-type': 'map',
  'x-kubernetes-list-map-keys': ['name'],
});

export const oneOf = (description: string, fallback: string, ...others: readonly string[]): JsonObject => ({
  ...schema.enum(description, [fallback, ...others]),
  default: fallback,
});

export const EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];
export const labelValue = string('', { maxLength: 63, pattern: `^(${LABEL_NAME})?$` });

export const LABEL_KEYS: [rule: string, message: string] = [
  'self.all(key, !format.qualifiedName().validate(key).hasValue())',
  'the keys must be label names',
];

export const nodeLabels = (description: string): JsonObject => ({
  ...schema.map(description, labelValue),
  maxProperties: 8,
  ...rules(LABEL_KEYS),
});

export const toleration = object(
  '',
  {
    key: string('', { maxLength: 317, pattern: `^(${LABEL_KEY})?$` }),
    operator: schema.enum('', ['Equal', 'Exists']),
    value: labelValue,
    effect: schema.enum('', ['', ...EFFECTS]),
    tolerationSeconds: integer(),
  },
  rules(
    [
      "self.?operator.orValue('') == 'Exists' ? self.?value.orValue('') == '' : self.?key.orValue('') != ''",
      'operator Exists takes no value, and Equal needs a key',
    ],
    [
      "!has(self.tolerationSeconds) || self.?effect.orValue('') == 'NoExecute'",
      'tolerationSeconds needs effect NoExecute',
    ],
  ),
);

export const NO_MULTIKUEUE = 'use the federation add-on for several clusters';
