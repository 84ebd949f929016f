import { expect, test } from 'vitest';
import { makeService } from '../../../../test/support/proxy-fixtures.ts';
import { LOAD_BALANCER_NODE_ANNOTATION } from '../../../api/load-balancer.ts';
import { groupListeners } from '../model/sockets.ts';
import { yieldToLoadBalancers } from './load-balancer-ports.ts';

const owner = { kind: 'IngressClass', namespace: '', name: 'skiff' };
const { sockets } = groupListeners([{ owner, name: 'http', protocol: 'HTTP', port: 80, virtualHosts: [] }]);

test.each([
  ["yields its port to a load balancer at the node's address", '10.0.0.1', '', 0],
  ['keeps its port beside a load balancer whose own address the node holds', '10.0.0.240', 'node-a', 1],
])('%s', (_, ip, holder, kept) => {
  const plain = makeService('web', { type: 'LoadBalancer', ports: [{ port: 80, targetPort: 80, protocol: 'TCP' }] });
  const metadata = { ...plain.metadata, annotations: { [LOAD_BALANCER_NODE_ANNOTATION]: holder } };
  const service = { ...plain, metadata, status: { loadBalancer: { ingress: [{ ip }] } } };
  const result = yieldToLoadBalancers(sockets, [service], () => new Set(['10.0.0.1', '10.0.0.240']));
  expect([result.sockets.length, result.problems.length]).toEqual([kept, 1 - kept]);
});
