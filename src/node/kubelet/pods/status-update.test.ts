import { expect, it } from 'vitest';
import { pod } from '../container/fixtures.testing.ts';
import { isStatusUpdate } from './status-update.ts';

const next = { resourceVersion: '2' };
const deleted = { deletionTimestamp: '2026-01-01T00:00:00Z' };

it.each([
  ['a new status', pod(), pod({}, { ...next, managedFields: [{ manager: 'kubelet' }] }, { phase: 'Running' }), true],
  ['the same version', pod(), pod(), false],
  ['a new spec', pod(), pod({ activeDeadlineSeconds: 1 }, next), false],
  ['a new annotation', pod(), pod({}, { ...next, annotations: { a: 'b' } }), false],
  ['a terminal phase', pod(), pod({}, next, { phase: 'Failed' }), false],
  ['a new status of a deleted pod', pod({}, deleted), pod({}, { ...next, ...deleted }, { phase: 'Running' }), false],
])('tells whether %s is only a status update', (_, before, after, expected) => {
  expect(isStatusUpdate(before, after)).toBe(expected);
});
