import { expect, test } from 'vitest';
import { type FieldError, Path } from '../../../kube/schema/errors/field-error.ts';
import { nodeAffinityArgs } from './plugin-args.ts';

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
