import { expect, test } from 'vitest';
import { FIELD_MANAGER } from '../api/names.ts';
import { minimumsOf, tightened, withMinimums } from './pod-security.ts';

const [LEVEL, VERSION] = ['pod-security.kubernetes.io/enforce', 'pod-security.kubernetes.io/enforce-version'];
const MINIMUM = 'federation.skiff.dev/minimum-enforce';

function labelsOf(standard: string) {
  const [level = '', version] = standard.split(':');
  return { [LEVEL]: level, ...(version && { [VERSION]: version }) };
}

function namespace(standard: string, foreign: readonly string[], annotations = {}) {
  const managedFields = [LEVEL, VERSION].map((key) => ({
    manager: foreign.includes(key) ? 'kubectl-label' : FIELD_MANAGER,
    fieldsV1: { 'f:metadata': { 'f:labels': { [`f:${key}`]: {} } } },
  }));
  const metadata = { name: 'n', uid: '', resourceVersion: '', creationTimestamp: '', labels: labelsOf(standard) };
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { ...metadata, annotations, managedFields } };
}

test.each([
  // Columns: the member's level, the labels owned by another field manager, the hub's level, the result.
  ['restricted:latest', [], 'privileged:v1.20', 'privileged:v1.20'],
  ['restricted:latest', [LEVEL], 'baseline:v1.20', 'restricted:latest'],
  ['restricted:v1.30', [LEVEL, VERSION], 'baseline:latest', 'restricted:v1.30'],
  ['baseline:v1.30', [VERSION], 'baseline:v1.9', 'baseline:v1.30'],
  ['baseline:v1.30', [VERSION], 'baseline:latest', 'baseline:latest'],
  ['baseline', [LEVEL], 'baseline:v1.9', 'baseline:latest'],
  ['privileged:latest', [LEVEL], 'baseline:latest', 'baseline:latest'],
  ['misspelled:latest', [LEVEL], 'baseline:latest', 'restricted:latest'],
])(
  "merges the member's level %s (labels of other managers: %j) and the hub's %s into %s",
  (current, foreign, wanted, result) => {
    expect(tightened(labelsOf(wanted), minimumsOf(namespace(current, foreign))).labels).toEqual(labelsOf(result));
  },
);

test('a level that the hub has tightened returns only to what the member had set', () => {
  const { annotations } = tightened(labelsOf('restricted:latest'), minimumsOf(namespace('baseline:latest', [LEVEL])));
  expect(annotations).toEqual({ [MINIMUM]: 'baseline:latest' });
  const minimums = minimumsOf(namespace('restricted:latest', [], annotations));
  expect(tightened(labelsOf('privileged:latest'), minimums).labels).toEqual(labelsOf('baseline:latest'));
  expect(withMinimums({ a: 'b' }, minimums).labels).toEqual({ a: 'b', ...labelsOf('baseline:latest') });
});

test("without managedFields, an existing level counts as the member's minimum", () => {
  const { metadata, ...rest } = namespace('restricted:latest', []);
  expect(minimumsOf({ ...rest, metadata: { ...metadata, managedFields: undefined } })).toEqual({
    enforce: { level: 'restricted', version: 'latest' },
  });
});
