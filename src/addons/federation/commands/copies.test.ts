import { expect, test } from 'vitest';
import { notTried } from '../hub/report.ts';
import { stateOf } from './copies.ts';

test.each([
  ['spec.selector: field is immutable', 'Conflict'],
  [notTried.unreachable, undefined],
  [notTried.paused, undefined],
  [undefined, undefined],
])('the copy of an earlier template with the problem "%s" has the state %s', (problem, state) => {
  const template = { group: 'apps', kind: 'StatefulSet', namespace: 'shop', name: 'db' };
  const spec = { template, templateUid: 'new', assignments: [{ cluster: 'b', replicas: 1 }] };
  const status = { summary: '', conditions: [], clusters: [{ cluster: 'b', reason: '', problem }] };
  expect(stateOf('b', { templateUid: 'old' }, { spec, status })).toBe(state);
});
