import { expect, test } from 'vitest';
import type { FailurePolicy } from './api.ts';
import { nextStep, ownsRelease } from './decide.ts';

const step = (status: string, failurePolicy: FailurePolicy, changes: object = {}) =>
  nextStep(
    { objectName: 'r', revision: 2, status, created: 0, owner: 'team', inputs: 'now', ...changes },
    { owner: 'team', inputs: 'now', failurePolicy, pendingLimitMs: 1000 },
    500,
  );

test('a release is applied unless its deployed revision has the same inputs', () => {
  expect(nextStep(undefined, { owner: 'a', inputs: 'b', failurePolicy: 'abort', pendingLimitMs: 1 }, 0)).toBe('apply');
  expect(step('deployed', 'abort')).toBe('none');
  expect(step('deployed', 'abort', { inputs: 'earlier' })).toBe('apply');
  expect(step('deployed', 'abort', { owner: undefined })).toBe('apply');
});

test.each([
  ['reinstall', 'apply', 'apply'],
  ['retry', 'hold', 'apply'],
  ['abort', 'hold', 'hold'],
] as const)('after a failure, failurePolicy %s selects %s, and %s once the inputs change', (policy, same, changed) => {
  expect(step('failed', policy)).toBe(same);
  expect(step('failed', policy, { inputs: 'earlier' })).toBe(changed);
});

test("only the HelmChart's own pending revision is discarded, and only when it is overdue", () => {
  expect(step('pending-upgrade', 'reinstall')).toBe('wait');
  expect(step('pending-install', 'reinstall', { created: -1000 })).toBe('discard');
  expect(step('pending-upgrade', 'reinstall', { created: -1000, owner: undefined })).toBe('wait');
});

test.each([
  [['deployed team'], true],
  [['failed team', 'failed team'], true],
  [['superseded', 'deployed team', 'failed team'], true],
  [['deployed'], false],
  [['deployed', 'failed team'], false],
  [['failed', 'failed team'], false],
  [['superseded team', 'deployed other'], false],
])('with the revisions %j, deleting the HelmChart of "team" uninstalls: %s', (revisions, expected) => {
  const records = revisions.map((text, i) => {
    const [status = '', owner] = text.split(' ');
    return { objectName: 'r', revision: i + 1, status, created: 0, owner };
  });
  expect(ownsRelease(records, 'team')).toBe(expected);
});
