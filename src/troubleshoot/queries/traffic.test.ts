import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { memoryServer } from '../../../test/support/memory-server.ts';
import { nodes, pods, services } from '../../kube/api/core/v1.gen.ts';
import { endpointslices } from '../../kube/api/discovery/v1.gen.ts';
import { networkpolicies } from '../../kube/api/networking/v1.gen.ts';
import { realClock } from '../../lib/async/clock.ts';
import { parseQuery } from '../../node/network-policy/traffic/query.ts';
import { explainClusterTraffic } from './traffic.ts';
import { describeTraffic } from './traffic-text.ts';

const server = await memoryServer({ clock: realClock, namespaces: ['shop', 'kube-system'] });
const { client } = server;
afterAll(() => server.close());

beforeAll(async () => {
  const status = { subresource: 'status' };
  for (const i of [1, 2]) {
    await client.resource(nodes).create('', { metadata: { name: `n${i}` } });
    const body = { status: { addresses: [{ type: 'InternalIP', address: `192.0.2.${i}` }] } };
    await client.resource(nodes).patch('', `n${i}`, { type: 'merge', body }, status);
  }
  for (const [name, app, nodeName, ip] of [
    ['client', 'client', 'n1', '10.244.1.2'],
    ['web', 'web', 'n2', '10.244.2.2'],
    ['canary', 'canary', 'n1', '10.244.1.3'],
  ] as const) {
    const ports = [{ name: 'http', containerPort: 8080, hostPort: name === 'canary' ? 88 : undefined }];
    const spec = { nodeName, containers: [{ name: 'c', image: 'i', ports }] };
    await client.resource(pods).create('shop', { metadata: { name, labels: { app } }, spec });
    await client
      .resource(pods)
      .patch('shop', name, { type: 'merge', body: { status: { podIP: ip, podIPs: [{ ip }] } } }, status);
  }
  const service = async (
    namespace: string,
    name: string,
    spec: object,
    port: object,
    addresses: string[],
    labels = {},
  ) => {
    await client.resource(services).create(namespace, { metadata: { name }, spec });
    await client.resource(endpointslices).create(namespace, {
      metadata: { name, labels: { 'kubernetes.io/service-name': name, ...labels } },
      addressType: 'IPv4',
      ports: [port],
      endpoints: addresses.map((address) => ({ addresses: [address] })),
    });
  };
  await service('shop', 'front', { type: 'NodePort', ports: [{ port: 80, nodePort: 30080 }] }, { port: 8080 }, [
    '10.244.2.2',
    '10.244.1.3',
  ]);
  await service('shop', 'empty', { ports: [{ port: 80 }] }, { port: 8080 }, []);
  await service('shop', 'any', { ports: [{ port: 9 }] }, { port: 9 }, ['10.244.2.2']);
  const allPorts = { metadata: { annotations: { 'skiff.dev/all-ports': 'true' } } };
  await client.resource(services).patch('shop', 'any', { type: 'merge', body: allPorts });
  const dns = { port: 53, protocol: 'UDP' } as const;
  await service('kube-system', 'kube-dns', { ports: [dns] }, dns, ['10.244.1.1'], {
    'endpointslice.kubernetes.io/managed-by': 'skiff-dns',
  });
  const app = (name: string) => ({ podSelector: { matchLabels: { app: name } } });
  await client.resource(networkpolicies).create('shop', {
    metadata: { name: 'client' },
    spec: {
      ...app('client'),
      policyTypes: ['Egress'],
      egress: [
        { to: [{ ...app('web') }], ports: [{ port: 'http' }] },
        { to: [{ namespaceSelector: {}, podSelector: { matchLabels: { 'k8s-app': 'kube-dns' } } }] },
      ],
    },
  });
  await client
    .resource(networkpolicies)
    .create('shop', { metadata: { name: 'web' }, spec: { ...app('web'), ingress: [{ from: [app('client')] }] } });
});

const explain = async (line: string) => {
  const [source = '', destination = '', port = ''] = line.split(' ');
  return explainClusterTraffic(client, parseQuery(source, destination, port, 'shop'));
};

