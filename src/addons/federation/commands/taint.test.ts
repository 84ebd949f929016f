import { expect, test } from 'vitest';
import { changeTaints } from './taint.ts';

test('adds, replaces and removes taints', () => {
  const taints = ['a=1:NoSchedule', 'b-c:NoExecute', 'a=2:NoSchedule'].reduce<ReturnType<typeof changeTaints>>(
    (list, change) => changeTaints(list, change, 0),
    [],
  );
  expect(taints).toMatchObject([
    { key: 'b-c', effect: 'NoExecute' },
    { key: 'a', value: '2' },
  ]);
  expect(changeTaints(taints, 'b-c-', 0)).toMatchObject([{ key: 'a' }]);
});

test.each([
  ['a', 'end it with :NoSchedule or :NoExecute'],
  ['a b:NoExecute', 'invalid taint'],
  ['a-', 'has no taint "a"'],
])('rejects %s', (change, message) => {
  expect(() => changeTaints([], change, 0)).toThrow(message);
});
