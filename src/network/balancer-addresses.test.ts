import { beforeEach, expect, test } from 'vitest';
import { FakeCluster, makeService } from '../../test/support/proxy-fixtures.ts';
import { type Service, services } from '../api/core/v1.gen.ts';
import { LOAD_BALANCER_NODE_ANNOTATION } from '../api/load-balancer.ts';
import type { Run } from '../dataplane/run.ts';
import { FakeClock } from '../utils/clock.ts';
import { silent } from '../utils/log.ts';
import { startBalancerAddresses } from './balancer-addresses.ts';

let clock: FakeClock;
let cluster: FakeCluster;
let addresses: Set<string>;
/** Pairs of addresses: who is announced, and which neighbour is asked for. */
let announced: unknown[];
let broken: boolean;

const run: Run = async (command, args) => {
  if (broken) throw new Error('no');
  if (command === process.execPath) announced.push(...JSON.parse(args.at(-1) ?? '[]'));
  const [, verb, address = ''] = args;
  if (verb === 'replace') addresses.add(address);
  if (verb === 'del') addresses.delete(address);
  if (args.includes('neigh'))
    return '192.0.2.254 dev eth0 FAILED\n192.0.2.253 dev eth0 lladdr 02:00:00:00:00:01 STALE\n';
  if (args.includes('global')) return '2: eth0    inet 192.0.2.10/24 brd 192.0.2.255 scope global eth0\n';
  return [...addresses].map((one) => `9: skiff0    inet ${one} scope global skiff0\n`).join('');
};
const put = (name: string, holder: string, ip: string) => {
  const base = makeService(name, { type: 'LoadBalancer' });
  const service: Service = {
    ...base,
    metadata: { ...base.metadata, annotations: { [LOAD_BALANCER_NODE_ANNOTATION]: holder } },
    status: { loadBalancer: { ingress: [{ ip }] } },
  };
  cluster.put(services, service);
};
const start = () =>
  startBalancerAddresses({
    informers: cluster.informers,
    nodeName: 'here',
    clusterCIDRs: ['10.244.0.0/16'],
    clock,
    log: silent,
    run,
  });

beforeEach(() => {
  clock = new FakeClock();
  cluster = new FakeCluster(clock);
  addresses = new Set(['10.244.0.1/32', '192.0.2.40/32']);
  announced = [];
  broken = false;
});

test('the node has the addresses that it was chosen for, no others, and leaves the gateway alone', async () => {
  put('one', 'here', '192.0.2.50');
  put('two', 'elsewhere', '192.0.2.51');
  put('routed', 'here', '198.51.100.1');
  const holding = start();
  cluster.informers.start();
  await clock.advance(10);
  expect([...addresses]).toEqual(['10.244.0.1/32', '192.0.2.50/32', '198.51.100.1/32']);
  expect(announced).toEqual([['192.0.2.50', '192.0.2.254']]);
  put('one', 'elsewhere', '192.0.2.50');
  put('two', 'here', '192.0.2.51');
  cluster.remove(services, 'default', 'routed');
  await clock.advance(10);
  expect([...addresses]).toEqual(['10.244.0.1/32', '192.0.2.51/32']);
  await holding.stop();
  expect(addresses.size).toBe(2);
});

test('what failed is tried again', async () => {
  broken = true;
  put('one', 'here', '192.0.2.50');
  const holding = start();
  cluster.informers.start();
  await clock.advance(10);
  broken = false;
  await clock.advance(30_000);
  expect(addresses).toContain('192.0.2.50/32');
  await holding.stop();
});
