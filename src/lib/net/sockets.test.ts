import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { closeClient, joinSockets, whenClosed } from './sockets.ts';

async function tcpPair(): Promise<[Socket, Socket]> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const near = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  const [far] = await once(server, 'connection');
  server.close();
  return [near, far];
}

test.each(['client', 'backend'])(
  'a slow %s that keeps pinging gets every byte after the other side closed',
  async (slow) => {
    const [[client, front], [backend, back]] = [await tcpPair(), await tcpPair()];
    joinSockets(front, back);
    const [reader, writer] = slow === 'client' ? [client, backend] : [backend, client];
    writer.write(Buffer.alloc(8_000_000));
    closeClient(writer);
    let received = 0;
    for await (const chunk of reader) {
      received += chunk.length;
      reader.write('ping');
      await sleep(2);
    }
    expect(received).toBe(8_000_000);
    await Promise.all([front, back, writer].map(whenClosed));
  },
);

test('joins the chunks of one turn, and stops reading at 256 KiB while the other side takes nothing', async () => {
  const writes: number[] = [];
  const client = new Duplex({ read() {}, writev: (chunks) => writes.push(chunks.length) });
  const backend: Duplex = new Duplex({ read: () => backend.push(Buffer.alloc(16_384)) });
  joinSockets(client, backend);
  await expect.poll(() => writes).toEqual([16]);
  expect([client.writableLength, backend.isPaused()]).toEqual([262_144, true]);
});
