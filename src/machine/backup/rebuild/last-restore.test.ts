import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import type { LastRebuild } from './last-restore.ts';
import { earlierThan, lastRebuild, recordDelivery, recordRebuild } from './last-restore.ts';

const restoreAt = (at: string, more: Partial<LastRebuild> = {}): LastRebuild => ({
  at,
  id: '',
  revision: 1,
  isUndo: false,
  label: '',
  previous: undefined,
  replaced: [],
  added: [],
  onNodes: {},
  ...more,
});
const data = (id: string) => ({ node: 'n', id });

test('an earlier restore takes over the data that only a later one replaced on a node', () => {
  const first = restoreAt('1', { onNodes: { a: data('first') } });
  const second = restoreAt('2', { onNodes: { a: data('second'), b: data('second') } });
  const [last, merged] = [
    { ...second, earlier: [first] },
    { ...first, onNodes: { a: data('first'), b: data('second') } },
  ];
  expect([earlierThan(last, false), earlierThan(last, true), earlierThan({ ...last, isUndo: true }, false)]).toEqual([
    [second, merged],
    [merged],
    [first],
  ]);
  expect(earlierThan({ ...second, earlier: Array(20).fill(first) }, false)).toHaveLength(20);
});

test('only the first delivery of a volume is recorded', () => {
  const paths = { dataDir: scratchDirectory() };
  recordDelivery(paths, 'a', 'n', 'none');
  recordRebuild(paths, restoreAt('1'));
  for (const id of ['first', 'second']) recordDelivery(paths, 'a', 'n', id);
  expect(lastRebuild(paths)?.onNodes).toEqual({ a: data('first') });
});
