import { expect, onTestFinished, test, vi } from 'vitest';
import { NAMESPACE, testCluster } from '../../../../test/support/controller-cluster.ts';
import { configmaps } from '../../../kube/api/core/v1.gen.ts';
import { silent } from '../../../lib/log.ts';
import { ObjectCache } from './object-cache.ts';

test('an object keeps its watch until the last pod stops using it', async () => {
  const cluster = await testCluster();
  onTestFinished(() => cluster.stop());
  await cluster.create(configmaps, { metadata: { name: 'c' } });
  const changed = vi.fn();
  const cache = new ObjectCache(cluster.client, { clock: cluster.clock, log: silent, random: () => 0 }, changed);
  for (const pod of ['a', 'a', 'b']) {
    cache.use(pod, [{ kind: 'configmap', namespace: NAMESPACE, name: 'c' }]);
    await cluster.quiet();
  }
  // A new watch would report the object again.
  expect(changed.mock.calls).toEqual([['a']]);
  cache.use('a', []);
  expect((await cache.configMap(NAMESPACE, 'c')).metadata.name).toBe('c');
  cache.use('b', []);
  await expect(cache.configMap(NAMESPACE, 'c')).rejects.toThrow('not registered');
});
