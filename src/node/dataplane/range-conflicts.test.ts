import fc from 'fast-check';
import { expect, test } from 'vitest';
import { makeLink, makeRoute } from '../../../test/support/pod-network.ts';
import type { Link, Route } from './host-state.ts';
import { findConflict, overlap, pickRanges, usedRanges, withoutServiceBindings } from './range-conflicts.ts';

const used = (routes: Route[], links: Link[] = []) => usedRanges({ links, routes }, 'skiff0');
const cluster = (device: string) =>
  used(
    [
      makeRoute('10.96.0.0/16', { device, skiff: true }),
      makeRoute('10.244.0.0/16', { type: 'unreachable', skiff: true }),
      makeRoute('10.244.0.2/32', { device: 'veth0123abcd' }),
    ],
    [makeLink(device, '10.244.0.1'), makeLink('veth0123abcd', '10.244.0.1')],
  );

test.each([
  ['a split default route', used([makeRoute('0.0.0.0/1'), makeRoute('128.0.0.0/1')]), '10.244', '10.96'],
  ['a LAN inside the pod range', used([], [makeLink('eth0', '10.244.7.50/24')]), '10.245', '10.96'],
  ['an on-link gateway', used([makeRoute('0.0.0.0/0', { gateway: '10.96.0.1' })]), '10.244', '10.97'],
  ['10/8 in another table', used([makeRoute('10.0.0.0/8', { table: '52' })]), '172.31', '172.30'],
  ['this cluster running', cluster('skiff0'), '10.244', '10.96'],
  ['another cluster running', cluster('skiff-1a2b3c'), '10.245', '10.97'],
])('picks free ranges with %s', (_, ranges, pods, services) => {
  expect(pickRanges({}, ranges)).toEqual({
    clusterCidr: `${pods}.0.0/16`,
    serviceClusterIpRange: `${services}.0.0/16`,
  });
});

test.each([
  ['nodelocaldns', false],
  ['kube-ipvs0', false],
  ['kube-dummy-if', false],
  ['eth0', true],
])('a new cluster avoids a Service address on %s; it conflicts with an existing one: %s', (name, conflicts) => {
  const ranges = used([], [makeLink(name, '10.96.0.10')]);
  expect(pickRanges({}, ranges).serviceClusterIpRange).toBe('10.97.0.0/16');
  expect(findConflict('10.96.0.0/16', withoutServiceBindings(ranges)) !== undefined).toBe(conflicts);
});

test('names the route that a chosen range overlaps', () => {
  expect(() => pickRanges({ clusterCidr: '10.1.0.0/16' }, used([makeRoute('10.0.0.0/8', { device: 'tun0' })]))).toThrow(
    '--cluster-cidr 10.1.0.0/16 overlaps the route to 10.0.0.0/8 on tun0',
  );
});

test('fails with a hint to set --cluster-cidr when no range is free', () => {
  expect(() => pickRanges({}, used([10, 100, 172, 198].map((net) => makeRoute(`${net}.0.0.0/8`))))).toThrow(
    'set --cluster-cidr',
  );
});

test('picked ranges overlap neither the host nor each other', () => {
  const route = fc
    .tuple(fc.constantFrom('10.244', '10.245', '10.96', '10.97', '172.31'), fc.integer({ min: 8, max: 32 }))
    .map(([net, prefix]) => makeRoute(`${net}.0.0/${prefix}`));
  const property = fc.property(fc.array(route), (routes) => {
    const { clusterCidr, serviceClusterIpRange } = pickRanges({}, used(routes));
    expect(overlap(clusterCidr, serviceClusterIpRange)).toBe(false);
    for (const cidr of [clusterCidr, serviceClusterIpRange]) expect(findConflict(cidr, used(routes))).toBeUndefined();
  });
  fc.assert(property);
});

test("picks the Service range in the pod range's IP families, avoiding IPv6 routes", () => {
  const taken = used([makeRoute('::/0', { gateway: 'fe80::1' }), makeRoute('fd00:10:96::/64', { device: 'eth0' })]);
  expect(pickRanges({ clusterCidr: 'fd00:1::/56,10.244.0.0/16' }, taken).serviceClusterIpRange).toBe(
    'fd00:10:97::/112,10.96.0.0/16',
  );
  expect(() => pickRanges({ clusterCidr: '10.244.0.0/16,fd00:10::/32' }, taken)).toThrow(
    'overlaps the route to fd00:10:96::/64',
  );
});
