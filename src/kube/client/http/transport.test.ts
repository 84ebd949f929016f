import http2 from 'node:http2';
import { duplexPair } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { realClock } from '../../../lib/async/clock.ts';
import { type RequestObserver, Transport } from './transport.ts';
import { runWatch } from './watch.ts';

/** In memory, a response without a body always closes before promise callbacks run. On a socket that is rare. */
function answeringEmpty(status: number, observe?: RequestObserver): Transport {
  const [near, far] = duplexPair();
  http2
    .createServer()
    .on('stream', (stream: http2.ServerHttp2Stream) => stream.respond({ ':status': status }, { endStream: true }))
    .emit('connection', far);
  const server = 'http://127.0.0.1';
  const session = http2.connect(server, { createConnection: () => near });
  onTestFinished(() => session.destroy());
  return new Transport(
    { request: async (headers, endStream) => session.request(headers, { endStream }) },
    { server },
    realClock,
    undefined,
    observe,
  );
}

const get = { method: 'GET', path: '/', userAgent: 'test' };

test('a request settles when its response closes at once', async () => {
  expect(await answeringEmpty(200).request(get)).toBe('');
  await expect(answeringEmpty(403).request(get)).rejects.toMatchObject({ code: 403 });
});

test('the observer gets each attempt once, also without a response', async () => {
  const seen: unknown[] = [];
  const observe: RequestObserver = (method, code) => seen.push([method, code]);
  await answeringEmpty(200, observe).open(get);
  await expect(answeringEmpty(500, observe).request(get)).rejects.toMatchObject({ code: 500 });
  const unreachable = { request: () => Promise.reject(new Error('no route to host')) };
  await expect(new Transport(unreachable, { server: '' }, realClock, undefined, observe).request(get)).rejects.toThrow(
    'no route',
  );
  expect(seen).toEqual([
    ['GET', 200],
    ['GET', 500],
    ['GET', undefined],
  ]);
});

test('a stream that has closed can be iterated', async () => {
  const stream = await answeringEmpty(200).open(get);
  expect(await stream.toArray()).toEqual([]);
});

test('a watch ends when its response closes at once', async () => {
  const request = { path: () => '/', accept: 'application/json', userAgent: 'test', rename: undefined };
  const ended = (status: number) =>
    new Promise((end) => runWatch(answeringEmpty(status), request, { event() {}, end }));
  expect(await ended(200)).toBeUndefined();
  expect(await ended(403)).toMatchObject({ code: 403 });
});
