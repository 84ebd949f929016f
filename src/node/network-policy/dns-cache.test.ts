import { afterAll, beforeAll, expect, test } from 'vitest';
import { type MemoryServer, memoryServer } from '../../../test/support/memory-server.ts';
import { namespaces, pods, services } from '../../kube/api/core/v1.gen.ts';
import { type NetworkPolicyPeer, networkpolicies } from '../../kube/api/networking/v1.gen.ts';
import { realClock as clock } from '../../lib/async/clock.ts';
import { dnsCacheAddresses } from './dns-cache.ts';
import { parseQuery } from './traffic/query.ts';
import { explainTraffic } from './traffic/report.ts';

let server: MemoryServer;
beforeAll(async () => {
  server = await memoryServer({ clock, namespaces: ['shop', 'kube-system'] });
});
afterAll(() => server.close());

const DRY_RUN = { dryRun: true } as const;
const LOCAL = '169.254.20.10';

const cacheOf = (args: string[], { hostNetwork = true, add = ['NET_ADMIN'], nodeName = 'one' } = {}) =>
  server.client.resource(pods).create(
    'kube-system',
    {
      metadata: { name: 'cache' },
      spec: {
        nodeName,
        hostNetwork,
        containers: [{ name: 'main', image: 'cache', args, securityContext: { capabilities: { add } } }],
      },
    },
    DRY_RUN,
  );

test.each([
  [['-localip', `${LOCAL},10.96.0.10`, '-conf', '/etc/Corefile'], {}, [LOCAL, '10.96.0.10']],
  [['--localip=fd00::a'], {}, ['fd00::a']],
  [['-localip', '1.2.3.4;flush'], {}, []],
  [['-localip', '1.2.3'], {}, []],
  [['-localip', LOCAL], { hostNetwork: false }, []],
  [['-localip', LOCAL], { add: [] }, []],
])('the arguments %j of a pod with %j name the addresses %j', async (args, options, expected) => {
  expect(dnsCacheAddresses(await cacheOf(args, options))).toEqual(expected);
});

const dnsPods = { namespaceSelector: {}, podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } } };
const block = (address: string) => ({ ipBlock: { cidr: `${address}/32` } });

test.each<[NetworkPolicyPeer, string, string, string, string]>([
  [dnsPods, 'one', LOCAL, '53/UDP', 'allowed'],
  [dnsPods, 'one', 'svc/kube-system/kube-dns', '53/UDP', 'allowed'],
  [dnsPods, 'one', LOCAL, '8080', 'denied'],
  [dnsPods, 'two', LOCAL, '53/UDP', 'denied'],
  [block(LOCAL), 'one', LOCAL, '53/UDP', 'allowed'],
  [block(LOCAL), 'one', 'svc/kube-system/kube-dns', '53/UDP', 'denied'],
])('with a rule for %j and a cache on node %s, %s %s is %s', async (peer, nodeName, target, port, verdict) => {
  const { client } = server;
  const spec = { nodeName: 'one', containers: [{ name: 'main', image: 'shop' }] };
  const web = await client.resource(pods).create('shop', { metadata: { name: 'web' }, spec }, DRY_RUN);
  const policy = { metadata: { name: 'dns' }, spec: { podSelector: {}, egress: [{ to: [peer] }] } };
  const service = {
    metadata: { name: 'kube-dns' },
    spec: { clusterIP: '10.96.0.10', ports: [{ port: 53, protocol: 'UDP' as const }] },
  };
  const cluster = {
    policies: [await client.resource(networkpolicies).create('shop', policy, DRY_RUN)],
    pods: [web, await cacheOf(['-localip', `${LOCAL},10.96.0.10`], { nodeName })],
    namespaces: (await client.resource(namespaces).list('')).items,
    services: [await client.resource(services).create('kube-system', service, DRY_RUN)],
    endpointSlices: [],
    nodes: [],
  };
  expect(explainTraffic(cluster, parseQuery('web', target, port, 'shop')).verdict).toBe(verdict);
});
