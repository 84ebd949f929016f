import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type TestCluster, testCluster } from '../../../../test/support/controller-cluster.ts';
import { testAuthority } from '../../../../test/support/x509-testing.ts';
import { type CertificateSigningRequest, certificatesigningrequests } from '../../../kube/api/certificates/v1.gen.ts';
import { leases } from '../../../kube/api/coordination/v1.gen.ts';
import { type Node, namespaces, nodes } from '../../../kube/api/core/v1.gen.ts';
import { CLIENT_KEY_ANNOTATION } from '../../../kube/component-base/authentication/node-recovery-token.ts';
import { formatMicroTime } from '../../../kube/schema/scalars/time.ts';
import { createCertificateRequest, generateKey } from '../../../lib/x509/x509.ts';
import { parseRequest, signers } from '../csrsigning/requests.ts';
import { startCsrApprovingController } from './csr-approving-controller.ts';
import { DeletedNodes } from './deleted-nodes.ts';
import { hasRejoinProof, rejoinProof } from './rejoin-proof.ts';
import { requestsOnlyOwnNames, reservedHostAddresses } from './serving-names.ts';

const [ca, newCa] = [testAuthority('ca'), testAuthority('new')];
const signing = { authority: () => newCa, trusted: () => newCa.cert + ca.cert, duration: 0 };
let cluster: TestCluster;
let permitted: string;
beforeEach(async () => {
  permitted = 'nodeclient';
  cluster = await testCluster((context) =>
    startCsrApprovingController({ ...context, signing }, async (_, subresource) => subresource === permitted),
  );
});
afterEach(() => cluster.stop());

function requestOf(node: string, names: { readonly dns?: readonly string[]; readonly ips?: readonly string[] } = {}) {
  const subject = { commonName: `system:node:${node}`, organizations: ['system:nodes'] };
  return Buffer.from(createCertificateRequest({ ...generateKey(), subject, names })).toString('base64');
}

type Proof = (request: string) => Record<string, string>;

function join(name: string, node = 'pi', proof?: Proof) {
  const request = requestOf(node);
  return cluster.create(certificatesigningrequests, {
    metadata: { name, annotations: proof?.(request) },
    spec: { signerName: signers.kubeletClient, usages: ['digital signature', 'client auth'], request },
  });
}

/** By default it expires a second after the Node's creation. */
const certificateOf = (node: string, by = ca, expiresIn = 1000) =>
  by.issue({ commonName: `system:node:${node}`, notAfter: cluster.clock.now() + expiresIn });
const ownKey: Proof = (request) => rejoinProof(certificateOf('pi'), request);

describe('the bootstrap CSR of a joining machine', () => {
  const decision = async (name: string) => (await cluster.get(certificatesigningrequests, name)).status.conditions?.[0];
  const lease = () => cluster.client.resource(leases);
  /** The node's clock is a day behind. */
  const spec = () => ({ renewTime: formatMicroTime(cluster.clock.now() - 86_400_000) });
  const register = async () => {
    await cluster.client.resource(namespaces).create('', { metadata: { name: 'kube-node-lease' } });
    await cluster.node('pi');
    await lease().create('kube-node-lease', { metadata: { name: 'pi' }, spec: spec() });
    await cluster.quiet();
  };
  const heartbeat = async () => {
    await cluster.advance(10_000);
    await lease().patch('kube-node-lease', 'pi', { type: 'merge', body: { spec: spec() } });
    await cluster.quiet();
  };

  test("is denied for a running node's name, even with that node's key and after a server restart", async () => {
    await register();
    await cluster.restart();
    await join('twin', 'pi', ownKey);
    await join('other', 'pi-2');
    expect(await decision('twin')).toBeUndefined();
    expect(await decision('other')).toMatchObject({ type: 'Approved' });
    await heartbeat();
    await cluster.advance(1000);
    expect(await decision('twin')).toMatchObject({
      type: 'Denied',
      reason: 'NodeNameInUse',
      message: expect.stringContaining('--node-name'),
    });
    expect((await cluster.events()).join()).toContain('NodeNameInUse');
  });

  test('is approved at once for the name of a deleted Node', async () => {
    await join('first');
    await register();
    await heartbeat();
    await cluster.client.resource(nodes).delete('', 'pi');
    await cluster.quiet();
    await join('second');
    expect(await decision('second')).toMatchObject({ type: 'Approved' });
  });

  test('is approved for a Node that an administrator created in advance', async () => {
    await cluster.node('pi');
    await join('first');
    expect(await decision('first')).toMatchObject({ type: 'Approved' });
  });

  test.each<[string, Proof | undefined]>([
    ['only a token', undefined],
    ["another node's key", (request) => rejoinProof(certificateOf('pi-2'), request)],
    ['a certificate of another CA', (request) => rejoinProof(certificateOf('pi', testAuthority('ca')), request)],
    ['the certificate without its key', (request) => rejoinProof({ ...certificateOf('pi'), key: ca.key }, request)],
    ['the proof of another request', () => ownKey(requestOf('pi'))],
    ["a former holder's key", (request) => rejoinProof(certificateOf('pi', ca, -3_600_000), request)],
  ])("is denied for a stopped node's name with %s", async (_, proof) => {
    await register();
    await cluster.advance(60_000);
    await join('thief', 'pi', proof);
    expect(await decision('thief')).toMatchObject({
      type: 'Denied',
      reason: 'NodeNameInUse',
      message: expect.stringContaining('delete the Node and join again. Deleting a Node deletes its pods'),
    });
  });

  test('is denied for the name of a node whose Lease is missing', async () => {
    await cluster.create(nodes, { metadata: { name: 'pi' }, status: { nodeInfo: { kubeletVersion: 'v1.36.1' } } });
    await join('thief');
    expect(await decision('thief')).toMatchObject({ type: 'Denied' });
  });

  test("is approved with the node's expired certificate, once the Lease has expired", async () => {
    await register();
    const expired = certificateOf('pi');
    await heartbeat();
    await join('again', 'pi', (request) => rejoinProof(expired, request));
    await cluster.advance(39_000);
    expect(await decision('again')).toBeUndefined();
    await cluster.advance(2000);
    expect(await decision('again')).toMatchObject({ type: 'Approved' });
  });

  test('is approved again after an interrupted join', async () => {
    await join('first');
    await join('retry');
    await cluster.advance(21_000);
    expect(await decision('retry')).toMatchObject({ type: 'Approved' });
  });

  test('is denied if another machine just joined with the same name', async () => {
    await join('first');
    await join('twin');
    await register();
    await heartbeat();
    await cluster.advance(1000);
    expect([(await decision('first'))?.type, (await decision('twin'))?.type]).toEqual(['Approved', 'Denied']);
  });

  test('stays pending without the nodeclient permission', async () => {
    permitted = 'selfnodeclient';
    await join('first');
    expect(await decision('first')).toBeUndefined();
  });
});

