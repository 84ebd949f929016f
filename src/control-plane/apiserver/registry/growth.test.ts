import { expect, test } from 'vitest';
import { coreFixture } from '../../../../test/support/core-fixture.ts';
import { leases } from '../../../kube/api/coordination/v1.gen.ts';
import { configmaps } from '../../../kube/api/core/v1.gen.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { GrowthReserve, growthOf, isEssential } from './growth.ts';

const sized = (bytes: number) => ({
  apiVersion: 'v1',
  kind: 'Any',
  metadata: { name: 'a', uid: '1', resourceVersion: '1', creationTimestamp: '', annotations: { a: 'x'.repeat(bytes) } },
});

const write = (resource: string, object: KubeObject, old: KubeObject | undefined) => ({
  resource,
  object,
  old,
  growth: growthOf(object, old),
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
  expect(isEssential(write(resource, sized(bytes), before === undefined ? undefined : sized(before)))).toBe(essential);
});

test('while growth is refused, an object that exists gets AlreadyExists, and a Lease is created', async () => {
  await using f = coreFixture();
  const create = (name: string) => f.client.resource(configmaps).create('one', { metadata: { name } });
  await create('a');
  f.core.limitGrowth({
    check(resource, object, old) {
      if (!isEssential(write(resource, object, old))) throw new Error('no memory');
    },
  });
  await expect(create('a')).rejects.toThrow('already exists');
  await expect(create('b')).rejects.toThrow('no memory');
  const lease = await f.client.resource(leases).create('one', { metadata: { name: 'a' } });
  expect(lease.metadata.name).toBe('a');
});

test('the guard learns how much each write adds', async () => {
  await using f = coreFixture();
  const grown: number[] = [];
  f.core.limitGrowth({ check() {}, grew: (bytes) => void grown.push(Math.round(bytes / 10_000)) });
  const api = f.client.resource(configmaps);
  await api.create('one', { metadata: { name: 'a' }, data: { a: 'x'.repeat(50_000) } });
  for (const length of [70_000, 10])
    await api.patch('one', 'a', { type: 'merge', body: { data: { a: 'x'.repeat(length) } } });
  expect(grown).toEqual([5, 2, 0]);
});

test('one resource cannot exceed its reserve, or use up that of another', () => {
  const reserve = new GrowthReserve();
  const take = (resource: string) => reserve.take(write(resource, sized(4000), undefined), 256 * 10_000);
  expect(['endpoints', 'endpoints', 'endpoints', 'leases.coordination.k8s.io'].map(take)).toEqual([
    true,
    true,
    false,
    true,
  ]);
  reserve.refill();
  expect(take('endpoints')).toBe(true);
});

/** Each resource may grow by 1,000 bytes, and small updates together by 2,000. */
const LIMIT = 256_000;

test('small updates are limited per resource and in total, and shrinking returns bytes', () => {
  const reserve = new GrowthReserve();
  const update = (resource: string, bytes: number) =>
    reserve.take(write(resource, sized(1000 + bytes), sized(1000)), LIMIT);
  expect([600, 600, -300, 600].map((bytes) => update('a', bytes))).toEqual([true, false, true, true]);
  expect([update('b', 900), update('c', 900), update('c', 0)]).toEqual([true, false, true]);
  expect([update('nodes/status', 900), update('nodes/status', 900)]).toEqual([true, false]);
  // Shrinking what was stored before the pressure began gives no credit.
  expect([update('c', -900), update('c', 900)]).toEqual([true, false]);
});

test('a deletion starts and finishes when the reserve is used up', () => {
  const reserve = new GrowthReserve();
  const deleting = (bytes: number) => ({
    ...sized(0),
    metadata: { ...sized(bytes).metadata, deletionTimestamp: 'now' },
  });
  for (const resource of ['pods', 'pods/status'])
    expect(reserve.take(write(resource, sized(1000), sized(0)), LIMIT)).toBe(true);
  expect(reserve.take(write('pods', deleting(0), sized(0)), LIMIT)).toBe(true);
  expect(reserve.take(write('pods/status', deleting(900), deleting(0)), LIMIT)).toBe(true);
  expect(reserve.take(write('pods', deleting(900), deleting(0)), LIMIT)).toBe(false);
});

test.each([
  ['events', 'Warning', true],
  ['events.events.k8s.io', 'Warning', true],
  ['events', 'Normal', false],
  ['secrets', 'Warning', false],
])('creating %s of type %s is essential: %s', (resource, type, essential) => {
  const object = { ...sized(100), type };
  expect(isEssential(write(resource, object, undefined))).toBe(essential);
});
