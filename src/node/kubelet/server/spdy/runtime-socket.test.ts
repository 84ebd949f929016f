import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { describe, expect, onTestFinished, test } from 'vitest';
import { RuntimeSocket } from './runtime-socket.ts';

async function socketPair() {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-socket-'));
  const server = createServer().listen(join(dir, 'socket'));
  onTestFinished(() => {
    server.close();
    rmSync(dir, { recursive: true });
  });
  const socket = connect(join(dir, 'socket'));
  const [peer] = await Promise.all([
    new Promise<Socket>((resolve) => server.once('connection', resolve)),
    new Promise((resolve) => socket.once('connect', resolve)),
  ]);
  return { socket, peer };
}

/** What a stream yields if it writes just after its peer has sent a status and closed. */
async function receivedAfterFailedWrite(wrap: (socket: Socket) => Duplex): Promise<string> {
  const { socket, peer } = await socketPair();
  let received = '';
  const stream = wrap(socket).on('error', () => {});
  stream.on('data', (chunk: Buffer) => {
    received += chunk.toString();
  });
  peer.write('status');
  peer.destroy();
  stream.write('stdin');
  await new Promise((resolve) => stream.once('close', resolve));
  return received;
}

describe.skipIf(process.platform === 'win32')('a write that fails', () => {
  test('does not lose what the runtime has sent', async () => {
    expect(await receivedAfterFailedWrite((socket) => new RuntimeSocket(socket, Buffer.alloc(0)))).toBe('status');
  });

  test("loses it on Node's own socket, so replacing _write is still needed", async () => {
    expect(await receivedAfterFailedWrite((socket) => socket)).toBe('');
  });
});

test.skipIf(process.platform === 'win32')('reading ahead goes on after a client has taken a part', async () => {
  const MIB = 1024 * 1024;
  const { socket, peer } = await socketPair();
  const runtime = new RuntimeSocket(socket, Buffer.alloc(0));
  onTestFinished(() => void runtime.destroy());
  runtime.readAhead();
  peer.on('error', () => {}).write(Buffer.alloc(40 * MIB));
  await expect.poll(() => runtime.readableLength).toBeGreaterThanOrEqual(16 * MIB);

  let taken = 0;
  runtime.on('data', (chunk) => {
    taken += chunk.length;
    if (taken >= 8 * MIB) runtime.pause();
  });
  await expect.poll(() => taken).toBeGreaterThanOrEqual(8 * MIB);
  await expect.poll(() => runtime.readableLength).toBeGreaterThanOrEqual(16 * MIB);
  expect(runtime.readableLength).toBeLessThan(17 * MIB);
  runtime.cutIfBacklogged();
  expect(socket.destroyed).toBe(true);
});
