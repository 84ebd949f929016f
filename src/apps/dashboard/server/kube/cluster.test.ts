import { expect, test, vi } from 'vitest';
import { FakeClock } from '../../../../lib/async/clock.ts';
import { Cluster } from './cluster.ts';

test('requests share one pool of connections', async () => {
  const load = vi.fn(() => ({ server: 'https://cluster.invalid/' }));
  const cluster = new Cluster(load, new FakeClock());
  const [first, second] = [await cluster.target('/api'), await cluster.target('/apis')];
  expect([second.url, second.agent === first.agent, load.mock.calls.length]).toEqual([
    'https://cluster.invalid/apis',
    true,
    1,
  ]);
});
