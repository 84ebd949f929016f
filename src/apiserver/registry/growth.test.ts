import { expect, test } from 'vitest';
import { coreFixture } from '../../../test/support/core-fixture.ts';
import { leases } from '../../api/coordination/v1.gen.ts';
import { configmaps } from '../../api/core/v1.gen.ts';
import { CreateReserve, isEssential } from './growth.ts';

const sized = (bytes: number) => ({
  apiVersion: 'v1',
  kind: 'Any',
  metadata: { name: 'a', uid: '1', resourceVersion: '1', creationTimestamp: '', annotations: { a: 'x'.repeat(bytes) } },
});

test.each([
  ['pods', 0, undefined, false],
  ['leases.coordination.k8s.io', 0, undefined, true],
  ['leases.coordination.k8s.io', 100_000, undefined, false],
  ['leases.example.com', 0, undefined, false],
  ['certificatesigningrequests.certificates.k8s.io', 2000, undefined, true],
  ['certificatesigningrequests.certificates.k8s.io', 100_000, undefined, false],
  ['endpointslices.discovery.k8s.io', 40_000, undefined, true],
  ['endpointslices.discovery.k8s.io', 40_000, 0, true],
  ['endpoints', 200_000, 0, true],
  ['endpoints', 1_000_000, 0, false],
  ['nodes.example.com/status', 50_000, 0, false],
  ['configmaps', 5000, 0, false],
  ['configmaps', 5000, 9000, true],
  ['deployments.apps/scale', 300, 0, true],
  ['pods/status', 5000, 0, true],
  ['pods/status', 50_000, 0, false],
  ['nodes/status', 50_000, 0, true],
])('%s of %i bytes over %s is essential: %s', (resource, bytes, before, essential) => {
  expect(isEssential(resource, sized(bytes), before === undefined ? undefined : sized(before))).toBe(essential);
});

test('while growth is refused, an object that exists gets AlreadyExists, and a Lease is created', async () => {
  await using f = coreFixture();
  const create = (name: string) => f.client.resource(configmaps).create('one', { metadata: { name } });
  await create('a');
  f.core.limitGrowth((resource, object, old) => {
    if (!isEssential(resource, object, old)) throw new Error('no memory');
  });
  await expect(create('a')).rejects.toThrow('already exists');
  await expect(create('b')).rejects.toThrow('no memory');
  const lease = await f.client.resource(leases).create('one', { metadata: { name: 'a' } });
  expect(lease.metadata.name).toBe('a');
});

test('one resource cannot exceed its reserve, or use up that of another', () => {
  const reserve = new CreateReserve();
  const take = (resource: string) => reserve.take(resource, sized(4000), 256 * 10_000);
  expect(['a', 'a', 'a', 'b'].map(take)).toEqual([true, true, false, true]);
  reserve.refill();
  expect(take('a')).toBe(true);
});
