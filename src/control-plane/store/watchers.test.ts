import { expect, test } from 'vitest';
import { silent } from '../../lib/log.ts';
import { type Change, prefixEnd } from './store.ts';
import { Watchers } from './watchers.ts';

test('a watch learns the revision of a commit that ends outside its range', () => {
  const log = { revision: 1, compactedRevision: 0, changesAfter: () => ({ changes: [], upTo: 1 }) };
  const watchers = new Watchers(log, silent);
  const seen: string[] = [];
  watchers.add('/a/', prefixEnd('/a/'), 1, {
    changes: (changes) => seen.push(changes.map(({ key }) => key).join()),
    progress: (revision) => seen.push(`reached ${revision}`),
  });
  const change = (key: string, revision: number): Change => ({ type: 'delete', key, revision });
  watchers.deliver([change('/a/x', 2), change('/b/x', 3)], 3);
  watchers.deliver([change('/b/y', 4), change('/a/y', 5)], 5);
  expect(seen).toEqual(['/a/x', 'reached 3', '/a/y']);
});
