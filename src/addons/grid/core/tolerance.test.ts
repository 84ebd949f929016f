import fc from 'fast-check';
import { expect, test } from 'vitest';
import { testSeed } from '../../../../test/support/seed.ts';
import { compareWithin } from './tolerance.ts';

function agree(left: string, right: string, relativeTolerance: number, absoluteTolerance = 0): boolean {
  const comparison = compareWithin(left, right, { relativeTolerance, absoluteTolerance });
  for (;;) {
    const step = comparison.next();
    if (step.done) return step.value;
  }
}

test.each([
  ['1.0000 2\n', '1.0001\t2\r\n', true],
  ['{"x":[1e3,-2]}', '{"x": [1000.01, -2.0]}', true],
  ['a,1;b=2', 'a,1.0;b=+2', true],
  ['nan', 'nan', true],
  ['', '\n', true],
  ['1.00', '1.01', false],
  ['1', '-1', false],
  ['0', '1e-300', false],
  ['1 2', '1', false],
  ['1,2', '1 2', false],
  ['row1', 'row1.0', false],
  ['16', '0x10', false],
  ['1e308', '1e999', false],
  ['1e308', 'Infinity', false],
  ['1', 'nan', false],
])('compares %j and %j with a relative tolerance of 0.1 %%: %s', (left, right, expected) => {
  expect([agree(left, right, 1e-3), agree(right, left, 1e-3)]).toEqual([expected, expected]);
});

test('an absolute tolerance covers numbers near zero', () => {
  expect([agree('0', '-1e-10', 0, 1e-9), agree('0', '1e-8', 0, 1e-9)]).toEqual([true, false]);
});

test('accepts rounding differences, and rejects a single number outside the tolerance', () => {
  const numbers = fc.array(fc.double({ min: 1e-200, max: 1e200, noNaN: true }), { minLength: 1, maxLength: 20 });
  fc.assert(
    fc.property(numbers, fc.nat(), fc.constantFrom(' ', ',', '\n'), (values, pick, separator) => {
      const text = values.join(separator);
      const wrong = values.map((value, i) => (i === pick % values.length ? value * (1 + 2e-6) : value));
      expect(agree(text, values.map((value) => value.toExponential(8)).join(separator), 1e-6)).toBe(true);
      expect(agree(text, wrong.join(separator), 1e-6)).toBe(false);
    }),
    { seed: testSeed(7) },
  );
});
