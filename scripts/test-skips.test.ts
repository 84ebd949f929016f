import { expect, test } from 'vitest';
import { whyNoProgram } from '../test/support/hosts/requirements.ts';
import { needs } from '../test/support/needs.ts';
import { describeSkips } from './test-skips.ts';

test('names each reason and each file once', () => {
  const skip = (file: string, ...reasons: string[]) => ({ file, title: 'works', reasons });
  expect(describeSkips([skip('a', 'not root'), skip('b'), skip('a', 'not root'), skip('c', 'not root')])).toEqual([
    'skipped 3: not root',
    '  a',
    '  c',
    "skipped 1: this machine does not meet the test's own condition",
    '  b > works',
  ]);
});

test('a fixture fails in a file that has not checked its need', () => {
  const fixture = () => needs("whyNoProgram('sh')");
  expect(fixture).toThrow("add skipIf(unmet(whyNoProgram('sh')))");
  whyNoProgram('sh');
  expect(fixture).not.toThrow();
});

test('names three files for a reason, and counts the others', () => {
  const skips = [...'abcde'].map((file) => ({ file, title: '', reasons: ['not root'] }));
  expect(describeSkips(skips)).toEqual(['skipped 5: not root', '  a', '  b', '  c', '  and 2 more']);
});