test('names the policy and rule for each endpoint of a Service', async () => {
  expect(describeTraffic(await explain('client svc/front 80'))).toEqual([
    'Allowed on some paths only.',
    'pod shop/client (10.244.1.2) -> pod shop/canary (10.244.1.3), port 8080/TCP',
    '  Egress:  denied by NetworkPolicy shop/client: no rule matches the destination',
    '  Ingress: allowed; no ingress policy selects the destination',
    'pod shop/client (10.244.1.2) -> pod shop/web (10.244.2.2), port 8080/TCP',
    '  Egress:  allowed by NetworkPolicy shop/client, spec.egress[0]',
    '  Ingress: allowed by NetworkPolicy shop/web, spec.ingress[0]',
  ]);
});

test.each([
  ['client web http', 'allowed', 'spec.egress[0]'],
  ['10.244.1.2 pod/shop/web 8080/udp', 'denied', 'spec.egress[0] matches the destination but not the port'],
  ['canary shop/web 8080', 'denied', 'denied by NetworkPolicy shop/web: no rule matches the source'],
  ['client kube-system/kube-dns 53/udp', 'allowed', 'cluster DNS'],
  ['client 198.51.100.1 443', 'denied', '-> 198.51.100.1, port 443/TCP'],
  ['client node/n1 10250', 'denied', '-> node n1 (192.0.2.1)'],
  ['node/n2 web 8080', 'allowed', 'a node can always reach its own pods'],
  ['node/n1 web 8080', 'denied', 'no rule matches the source'],
  ['web web 8080', 'allowed', 'a pod can always reach itself'],
  ['client 192.0.2.1 30080', 'denied', 'sees the address of node n1'],
  ['198.51.100.1 192.0.2.1 88', 'allowed', '-> pod shop/canary (10.244.1.3), port 8080/TCP'],
  ['client any 8080', 'allowed', '-> pod shop/web (10.244.2.2), port 8080/TCP'],
  ['client empty 80', 'unreachable', 'no ready endpoint'],
])('%s is %s', async (line, verdict, text) => {
  const explanation = await explain(line);
  expect(explanation.verdict).toBe(verdict);
  expect(describeTraffic(explanation).join('\n')).toContain(text);
});

test("policies see the tunnel's port between pods of an ambient mesh", async () => {
  const annotate = (name: string, value: string | null) =>
    client.resource(pods).patch('shop', name, {
      type: 'merge',
      body: { metadata: { annotations: { 'ambient.istio.io/redirection': value } } },
    });
  onTestFinished(async () => {
    for (const name of ['client', 'web']) await annotate(name, null);
  });
  const unchecked = 'Istio handles this connection, and its own policies and routes were not checked.';
  await annotate('web', 'enabled');
  expect(await explain('client web 8080')).toMatchObject({ verdict: 'allowed', warnings: [unchecked] });
  await annotate('client', 'enabled');
  expect(describeTraffic(await explain('client web 8080'))).toEqual([
    'Denied.',
    'pod shop/client (10.244.1.2) -> pod shop/web (10.244.2.2), port 8080/TCP',
    '  Both are in a service mesh, so policies see the port of its tunnel, 15008.',
    '  Egress:  denied by NetworkPolicy shop/client: spec.egress[0] matches the destination but not the port',
    '  Ingress: allowed by NetworkPolicy shop/web, spec.ingress[0]',
    `Warning: ${unchecked}`,
  ]);
  const tunnelPorts = async (line: string) => (await explain(line)).paths.map(({ tunnelPort }) => tunnelPort);
  expect(await tunnelPorts('client svc/front 80')).toEqual([15_008, undefined]);
  expect(await tunnelPorts('client 192.0.2.1 30080')).toEqual([undefined, undefined]);
  expect(await explain('client web 8080/udp')).toMatchObject({ paths: [{ tunnelPort: undefined }], warnings: [] });
});

test.each([
  ['ghost web 80', 'Pod or Service ghost not found in namespace shop.'],
  ['svc/front web 80', 'A Service does not open connections'],
  ['client front 81', 'Service front has no port 81/TCP. Its ports: 80/TCP.'],
  ['client web grpc', 'web has no port named grpc'],
  ['client web 70000', '"70000" is not a port'],
  ['client web 80/icmp', '"80/icmp" is not a port'],
  ['client 10.0.0.0/8 80', '"10.0.0.0/8" is not an IP address'],
])('%s is refused', (line, message) => expect(explain(line)).rejects.toThrow(message));
