import { afterEach, beforeEach, expect, test } from 'vitest';
import { NAMESPACE, type TestCluster, testCluster } from '../../../test/support/controller-cluster.ts';
import { endpoints, pods, resourcequotas, services } from '../../api/core/v1.gen.ts';
import { endpointslices } from '../../api/discovery/v1.gen.ts';
import { poddisruptionbudgets } from '../../api/policy/v1.gen.ts';
import { startDisruptionController } from '../disruption/disruption-controller.ts';
import { startEndpointsController } from '../endpoints/endpoints-controller.ts';
import { startEndpointSliceController } from '../endpointslice/endpointslice-controller.ts';
import { startResourceQuotaController } from '../resourcequota/resource-quota-controller.ts';
import { endpointsSyncInterval, loadSyncInterval } from './sync-intervals.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await testCluster(
    startEndpointsController,
    startEndpointSliceController,
    startDisruptionController,
    startResourceQuotaController,
  );
});
afterEach(() => cluster.stop());

/** The pod count that each of the four controllers reports. */
const counts = async () => [
  (await cluster.get(endpoints, 'web')).subsets?.[0]?.addresses?.length,
  (await cluster.list(endpointslices)).flatMap((slice) => slice.endpoints).filter((one) => one?.conditions?.ready)
    .length,
  (await cluster.get(poddisruptionbudgets, 'web')).status.currentHealthy,
  Number((await cluster.get(resourcequotas, 'web')).status.used?.pods),
];

test('with many pods, an isolated change syncs at once and later ones are batched', async () => {
  const api = cluster.client.resource(pods);
  const labels = { app: 'web' };
  await cluster.node('n');
  for (let i = 0; i < 300; i++) {
    const name = `p-${i}`;
    await api.create(NAMESPACE, {
      metadata: { name, labels },
      spec: { nodeName: 'n', containers: [{ name: 'c', image: 'i' }] },
    });
    const status = {
      phase: 'Running',
      podIPs: [{ ip: `10.244.${i >> 7}.${(i & 127) + 1}` }],
      conditions: [{ type: 'Ready', status: 'True' }],
    };
    await api.patch(NAMESPACE, name, { type: 'merge', body: { status } }, { subresource: 'status' });
  }
  const metadata = { name: 'web' };
  await cluster.create(services, { metadata, spec: { selector: labels, ports: [{ port: 80 }] } });
  await cluster.create(poddisruptionbudgets, {
    metadata,
    spec: { selector: { matchLabels: labels }, minAvailable: 1 },
  });
  await cluster.create(resourcequotas, { metadata, spec: { hard: { pods: '999' } } });
  await cluster.advance(1000);
  await cluster.advance(1000);
  expect(await counts()).toEqual([300, 300, 300, 300]);

  for (let i = 0; i < 10; i++) {
    await api.delete(NAMESPACE, `p-${i}`, { gracePeriodSeconds: 0 });
    await cluster.quiet();
    expect(await counts()).toEqual([299, 299, 299, 299]);
  }
  await cluster.advance(endpointsSyncInterval(300));
  expect(await counts()).toEqual([290, 290, 290, 290]);
});

test.each([
  { pods: 49, recentChanges: 49, ms: 0 },
  { pods: 100, recentChanges: 300, ms: 0 },
  { pods: 100, recentChanges: 500, ms: 400 },
  { pods: 3, recentChanges: 5000, ms: 30 },
  { pods: 500, recentChanges: 5000, ms: 1000 },
])('an object with $pods pods waits $ms ms after $recentChanges recent changes', ({ pods, recentChanges, ms }) => {
  expect(loadSyncInterval(pods, recentChanges)).toBe(ms);
});
