/** One GET request of a probe or hook on a connection of its own, over HTTP/1.1 or HTTP/2. */
import { constants } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, isIP, type Socket } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { joinHostPort } from '../../../lib/net/ip.ts';
import { type HttpAnswer, Input, MAX_BODY_BYTES, type ResponseHead, readHead } from './http-response.ts';

/** By their names as sent, such as "User-Agent". */
export type RequestHeaders = ReadonlyMap<string, readonly string[]>;

/** HTTP/2 forbids these. */
const HTTP1_HEADERS = ['Connection', 'Keep-Alive', 'Proxy-Connection', 'Upgrade'];
const BODY_TIMED_OUT = 'context deadline exceeded (Client.Timeout or context cancellation while reading body)';

export const endpointOf = (url: URL): { readonly host: string; readonly port: number } => ({
  host: url.hostname.replace(/^\[|\]$/g, ''),
  port: Number(url.port || (url.protocol === 'https:' ? 443 : 80)),
});

/** Rejects unless the response's headers arrive. TLS negotiates the protocol; without it, `isH2c` decides. */
export async function exchange(
  url: URL,
  headers: RequestHeaders,
  signal: AbortSignal,
  isH2c: boolean,
): Promise<HttpAnswer> {
  const fields = [...headers].flatMap(([name, values]) => values.map((value) => [name, value] as const));
  const invalid = fields.find(([name, value]) => /(?!\t)(?=\p{ASCII})\p{Cc}/u.test(name + value));
  if (invalid) throw new Error(`invalid header field value for ${JSON.stringify(invalid[0])}`);
  signal.throwIfAborted();
  const { host, port } = endpointOf(url);
  const request = {
    authority: headers.get('Host')?.[0] ?? joinHostPort(host, port),
    path: url.pathname + url.search,
    fields: fields.filter(([name]) => name !== 'Host'),
  };
  const socket = url.protocol === 'https:' ? openTls(host, port) : connect({ host, port });
  // Errors surface where the socket is awaited or read.
  socket.on('error', () => {});
  const abort = () => socket.destroy(new Error('aborted'));
  signal.addEventListener('abort', abort);
  try {
    await once(socket, socket instanceof TLSSocket ? 'secureConnect' : 'connect');
    const isHttp2 = socket instanceof TLSSocket ? socket.alpnProtocol === 'h2' : isH2c;
    const { status, location, body } = await (isHttp2 ? askHttp2 : askHttp1)(socket, request);
    return await body().then(
      (bytes) => ({ status, location, body: Buffer.from(bytes, 'latin1').toString() }),
      (error: unknown) => ({
        status,
        location,
        body: '',
        bodyError: signal.aborted ? BODY_TIMED_OUT : messageOf(error),
      }),
    );
  } finally {
    signal.removeEventListener('abort', abort);
    socket.destroy();
  }
}

/** Like the kubelet, probes do not verify the pod's certificate, nor require secure renegotiation. */
export const UNVERIFIED_TLS = { rejectUnauthorized: false, secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT };

const openTls = (host: string, port: number): TLSSocket =>
  connectTls({
    host,
    port,
    ...(!isIP(host) && { servername: host }),
    ALPNProtocols: ['h2', 'http/1.1'],
    ...UNVERIFIED_TLS,
  });

interface Request {
  readonly authority: string;
  readonly path: string;
  readonly fields: readonly (readonly [string, string])[];
}

function askHttp1(socket: Socket, { authority, path, fields }: Request): Promise<ResponseHead> {
  const lines = [`GET ${path} HTTP/1.1`, `Host: ${authority}`, ...fields.map((field) => field.join(': '))];
  socket.write(`${lines.join('\r\n')}\r\nConnection: close\r\n\r\n`);
  return readHead(new Input(socket));
}

function askHttp2(socket: Socket, { authority, path, fields }: Request): Promise<ResponseHead> {
  return new Promise((resolve, reject) => {
    // The session ends with the socket.
    const origin = socket instanceof TLSSocket ? 'https://pod' : 'http://pod';
    const session = connectHttp2(origin, { createConnection: () => socket }).on('error', reject);
    // Node writes a header's characters as bytes.
    const sent = fields
      .filter(([name]) => !HTTP1_HEADERS.includes(name))
      .flatMap(([name, value]) => [name.toLowerCase(), Buffer.from(value).toString('latin1')]);
    const stream = session.request([':method', 'GET', ':authority', authority, ':path', path, ...sent]);
    stream.on('error', reject).on('close', () => reject(new Error('EOF')));
    stream.on('response', ({ ':status': status = 0, location }) =>
      resolve({ status, location, body: () => new Input(stream).upTo(MAX_BODY_BYTES) }),
    );
  });
}
