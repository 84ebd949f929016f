import { expect, test, vi } from 'vitest';
import { Removals } from './removals.ts';

const spec = (action: string, moveVolumes?: boolean) =>
  Object({
    claim: { moveVolumes },
    formerClusters: [
      { cluster: 'a', action },
      { cluster: 'b', action: 'Keep' },
    ],
  });

test('a finished removal requeues its Placement, and is no longer pending', () => {
  const requeue = vi.fn();
  const removals = new Removals(requeue);
  removals.set('web', spec('Move'));
  expect(removals.pending('web', 'a')).toMatchObject({ action: 'Move', moveVolumes: false });
  expect([removals.pending('web', 'b'), removals.isDone('web', 'a')]).toEqual([undefined, false]);
  removals.pending('web', 'a')?.done?.();
  expect(requeue.mock.calls).toEqual([['web']]);
  expect([removals.pending('web', 'a'), removals.isDone('web', 'a')]).toEqual([undefined, true]);
});

test.each([
  [spec('Move'), true],
  [spec('Release'), false],
  [spec('Move', true), false],
  [undefined, false],
])('after the Placement changes to %j, a finished removal still counts: %s', (next, isDone) => {
  const removals = new Removals(() => {});
  removals.set('web', spec('Move'));
  removals.pending('web', 'a')?.done?.();
  removals.set('web', next);
  expect(removals.isDone('web', 'a')).toBe(isDone);
});
