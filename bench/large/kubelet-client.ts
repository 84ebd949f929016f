/** The connection and the watches of one kubelet, as client-go makes them. Events are counted off, not decoded. */
import { type ClientHttp2Session, connect } from 'node:http2';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, type SecureContext } from 'node:tls';
import { NAMESPACE } from './workload.ts';

export const SECRET = 'node-agent';
const RETRY_MS = 2000;
/** client-go's timeouts for dialing and for the TLS handshake. */
const [DIAL_MS, HANDSHAKE_MS] = [30_000, 10_000];
/** How a protobuf WatchEvent starts: its type is field 1. */
const typeField = (type: string) => Buffer.from([0x0a, type.length, ...Buffer.from(type)]);
const [BOOKMARK, ERROR] = [typeField('BOOKMARK'), typeField('ERROR')];
/** The uid (field 5 of ObjectMeta), which is empty in a bookmark, and the resourceVersion (field 6). */
const VERSION = /\*(?:\0|\$[0-9a-f-]{36})2(.)(\d+)/s;

export const counts = { initialLists: 0, refused: 0 };

class Watch {
  readonly path: string;
  /** The last event; undefined until the initial events have ended. */
  #last: Buffer | undefined;
  #marker: string | undefined;
  #open = false;

  constructor(path: string) {
    this.path = path;
  }

  get isCurrent(): boolean {
    return this.#open && this.#last !== undefined && this.#marker === undefined;
  }

  /** The watch is not current until an event contains the text. */
  expect(marker: string): void {
    this.#marker = marker;
  }

  /** Resumes if it can, else streams the current state. Resolves when the stream ends, with its Retry-After in ms. */
  run(session: ClientHttp2Session): Promise<number> {
    const [, length = '', digits = ''] = VERSION.exec(this.#last?.toString('latin1') ?? '') ?? [];
    const from = this.#last
      ? `resourceVersion=${digits.slice(0, length.charCodeAt(0))}`
      : 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan';
    if (!this.#last) counts.initialLists++;
    const stream = session.request({
      ':path': `${this.path}&watch=true&allowWatchBookmarks=true&${from}`,
      accept: 'application/vnd.kubernetes.protobuf',
      'user-agent': 'kubelet/v1.36.0 (linux/amd64) kubernetes/$Format',
    });
    let rest: Buffer = Buffer.alloc(0);
    let retryAfterMs = 0;
    stream.on('response', ({ ':status': status, 'retry-after': seconds = '0' }) => {
      retryAfterMs = 1000 * Number(seconds);
      this.#open = status === 200;
      if (status === 410) this.#last = undefined;
      else if (status === 429) counts.refused++;
      else if (status !== 200) throw new Error(`${this.path}: status ${status}`);
      // Only now: a busy Node client can emit 'data' before 'response'.
      stream.on('data', (chunk: Buffer) => {
        if (this.#open) rest = this.#read(rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk);
      });
    });
    stream.on('error', () => {});
    return new Promise((resolve) =>
      stream.on('close', () => {
        this.#open = false;
        resolve(retryAfterMs);
      }),
    );
  }

  /** Returns the start of an incomplete frame. */
  #read(bytes: Buffer): Buffer {
    let at = 0;
    while (at + 4 <= bytes.length && at + 4 + bytes.readUInt32BE(at) <= bytes.length) {
      const start = at + 4;
      at = start + bytes.readUInt32BE(at);
      const is = (type: Buffer) =>
        bytes[start + 2] === type[2] && type.compare(bytes, start, start + type.length) === 0;
      if (is(ERROR)) this.#last = undefined;
      else if (this.#last || is(BOOKMARK)) this.#last = bytes.subarray(start, at);
    }
    if (this.#marker && bytes.subarray(0, at).includes(this.#marker)) this.#marker = undefined;
    return Buffer.from(bytes.subarray(at));
  }
}

export class KubeletClient {
  readonly pods: Watch;
  readonly services = new Watch('/api/v1/services?fieldSelector=spec.clusterIP!%3DNone');
  readonly #watches: readonly Watch[];
  readonly #secureContext: SecureContext;
  readonly #localAddress: string;
  #session: ClientHttp2Session | undefined;

  constructor(node: string, index: number, secureContext: SecureContext) {
    const named = (collection: string, name: string) =>
      new Watch(`${collection}?fieldSelector=metadata.name%3D${name}`);
    this.pods = new Watch(`/api/v1/pods?fieldSelector=spec.nodeName%3D${node}`);
    this.#watches = [
      this.pods,
      this.services,
      named('/api/v1/nodes', node),
      new Watch('/apis/storage.k8s.io/v1/csidrivers?'),
      named(`/api/v1/namespaces/${NAMESPACE}/configmaps`, SECRET),
      named(`/api/v1/namespaces/${NAMESPACE}/secrets`, SECRET),
    ];
    this.#secureContext = secureContext;
    // The server limits the connections of one address.
    this.#localAddress = `127.1.${Math.floor(index / 250)}.${1 + (index % 250)}`;
  }

  get isCurrent(): boolean {
    return this.#session?.destroyed === false && this.#watches.every((watch) => watch.isCurrent);
  }

  /** Connects, and retries failures until `disconnect`. */
  connect(url: string): void {
    const options = {
      host: '127.0.0.1',
      port: Number(new URL(url).port),
      localAddress: this.#localAddress,
      secureContext: this.#secureContext,
      ALPNProtocols: ['h2'],
      rejectUnauthorized: false,
    };
    const socket = connectTls(options);
    const session = connect(url, {
      createConnection: () => socket,
      settings: { initialWindowSize: 4 * 2 ** 20 },
    });
    this.#session = session;
    const pause = (atLeastMs = 0) => sleep(Math.max(atLeastMs, RETRY_MS * (0.5 + Math.random() / 2)));
    session.on('connect', () => session.destroyed || session.setLocalWindowSize(2 ** 30));
    setTimeout(() => socket.connecting && socket.destroy(), DIAL_MS).unref();
    socket.once('connect', () => setTimeout(() => session.connecting && socket.destroy(), HANDSHAKE_MS).unref());
    session.on('error', () => {});
    session.on('close', async () => {
      await pause();
      if (this.#session !== session) return;
      counts.refused++;
      this.connect(url);
    });
    const follow = async (watch: Watch) => {
      while (!session.closed && !session.destroyed) await watch.run(session).then(pause);
    };
    for (const watch of this.#watches) void follow(watch);
  }

  disconnect(): void {
    this.#session?.destroy();
    this.#session = undefined;
  }
}
