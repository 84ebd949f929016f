import { once } from 'node:events';
import { type Duplex, duplexPair } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FakeClock } from '../../../lib/async/clock.ts';
import { type FakeRuntime, type FakeSession, fakeRuntime } from './fake-runtime.testing.ts';
import { dialSpdy } from './spdy/dial.ts';
import { ping } from './spdy/frames.ts';
import { SpdySession } from './spdy/session.ts';
import { relaySpdyCommand } from './spdy-command.ts';
import { serveSpdyPortForward } from './spdy-port-forward.ts';

let runtime: FakeRuntime;
let sessions: FakeSession[];
let clientEnd: Duplex;
let kubeletEnd: Duplex;
let client: SpdySession;
let stop: AbortController;

beforeEach(async () => {
  sessions = [];
  stop = new AbortController();
  runtime = await fakeRuntime((session) => sessions.push(session));
  [clientEnd, kubeletEnd] = duplexPair();
  client = new SpdySession(clientEnd);
});
afterEach(() => {
  stop.abort();
  return runtime.close();
});

const dial = async () => (await dialSpdy(runtime.url, ['any'], stop.signal)).socket;

function open(headers: Record<string, string>) {
  const chunks: Buffer[] = [];
  const { promise: text, resolve } = Promise.withResolvers<string>();
  const stream = client.open(headers, { data: (chunk) => chunks.push(chunk), end: () => resolve(chunks.join('')) });
  return { stream, text, chunks };
}

/** The runtime's end of its nth session, once that has two streams. */
async function runtimeSession(n: number): Promise<FakeSession> {
  for (; ; await nextTurn()) {
    const session = sessions[n];
    if (session?.streams.length === 2) return session;
  }
}

describe('exec', () => {
  async function start() {
    const socket = await dial();
    void relaySpdyCommand(kubeletEnd, socket, stop.signal);
    const [stdout, error] = [open({ streamType: 'stdout' }), open({ streamType: 'error' })];
    return { socket, stdout, error, session: await runtimeSession(0) };
  }

  it.each(['runtime', 'kubelet'])('reports a failure when the %s stops before the command', async (who) => {
    const { session, error } = await start();
    if (who === 'runtime') session.socket.destroy();
    else stop.abort();
    expect(JSON.parse(await error.text)).toMatchObject({ status: 'Failure' });
  });

  it.each([
    [10_000_000, 'Success'],
    [16_000_000, 'Failure'],
  ])('ends an attach whose reader is %i bytes behind at the exit with %s', async (size, status) => {
    const { socket, session, error } = await start();
    client.pause();
    socket.readAhead();
    session.stream('stdout').write('x'.repeat(size));
    await expect.poll(() => socket.readableLength).toBeGreaterThan(0.9 * size);
    socket.cutIfBacklogged();
    session.stream('error').write('{"status":"Success"}');
    session.stream('error').end();
    client.resume();
    expect(JSON.parse(await error.text)).toMatchObject({ status });
  });

  it('does not forward pings to a backlogged runtime, and drains its output when the process exits', async () => {
    const { socket, session, stdout, error } = await start();
    const size = 12_000_000;
    client.pause();
    session.stream('stdout').write('x'.repeat(size));
    session.stream('error').write('status');
    for (const stream of session.streams) stream.end();
    await expect.poll(() => socket.isPaused()).toBe(true);
    for (const id of [1, 3]) clientEnd.write(ping(id));
    expect(socket.readableLength + kubeletEnd.writableLength).toBeLessThan(1_000_000);
    socket.readAhead();
    await once(session.socket.end(), 'close');
    client.resume();
    expect([(await stdout.text).length, await error.text, session.pongs]).toEqual([size, 'status', 0]);
  });
});

describe('port-forward', () => {
  const clock = new FakeClock();
  beforeEach(() => void serveSpdyPortForward(kubeletEnd, { dial, clock, signal: stop.signal }));

  async function connect(n: number) {
    const headers = { port: '80', requestID: String(n) };
    const [error, data] = [open({ ...headers, streamType: 'error' }), open({ ...headers, streamType: 'data' })];
    return { error, data, session: await runtimeSession(n) };
  }

  it('reports a refused connection but not a reset, and keeps serving while the runtime leaves data unread', async () => {
    const messages = ['read: connection reset by peer', 'write: broken pipe', 'connect: connection refused'];
    const reported: string[] = [];
    for (const [n, message] of messages.entries()) {
      const { session, data, error } = await connect(n);
      session.socket.pause();
      data.stream.write(Buffer.alloc(3_000_000));
      session.stream('data').write('partial');
      session.stream('error').write(message);
      for (const stream of session.streams) stream.end();
      expect(await data.text).toBe('partial');
      reported.push(await error.text);
    }
    expect(reported).toEqual(['', '', 'connect: connection refused']);
  });

  it('reports the loss of the runtime', async () => {
    const { session, error } = await connect(0);
    session.socket.destroy();
    expect(await error.text).toBe('error forwarding port 80: lost the container runtime');
  });

  it('holds a half-close back while the response flows', async () => {
    const { session, data } = await connect(0);
    let ended = false;
    session.stream('data').onEnd = () => {
      ended = true;
    };
    data.stream.end();
    for (let count = 1; count <= 5; count++) {
      session.stream('data').write('x');
      await expect.poll(() => data.chunks.length).toBe(count);
      await clock.advance(250);
    }
    expect(ended).toBe(false);
    await clock.advance(250);
    await expect.poll(() => ended).toBe(true);
  });

  it('holds it back through longer pauses of a download', async () => {
    const { session, data } = await connect(0);
    let ended = false;
    session.stream('data').onEnd = () => {
      ended = true;
    };
    data.stream.end();
    await expect.poll(() => clock.pending).toBe(1);
    const send = async (text: string, total: number) => {
      session.stream('data').write(text);
      await expect.poll(() => data.chunks.join('').length).toBe(total);
    };
    await send('x'.repeat(65_536), 65_536);
    await clock.advance(5000);
    await send('x', 65_537);
    expect(ended).toBe(false);
    await clock.advance(10_000);
    await expect.poll(() => ended).toBe(true);
  });
});
