// Kinds of excessive load from one tenant. Each runs until its Load is stopped.
import { randomBytes } from 'node:crypto';
import { type ClientHttp2Session, type ClientHttp2Stream, connect as connectHttp2 } from 'node:http2';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { gzipSync } from 'node:zlib';

const REVIEWS = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
const NAMESPACE = '/api/v1/namespaces/greedy';
const MAPS = `${NAMESPACE}/configmaps`;
const JSON_TYPE = { 'content-type': 'application/json' };
const TABLE = { accept: 'application/json;as=Table;g=meta.k8s.io;v=v1' };
/** The ConfigMaps "large-N" that the test creates. */
export const LARGE_MAPS = 20;

type Headers = Readonly<Record<string, string>>;

export const randomText = (bytes: number): string => randomBytes(bytes / 2).toString('hex');

/** The clients of one load, on the loopback address. */
export class Load {
  /** The number of responses by status. */
  readonly statuses: Record<string, number> = {};
  /** The number of 429 responses without Retry-After. */
  withoutRetryAfter = 0;
  isStopped = false;
  readonly #port: number;
  readonly #open = new Set<TLSSocket | ClientHttp2Session>();

  constructor(port: number) {
    this.#port = port;
  }

  stop(): void {
    this.isStopped = true;
    for (const one of this.#open) one.destroy();
  }

  #keep<T extends TLSSocket | ClientHttp2Session>(one: T): T {
    this.#open.add(one);
    one.on('error', () => {});
    one.on('close', () => this.#open.delete(one));
    // Not at once, because a request on a destroyed session throws.
    if (this.isStopped) setImmediate(() => one.destroy());
    return one;
  }

  #count(status: number, retryAfter: unknown): void {
    this.statuses[status] = (this.statuses[status] ?? 0) + 1;
    if (status === 429 && !retryAfter) this.withoutRetryAfter++;
  }

  /** Sends HTTP/1.1 on a new connection, and reads only the start of the response. */
  async raw(...parts: readonly (string | Buffer)[]): Promise<void> {
    const socket = this.#keep(connectTls({ host: '127.0.0.1', port: this.#port, rejectUnauthorized: false }));
    socket.once('data', (head: Buffer) => {
      const text = head.toString('latin1', 0, 1000);
      this.#count(Number(text.slice(9, 12)), /retry-after/i.test(text));
      if (text.startsWith('HTTP/1.1 200')) socket.pause();
    });
    for (const part of parts) socket.write(part);
    await new Promise((resolve) => socket.once('secureConnect', resolve).once('close', resolve));
  }

