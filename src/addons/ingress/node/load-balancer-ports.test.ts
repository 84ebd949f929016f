import { expect, test } from 'vitest';
import { serviceOf } from '../../../../test/support/ingress-fixtures.ts';
import { groupListeners } from '../model/sockets.ts';
import { yieldToLoadBalancers } from './load-balancer-ports.ts';

const owner = { kind: 'IngressClass', namespace: '', name: 'skiff' };
const { sockets } = groupListeners(
  [80, 443].map((port) => ({ owner, name: String(port), protocol: 'HTTP', port, virtualHosts: [] })),
);

function besideBalancerAt(ip: string) {
  const service = { ...serviceOf('nginx', { type: 'LoadBalancer' }), status: { loadBalancer: { ingress: [{ ip }] } } };
  const result = yieldToLoadBalancers(sockets, [service], () => new Set(['192.0.2.1']));
  return [result.sockets.map(({ port }) => port), result.problems.map(({ message }) => message)];
}

test("a load balancer keeps its port at the node's address", () => {
  expect(besideBalancerAt('192.0.2.1')).toEqual([
    [443],
    ['port 80 is in use by the LoadBalancer Service default/nginx'],
  ]);
});

test('a load balancer with its own address does not displace a socket', () => {
  expect(besideBalancerAt('192.0.2.100')).toEqual([[80, 443], []]);
});

test('an edited load balancer does not displace a socket until its controller assigns the port', () => {
  const base = serviceOf('nginx', { type: 'LoadBalancer' });
  const metadata = { ...base.metadata, annotations: { 'skiff.dev/load-balancer-node': '' } };
  const ingress = [{ ip: '192.0.2.1', ports: [{ protocol: 'TCP' as const, port: 8080 }] }];
  const service = { ...base, metadata, status: { loadBalancer: { ingress } } };
  expect(yieldToLoadBalancers(sockets, [service], () => new Set(['192.0.2.1'])).sockets).toEqual(sockets);
});
