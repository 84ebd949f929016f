import { expect, test } from 'vitest';
import { FakeClock } from '../../../utils/async/clock.ts';
import { NodeNetwork } from './network.ts';

test('a name is looked up again after 30 s, and keeps its addresses if that fails', async () => {
  const clock = new FakeClock();
  const answers = [['192.0.2.1'], undefined, ['192.0.2.2']];
  const network = new NodeNetwork({
    clock,
    services: () => [],
    changed: () => {},
    lookUp: async () => answers.shift() ?? Promise.reject(new Error('no answer')),
  });
  const seen = [];
  for (const ms of [0, 29_000, 1000, 30_000]) {
    await clock.advance(ms);
    seen.push((await network.survey(new Set(['sso.test']))).resolve('sso.test'));
  }
  expect(seen.flat()).toEqual(['192.0.2.1', '192.0.2.1', '192.0.2.1', '192.0.2.2']);
});