  /** A connection that is replaced when the server closes it. With `reads` false, the server can send 1 KiB on each stream. */
  http2(reads = true): (token: string, method: string, path: string, headers?: Headers) => ClientHttp2Stream {
    let session: ClientHttp2Session | undefined;
    const options = { rejectUnauthorized: false, maxSessionMemory: 2000, maxSendHeaderBlockLength: 1 << 20 };
    return (token, method, path, headers) => {
      if (!session || session.closed || session.destroyed) {
        const settings = reads ? {} : { initialWindowSize: 1024 };
        session = this.#keep(connectHttp2(`https://127.0.0.1:${this.#port}`, { ...options, settings }));
      }
      const stream = session.request({
        ':method': method,
        ':path': path,
        authorization: `Bearer ${token}`,
        ...headers,
      });
      stream.on('error', () => {}).on('response', (head) => this.#count(head[':status'] ?? 0, head['retry-after']));
      return reads ? stream.resume() : stream;
    };
  }

  /** Runs `step` over and over in several loops, with a short pause. */
  async repeat(loops: number, step: (i: number) => unknown, pauseMs = 20): Promise<void> {
    let i = 0;
    const loop = async () => {
      for (; !this.isStopped; await sleep(pauseMs)) await step(i++);
    };
    await Promise.all(Array.from({ length: loops }, loop));
  }
}

const closed = (stream: ClientHttp2Stream) => new Promise((resolve) => stream.once('close', resolve));
const answered = (stream: ClientHttp2Stream) =>
  new Promise((resolve) => stream.once('response', resolve).once('close', resolve));

/** Keeps `loops` complete requests under way. */
function writes(
  load: Load,
  loops: number,
  request: (i: number) => readonly [string, string, string, Headers, string | Buffer],
) {
  const send = load.http2();
  return load.repeat(loops, (i) => {
    const [token, method, path, headers, body] = request(i);
    return closed(send(token, method, path, headers).end(body));
  });
}

/** Each tiny patch makes a new version of a large object. */
const rewrites = (load: Load, loops = 2) =>
  writes(load, loops, (i) => [
    'greedy',
    'PATCH',
    `${MAPS}/large-${i % LARGE_MAPS}`,
    { 'content-type': 'application/merge-patch+json' },
    JSON.stringify({ metadata: { labels: { version: randomText(8) } } }),
  ]);

const head = (method: string, path: string, token: string, more = '') =>
  `${method} ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${token}\r\n${more}\r\n`;

const spaces = Buffer.alloc(2.9e6, ' ');

/** `accounts` are the tokens of service accounts in the tenant's namespace. */
export const loads: Readonly<Record<string, (load: Load, accounts: readonly string[]) => Promise<unknown>>> = {
  'unfinished uploads over HTTP/1.1'(load) {
    const start = head(
      'POST',
      REVIEWS,
      'guest',
      `Content-Type: application/json\r\nContent-Length: ${spaces.length + 2}\r\n`,
    );
    return load.repeat(2, () => load.raw(start, spaces), 50);
  },

  'unfinished uploads over HTTP/2 from many service accounts'(load, accounts) {
    const connections = Array.from({ length: 10 }, () => load.http2());
    const upload = (i: number) =>
      connections[i % 10]?.(accounts[i % accounts.length] ?? '', 'POST', REVIEWS, JSON_TYPE);
    return load.repeat(1, (i) => upload(i)?.write(spaces));
  },

  'dense and compressed bodies'(load, accounts) {
    const keys = Array.from({ length: 45_000 }, (_, i) => [`key-${i}`, 'v']);
    const data = JSON.stringify({ metadata: { name: 'dense' }, data: Object.fromEntries(keys) });
    const review = JSON.stringify({ spec: { nonResourceAttributes: {} }, unknown: Array(49_000).fill({ a: [] }) });
    const bomb = gzipSync(Buffer.alloc(500e6, ' '));
    return Promise.all([
      writes(load, 30, () => ['greedy', 'POST', `${MAPS}?dryRun=All`, JSON_TYPE, data]),
      writes(load, 30, (i) => [accounts[i % accounts.length] ?? '', 'POST', REVIEWS, JSON_TYPE, review]),
      writes(load, 2, () => ['greedy', 'POST', REVIEWS, { ...JSON_TYPE, 'content-encoding': 'gzip' }, bomb]),
    ]);
  },

  'large YAML'(load) {
    const yaml = `items:\n${'- {a: [b, c]}\n'.repeat(200_000)}`;
    const aliases = `a: &a "${'x'.repeat(8000)}"\nb: [${'*a, '.repeat(900)}]\n`;
    const type = { 'content-type': 'application/yaml' };
    return Promise.all([
      writes(load, 10, () => ['guest', 'POST', REVIEWS, type, yaml]),
      writes(load, 100, () => ['guest', 'POST', REVIEWS, type, aliases]),
    ]);
  },

  'small patches of large objects': (load) => rewrites(load, 100),

  'unread gets and lists of objects that change'(load) {
    const connections = Array.from({ length: 10 }, () => load.http2(false));
    const forms: readonly Headers[] = [
      {},
      { accept: 'application/yaml' },
      { accept: 'application/vnd.kubernetes.protobuf' },
      { accept: 'application/vnd.kubernetes.protobuf', 'accept-encoding': 'gzip' },
      { 'accept-encoding': 'gzip' },
      TABLE,
      { 'user-agent': 'curl' },
    ];
    const path = (i: number) => `${MAPS}${i % 3 === 0 ? '' : `/large-${i % LARGE_MAPS}`}?includeObject=Object`;
    return Promise.all([
      rewrites(load),
      load.repeat(5, (i) =>
        answered((connections[i % 10] ?? load.http2(false))('greedy', 'GET', path(i), forms[i % forms.length])),
      ),
      load.repeat(1, () => load.raw(head('GET', MAPS, 'greedy')), 100),
    ]);
  },

  async 'lists at an old revision'(load) {
    const send = load.http2();
    const first = await text(send('greedy', 'GET', `${MAPS}?limit=1`).end().pause());
    const path = `${MAPS}?resourceVersionMatch=Exact&resourceVersion=${/"resourceVersion":"(\d+)"/.exec(first)?.[1]}`;
    const stalled = load.http2(false);
    return Promise.all([rewrites(load), load.repeat(100, () => answered(stalled('greedy', 'GET', path)))]);
  },

  'stalled watches of objects that change'(load) {
    const connections = Array.from({ length: 20 }, () => load.http2(false));
    const path = (i: number) =>
      `${MAPS}?watch=1&includeObject=Object&fieldSelector=metadata.name=large-${i % LARGE_MAPS}`;
    return Promise.all([
      rewrites(load),
      load.repeat(5, (i) =>
        answered((connections[i % 20] ?? load.http2(false))('greedy', 'GET', path(i), i % 3 === 0 ? TABLE : {})),
      ),
      load.repeat(1, (i) => load.raw(head('GET', path(i), 'greedy')), 100),
    ]);
  },

  'many watches with large headers'(load, accounts) {
    const connections = Array.from({ length: 100 }, () => load.http2());
    const watch = (i: number) =>
      (connections[i % 100] ?? load.http2())(
        accounts[i % accounts.length] ?? '',
        'GET',
        `${NAMESPACE}/secrets?watch=1`,
        i % 10 === 0 ? { padding: randomText(50_000) } : {},
      );
    return load.repeat(50, (i) => answered(watch(i)));
  },

  'anonymous connections with unfinished headers': (load) =>
    load.repeat(10, () => load.raw(`GET /version HTTP/1.1\r\nPadding: ${'x'.repeat(120_000)}`), 0),

  'large Events': (load) =>
    writes(load, 8, () => [
      'greedy',
      'POST',
      `${NAMESPACE}/events`,
      JSON_TYPE,
      JSON.stringify({
        metadata: { generateName: 'e' },
        involvedObject: { namespace: 'greedy' },
        message: randomText(1e6),
      }),
    ]),
};

/** Stores ConfigMaps, which nothing removes. */
export const fill = (load: Load): Promise<void> =>
  writes(load, 8, () => [
    'greedy',
    'POST',
    MAPS,
    JSON_TYPE,
    JSON.stringify({ metadata: { generateName: 'fill-' }, data: { text: randomText(900_000) } }),
  ]);

/** As a Helm release that is upgraded in a loop. */
export const fillWithSecrets = (load: Load): Promise<void> =>
  writes(load, 8, () => [
    'greedy',
    'POST',
    `${NAMESPACE}/secrets`,
    JSON_TYPE,
    JSON.stringify({ metadata: { generateName: 'release-' }, data: { release: randomText(400_000) } }),
  ]);

/** Lists that are read to their end, as those of `helm list`. */
export function listSecrets(load: Load, accept: string): Promise<void> {
  const send = load.http2();
  const headers = { accept, 'accept-encoding': 'gzip' };
  return load.repeat(25, () => closed(send('greedy', 'GET', `${NAMESPACE}/secrets`, headers).end()));
}