test.each<[string, string, boolean]>([
  ['edge', 'edge', true],
  ['edge.example.org', 'edge.example.org', true],
  ['edge', '192.0.2.7', true],
  ['edge', '2001:db8::7', true],
  ['edge', 'KUBERNETES.default.svc', false],
  ['edge', '*.default.svc', false],
  ['edge', 'bank.example.org', false],
  ['edge', 'other', false],
  ['kubernetes', 'kubernetes', false],
  ['webhook.other.svc', 'webhook.other.svc', false],
  ['web.other.svc.cluster.local', 'web.other.svc.cluster.local', false],
  ['api.example.com', 'api.example.com', false],
  ['a.wild.example.com', 'a.wild.example.com', false],
  ['edge', '192.0.2.1', false],
  ['edge', '::ffff:c000:201', false],
  ['edge', '2001:db8::1', false],
  ['edge', '2001:db8::8', false],
  ['edge', '10.96.0.10', false],
])(
  'the serving certificate of node %s, which lists the address %s, is approved: %s',
  async (name, address, expected) => {
    const nodeAt = (name: string, address: string) =>
      cluster.create(nodes, { metadata: { name }, status: { addresses: [{ type: 'InternalIP', address }] } });
    const all = [await nodeAt(name, address), await nodeAt('other', '2001:DB8:0::8')];
    const template = await join('csr', name);
    const request = requestOf(name, /^[\d.]+$|:/.test(address) ? { ips: [address] } : { dns: [address] });
    const object: CertificateSigningRequest = {
      ...template,
      spec: { ...template.spec, request, username: `system:node:${name}`, groups: ['system:nodes'] },
    };
    const reserved = [
      'kubernetes',
      'API.example.com.',
      '*.wild.example.com',
      '.cluster.local',
      '192.0.2.1',
      '2001:db8:0::1',
    ];
    expect(requestsOnlyOwnNames(object, parseRequest(object), all, reserved, ['10.96.0.0/16'])).toBe(expected);
  },
);

test("the server host's addresses are reserved, except for a node that connects from that host", () => {
  const own = ['192.0.2.1', '192.0.2.2'];
  expect(reservedHostAddresses(own, '::ffff:192.0.2.1')).toEqual([]);
  for (const origin of ['192.0.2.9', undefined]) expect(reservedHostAddresses(own, origin)).toEqual(own);
});

test('a node counts as deleted for every later controller, until it has a new key or joins with a token', async () => {
  const resource = cluster.client.resource(nodes);
  const node = await resource.create('', { metadata: { name: 'pi', annotations: { [CLIENT_KEY_ANNOTATION]: 'old' } } });
  const withKey = (key?: string): Node => ({
    ...node,
    metadata: { ...node.metadata, annotations: key ? { [CLIENT_KEY_ANNOTATION]: key } : {} },
  });
  const held = (...all: (Node | undefined)[]) =>
    Promise.all(all.map((one) => new DeletedNodes(cluster.client).has('pi', one)));
  expect(await held(node, undefined)).toEqual([false, true]);
  await cluster.quiet();
  await resource.delete('', 'pi');
  await cluster.advance(2 * 3_600_000);
  expect(await held(withKey(), withKey('old'), withKey('new'))).toEqual([true, true, false]);
  await join('again');
  await cluster.quiet();
  expect(await held(withKey(), withKey('old'))).toEqual([false, false]);
});

test('the certificate of a retired node is no proof for its successor', async () => {
  const node = await cluster.client.resource(nodes).create('', { metadata: { name: 'pi' } });
  const request = await join('again', 'pi', ownKey);
  expect(hasRejoinProof(request, node, ca.cert)).toBe(true);
  expect(hasRejoinProof(request, node, ca.cert, '4000000000000000')).toBe(false);
});
