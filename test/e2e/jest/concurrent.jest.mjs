import { startCluster } from 'skiff/testing';

// Each loads other chunks on demand, and these share dependencies.
test('clusters with add-ons start together', async () => {
  const names = ['federation', 'gateway', 'grid', 'ingress', 'queues', 'snapshots'];
  const starts = await Promise.allSettled(names.map((name) => startCluster({ addons: [name], https: true })));
  await Promise.all(starts.map(({ value }) => value?.stop()));
  expect(starts.filter(({ status }) => status === 'rejected')).toEqual([]);
});
