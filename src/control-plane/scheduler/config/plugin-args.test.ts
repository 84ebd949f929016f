import { expect, test } from 'vitest';
import { type FieldError, Path } from '../../../kube/schema/errors/field-error.ts';
import { nodeAffinityArgs, volumeBindingArgs } from './plugin-args.ts';

function read(addedAffinity?: object) {
  const found: FieldError[] = [];
  return { ...nodeAffinityArgs(addedAffinity && { addedAffinity }, Path.of('args'), found), found };
}

test('an added node selector without terms gets an empty list, which matches no node', () => {
  expect(read({ requiredDuringSchedulingIgnoredDuringExecution: {} })).toEqual({
    addedAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [] } },
    found: [],
  });
  expect([read({}), read()]).toEqual([{ addedAffinity: {}, found: [] }, { found: [] }]);
});

test.each([
  ['Gt', '1.5', 2],
  ['Lt', 'x', 2],
  ['Gt', '15', 0],
  ['In', 'x', 0],
])('%s %s in a required and a preferred term gives %i errors', (operator, value, count) => {
  const term = { matchExpressions: [{ key: 'a', operator, values: [value] }] };
  const { found } = read({
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] },
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1, preference: term }],
  });
  expect(found.map(({ field }) => field)).toEqual(Array(count).fill('args.addedAffinity'));
});

const shape = [{ utilization: 10, score: 1 }];

test.each([
  [{}, { bindTimeoutSeconds: 600 }, []],
  [{ bindTimeoutSeconds: 5 }, { bindTimeoutSeconds: 5 }, []],
  [{ bindTimeoutSeconds: 0, shape }, { bindTimeoutSeconds: 0, shape }, []],
  [{ bindTimeoutSeconds: -1 }, { bindTimeoutSeconds: -1 }, ['args.bindTimeoutSeconds']],
])('the VolumeBinding arguments %j are read as %j, with errors in %j', (given, expected, fields) => {
  const found: FieldError[] = [];
  expect(volumeBindingArgs(given, Path.of('args'), found)).toEqual(expected);
  expect(found.map(({ field }) => field)).toEqual(fields);
});
