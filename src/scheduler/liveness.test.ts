import { expect, test } from 'vitest';
import { testScheduler } from '../../test/support/test-scheduler.ts';

test('a pod is not bound to a Ready node that has stopped answering, unless no other fits', async () => {
  const silent = new Set<string>();
  const liveness = {
    isUnresponsive: (node: string) => silent.has(node),
    probe: async (node: string) => node !== 'dead' || !silent.add(node),
  };
  await using cluster = await testScheduler({}, { dead: 100, alive: 2 }, { liveness });
  for (const name of ['a', 'b', 'c']) {
    await cluster.addPod(name);
    await cluster.clock.advance(2_000);
  }
  expect(await Promise.all(['a', 'b', 'c'].map(cluster.outcome))).toEqual(['alive', 'alive', 'dead']);
});
