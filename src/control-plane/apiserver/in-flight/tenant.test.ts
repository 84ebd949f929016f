import { expect, test } from 'vitest';
import { tenantOf } from './tenant.ts';

test.each([
  ['jane', [], 'user jane', false],
  ['nodes', [], 'user nodes', false],
  ['system:serviceaccount:a:one', [], 'the service accounts of a', false],
  ['system:serviceaccount:a:two', [], 'the service accounts of a', false],
  ['system:serviceaccount:kube-system:dns', [], 'the service accounts of kube-system', true],
  ['system:node:a', ['system:nodes'], 'nodes', true],
  ['system:kube-scheduler', [], 'user system:kube-scheduler', true],
  ['jane', ['system:masters'], 'administrator jane', true],
  ['system:anonymous', ['system:unauthenticated'], 'unauthenticated clients', false],
])('%s in %j counts as %s', (user, groups, name, isPrivileged) => {
  expect(tenantOf({ name: user, groups })).toEqual({ name, isPrivileged });
});
