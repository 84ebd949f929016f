import { once } from 'node:events';
import { connect, createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { testCluster } from '../../../test/support/controller-cluster.ts';
import { testAuthority } from '../../../test/support/x509-testing.ts';
import { RevokedNodes } from '../../control-plane/apiserver/authentication/revoked-nodes.ts';
import { nodes } from '../../kube/api/core/v1.gen.ts';
import { kubeletConnector } from './kubelets.ts';

const authority = testAuthority('cluster');
const revoked = new RevokedNodes();

/** Connects to the kubelet of node "one", whose address is served with a certificate for `commonName` and `ip`. */
async function handshake(commonName: string, ip = '127.0.0.1', serialPrefix?: string): Promise<void> {
  const server = createServer(
    authority.issue({ commonName, extendedUsages: ['server auth'], names: { ips: [ip] }, serialPrefix }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const cluster = await testCluster(() => ({ stop: async () => {} }));
  onTestFinished(() => cluster.stop());
  const node = await cluster.create(nodes, {
    metadata: { name: 'one' },
    status: {
      addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
      daemonEndpoints: { kubeletEndpoint: { Port: Object(server.address()).port } },
    },
  });
  const client = authority.issue({ commonName: 'client', extendedUsages: ['client auth'] });
  const { host, port, tls } = await kubeletConnector({
    node: () => node,
    tunnel: () => undefined,
    isRevoked: (certificate) => revoked.refusesCertificate(certificate),
    credentials: () => ({ certificateAuthority: authority.cert, client }),
  }).kubeletFor('one');
  const socket = connect({ host, port, ...tls });
  await once(socket, 'secureConnect').finally(() => socket.destroy());
}

test.each(['system:node:one', 'signed-by-hand'])('accepts a kubelet with the certificate %s', async (name) => {
  await expect(handshake(name)).resolves.toBeUndefined();
});

test("a Node's address cannot lead to the API server or another kubelet", async () => {
  for (const name of ['kube-apiserver', 'system:node:two'])
    await expect(handshake(name)).rejects.toThrow(`the kubelet address of node one is served by ${name}`);
});

test('the certificate must cover the address', async () => {
  await expect(handshake('system:node:one', '192.0.2.1')).rejects.toThrow("does not match certificate's altnames");
});

test("a retired kubelet's certificate does not stand in for its successor's", async () => {
  const serialPrefix = '4ABCDEF012345678';
  revoked.replace([{ name: 'one', serialPrefix }]);
  onTestFinished(() => revoked.replace([]));
  await expect(handshake('system:node:one')).rejects.toThrow('certificate of a retired machine');
  await expect(handshake('system:node:one', '127.0.0.1', serialPrefix)).resolves.toBeUndefined();
});
