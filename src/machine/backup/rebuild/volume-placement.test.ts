import { expect, test } from 'vitest';
import { entryOf } from '../repository/catalog.testing.ts';
import { placeVolume } from './volume-placement.ts';

const stored = { volumes: new Map(), paths: [], nodes: new Set(['a', 'b', 'c']), hasUnreadable: false };

test.each([
  [false, 'b', ['a'], 'here'],
  [false, 'c', ['a'], 'sent'],
  [true, 'a', ['a'], 'sent'],
  [true, 'c', ['a'], 'stray'],
  [true, 'gone', ['a'], 'sent'],
  [true, 'c', ['b'], 'here'],
  [true, 'b', [], 'here'],
  [true, 'c', [], 'sent'],
])(
  'on the machine b, a volume that was local: %s, of node %s and from the machine %j is %s',
  (isLocal, node, source, place) => {
    const volume = entryOf('v', { isLocal, node, claim: 'n/v' });
    expect(placeVolume(volume, stored, { source, target: ['b'] }, false)).toEqual({ place, node });
  },
);
