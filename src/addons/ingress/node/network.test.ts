import { expect, test } from 'vitest';
import { realClock } from '../../../utils/async/clock.ts';
import { NodeNetwork } from './network.ts';

test('a name is looked up again after 30 s, and keeps its addresses if that fails', async () => {
  let now = 0;
  const answers = [['192.0.2.1'], undefined, ['192.0.2.2']];
  const network = new NodeNetwork({
    clock: { ...realClock, now: () => now, sleep: () => new Promise(() => {}) },
    services: () => [],
    changed: () => {},
    lookUp: async () => answers.shift() ?? Promise.reject(new Error('no answer')),
  });
  const seen = [];
  for (now of [0, 29_000, 30_000, 60_000]) seen.push((await network.survey(new Set(['sso.test']))).resolve('sso.test'));
  expect(seen.flat()).toEqual(['192.0.2.1', '192.0.2.1', '192.0.2.1', '192.0.2.2']);
});
