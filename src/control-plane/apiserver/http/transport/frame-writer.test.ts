import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { FakeClock } from '../../../../lib/async/clock.ts';
import { MemoryBudget } from '../../../../lib/memory/memory-budget.ts';
import { inProcess } from '../../in-flight/tenant.ts';
import { TestServer } from '../server.testing.ts';
import { CHUNK_BYTES } from './chunks.ts';
import type { ResponseStream } from './exchange.ts';
import { FrameWriter } from './frame-writer.ts';

function setUp() {
  const budget = new MemoryBudget({ bufferBytes: 3.5e6, workBytes: 0 }, new FakeClock());
  /** A client that takes one piece per `read`. */
  const connect = (frame: Buffer) => {
    const pieces: Uint8Array[] = [];
    const state = { ended: false, aborted: false };
    const stream: ResponseStream = {
      onDrain: undefined,
      write(piece) {
        pieces.push(piece);
        return false;
      },
      end: () => Object.assign(state, { ended: true }),
    };
    const claim = budget.open(inProcess);
    claim.onEvicted = () => Object.assign(state, { aborted: true });
    const writer = new FrameWriter({ claim, onClose: () => undefined }, stream);
    writer.write(frame);
    return { writer, pieces, state, read: () => stream.onDrain?.() };
  };
  return { budget, connect };
}

test('a large frame is written as the client reads, and whole before the end', () => {
  const { connect, budget } = setUp();
  const frame = randomBytes(1e6);
  const { writer, pieces, state, read } = connect(frame);
  writer.end();
  expect(Buffer.concat(pieces).length).toBeLessThanOrEqual(CHUNK_BYTES);
  while (!state.ended) read();
  expect(Buffer.concat(pieces).equals(frame)).toBe(true);
  expect(budget.bufferedBytes).toBe(0);
});

test('stalled clients are aborted, oldest first, and slow ones are not', () => {
  const { connect, budget } = setUp();
  const slow = connect(Buffer.alloc(1e6));
  const stalled = Array.from({ length: 4 }, () => {
    slow.read();
    return connect(Buffer.alloc(1e6));
  });
  expect([slow, ...stalled].map(({ state }) => state.aborted)).toEqual([false, true, true, false, false]);
  expect(budget.bufferedBytes).toBe(3e6);
});

test('a frame that many clients wait for counts once', () => {
  const { connect, budget } = setUp();
  const frame = Buffer.alloc(1e6);
  for (let i = 0; i < 100; i++) connect(frame).writer.end();
  expect(budget.bufferedBytes).toBe(1e6);
});

test('a large event is one WebSocket message and one HTTP/2 line', async () => {
  const server = await TestServer.start();
  onTestFinished(() => server.stop());
  const path = '/api/v1/configmaps?watch=1';
  const socket = server.webSocket(path);
  const stream = server.session().request({ ':path': path });
  await Promise.all([once(socket, 'open'), once(stream, 'response')]);
  const metadata = { name: 'a', annotations: { a: '€'.repeat(300_000) } };
  const stored = server.core.put('configmaps', { kind: 'ConfigMap', apiVersion: 'v1', metadata });
  server.core.emit('ADDED', stored);
  const [message] = await once(socket, 'message');
  let line = '';
  for await (const text of stream.setEncoding('utf8')) {
    line += text;
    if (line.endsWith('\n')) break;
  }
  for (const text of [String(message), line]) expect(JSON.parse(text).object).toEqual(stored.object);
  socket.terminate();
});
