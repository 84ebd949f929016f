import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { PassThrough } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { makeService } from '../../test/support/proxy-fixtures.ts';
import type { Pod, Service } from '../api/core/v1.gen.ts';
import { makePod } from '../scheduler/fixtures.testing.ts';
import { localhostPorts } from './localhost-ports.ts';
import { PortListeners } from './port-listeners.ts';
import { loopbackPort } from './ports.ts';
import { openTunnel, serveTunnel } from './stdio-tunnel.ts';

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const address = server.address();
  return typeof address === 'object' && address ? address.port : 0;
}

it('finds the ports of load balancers, node ports and the host ports of live pods', () => {
  const service = (type: Service['spec']['type'], port: number, nodePort?: number) =>
    makeService('a', { type, ports: [{ port, nodePort, protocol: 'TCP', targetPort: 1 }] });
  const pod = (phase: Pod['status']['phase'], hostPort: number): Pod => {
    const ports = [
      { containerPort: 1, hostPort, protocol: 'UDP' },
      { containerPort: 2, protocol: 'TCP' },
    ] as const;
    return { ...makePod({ spec: { containers: [{ name: 'c', ports }] } }), status: { phase } };
  };
  const found = localhostPorts(
    [
      service('ClusterIP', 1),
      service('NodePort', 2, 30002),
      service('LoadBalancer', 3, 30003),
      service('LoadBalancer', 3),
    ],
    [pod('Running', 3), pod('Succeeded', 4)],
  );
  expect(found.map(({ port, protocol }) => `${port}/${protocol}`)).toEqual([
    '3/TCP',
    '3/UDP',
    '30002/TCP',
    '30003/TCP',
  ]);
});

it("leaves another program's port alone, says why a port is missing, and closes unwanted ones", async () => {
  const other = createServer();
  const port = await listen(other);
  const listeners = new PortListeners([loopbackPort(18080, 80)], (socket, to) => socket.end(String(to)));
  const wanted = [80, port].map((number) => ({ port: number, protocol: 'TCP', owner: 'Service a/b' }));
  expect(await listeners.sync([...wanted, { port: 53, protocol: 'UDP', owner: 'Pod a/c' }])).toEqual({
    ports: [],
    problems: [
      expect.stringContaining(`${port} of Service a/b is not on localhost: another program`),
      expect.stringContaining('--publish 53/udp'),
    ],
  });
  await once(other.close(), 'close');
  expect(await listeners.sync(wanted)).toEqual({ ports: [port], problems: [] });
  expect(await text(connect(port, '127.0.0.1'))).toBe(String(port));
  expect((await listeners.sync([])).ports).toEqual([]);
});

it("carries connections over a pair of pipes, to the node's own address only, until the pipes close", async () => {
  const port = await listen(createServer((socket) => socket.pipe(socket)));
  const [toNode, toHost] = [new PassThrough(), new PassThrough()];
  const served = serveTunnel(toNode, toHost, '127.0.0.1');
  const tunnel = await openTunnel(toHost, toNode);
  const data = Buffer.alloc(2 << 20, 'skiff');
  const stream = tunnel.open(String(port));
  stream.end(data);
  expect((await buffer(stream)).equals(data)).toBe(true);
  await expect(buffer(tunnel.open(`127.0.0.2 ${port}`))).rejects.toThrow('invalid port');
  toNode.end();
  await served;
});
