import { expect, test } from 'vitest';
import { isNamedAfter } from './ownership.ts';

const long = 'x'.repeat(60);

test.each([
  ['web-5d4f8', { name: 'web-5d4f8-abcde', generateName: 'web-5d4f8-' }, true],
  ['db', { name: 'db-0', generateName: 'db-' }, true],
  ['batch', { name: 'batch-12-abcde', generateName: 'batch-12-' }, true],
  ['web', { name: 'web-5d4f8' }, true],
  [long, { name: 'any', generateName: `${long.slice(0, 55)}-3-` }, true],
  ['web', { name: 'web-5d4f8-abcde', generateName: 'web-5d4f8-' }, false],
  ['web', { name: 'web-admin-5d4f8' }, false],
  ['capture', { name: 'db-0', generateName: 'db-' }, false],
])('%s could have named %o: %s', (owner, metadata, expected) => {
  expect(isNamedAfter(metadata, owner)).toBe(expected);
});
