import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import * as http from 'node:http';
import * as https from 'node:https';
import type { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { TLSSocket } from 'node:tls';
import { WebSocketServer } from 'ws';
import { Haproxy } from '../../src/addons/ingress/haproxy/haproxy.ts';
import { killProxy } from '../../src/addons/ingress/haproxy/processes.ts';
import type { Network } from '../../src/addons/ingress/haproxy/subrequest-router.ts';
import type { Endpoint, EndpointLookup } from '../../src/addons/ingress/model/endpoints.ts';
import { readKeyPair } from '../../src/addons/ingress/model/key-pair.ts';
import type { KeyPair, Listener } from '../../src/addons/ingress/model/model.ts';
import { groupListeners } from '../../src/addons/ingress/model/sockets.ts';
import type { Secret } from '../../src/kube/api/core/v1.gen.ts';
import { realClock } from '../../src/lib/async/clock.ts';
import { silent } from '../../src/lib/log.ts';
import { whyNoProgram } from './hosts/requirements.ts';
import { checked, needs } from './needs.ts';

const CAP_SYS_PTRACE = 1n << 19n;

/** For `startTestProxy`. Root runs HAProxy as another user, and signals a process only after reading its /proc/PID/cwd. */
export function whyNoHaproxy(): string | undefined {
  const status = process.platform === 'linux' ? readFileSync('/proc/self/status', 'utf8') : '';
  const capabilities = BigInt(`0x${/^CapEff:\s*(\w+)/m.exec(status)?.[1] ?? 0}`);
  const canInspect = process.getuid?.() !== 0 || (capabilities & CAP_SYS_PTRACE) !== 0n;
  return (
    whyNoProgram('haproxy') ??
    checked('whyNoHaproxy()', canInspect ? undefined : 'root without CAP_SYS_PTRACE cannot reload HAProxy')
  );
}

/** Listens on loopback, and returns the port. */
export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  return typeof address === 'object' && address ? address.port : 0;
}

/** Lets subrequests reach the test's servers on loopback. It knows no DNS names. */
const OPEN_NETWORK: Network = {
  survey: async () => ({ resolve: () => [], isOwn: () => false, refusal: () => undefined }),
};

/** The real HAProxy, without a cluster. */
export function startTestProxy() {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-haproxy-'));
  const accessLogFile = join(dir, 'access.log');
  const create = () => new Haproxy({ dir, accessLogFile, clock: realClock, log: silent, restart() {}, onFailure() {} });
  const proxy = {
    dir,
    accessLogFile,
    haproxy: create(),
    async apply(listeners: readonly Listener[], endpoints: EndpointLookup, network = OPEN_NETWORK) {
      needs('whyNoHaproxy()');
      const { sockets, problems } = groupListeners(listeners);
      const result = await proxy.haproxy.apply({ sockets, endpoints, network, accessLog: true });
      return { sockets: result.sockets, problems: [...problems, ...result.problems] };
    },
    /** Forgets all state, as a restart of the agent does. */
    restartAgent() {
      proxy.haproxy.detach();
      proxy.haproxy = create();
    },
    stop() {
      proxy.haproxy.detach();
      killProxy(dir);
      rmSync(dir, { recursive: true, force: true });
    },
  };
  return proxy;
}

export interface EchoBackend {
  readonly endpoint: Endpoint;
  readonly requests: { method?: string; url?: string; headers: http.IncomingHttpHeaders; body: string }[];
  stop(): void;
}

/** Answers with its name in the header x-backend, and echoes WebSocket messages. `handle` may answer instead. */
export async function startEchoBackend(
  name: string,
  options: https.ServerOptions & {
    handle?: (request: http.IncomingMessage, response: http.ServerResponse) => boolean;
  } = {},
): Promise<EchoBackend> {
  const requests: EchoBackend['requests'] = [];
  const server = options.cert ? https.createServer(options) : http.createServer();
  server.on('request', async (request: http.IncomingMessage, response: http.ServerResponse) => {
    response.setHeader('x-backend', name);
    if (options.handle?.(request, response)) return;
    const { method, url, headers } = request;
    const seen = { method, url, headers, body: await text(request).catch(() => '') };
    if (requests.push(seen) > 1000) requests.shift();
    response.end(JSON.stringify(seen));
  });
  new WebSocketServer({ server }).on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
  const endpoint = { address: '127.0.0.1', port: await listen(server) };
  return { endpoint, requests, stop: () => void server.close().closeAllConnections() };
}

export interface Reply {
  readonly status?: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string;
  /** The common name of the server's certificate. */
  readonly certificate?: unknown;
}

/** Sends one request to loopback, with TLS if `servername` is given. */
export function send(
  port: number,
  path: string,
  options: https.RequestOptions & { body?: string } = {},
): Promise<Reply> {
  const transport = options.servername === undefined ? http : https;
  return new Promise((resolve, reject) => {
    const all = { host: '127.0.0.1', port, path, agent: false, rejectUnauthorized: false, ...options };
    const request = transport.request(all, (response) => {
      const { socket, statusCode: status, headers } = response;
      const certificate = socket instanceof TLSSocket ? socket.getPeerCertificate().subject?.CN : undefined;
      text(response).then((body) => resolve({ status, headers, body, certificate }), reject);
    });
    request.on('error', reject).end(options.body);
  });
}

export function tlsSecret(name: string, { cert, key }: { cert: string; key: string }): Secret {
  const base64 = (pem: string) => Buffer.from(pem).toString('base64');
  const metadata = {
    namespace: 'default',
    name,
    uid: name,
    resourceVersion: '1',
    creationTimestamp: '2026-01-01T00:00:00Z',
  };
  const data = { 'tls.crt': base64(cert), 'tls.key': base64(key) };
  return { apiVersion: 'v1', kind: 'Secret', metadata, type: 'kubernetes.io/tls', data };
}

export function keyPairOf(name: string, pair: { cert: string; key: string }): KeyPair {
  const { value, error } = readKeyPair(tlsSecret(name, pair));
  if (!value) throw new Error(error);
  return value;
}
