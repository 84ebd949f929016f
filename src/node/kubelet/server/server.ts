import { setMaxListeners } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Client } from '../../../kube/client/client.ts';
import { CaBundle } from '../../../kube/component-base/authentication/ca-bundle.ts';
import { ClientCertificates } from '../../../kube/component-base/authentication/client-certificates.ts';
import { HealthMetrics } from '../../../kube/component-base/health-metrics.ts';
import { parseCipherSuites, parseTlsVersion } from '../../../kube/component-base/http/tls-names.ts';
import { secureOptions } from '../../../kube/component-base/http/tls-options.ts';
import { type Flags, type ProfilingRequest, sendPage } from '../../../kube/component-base/inspect/pages.ts';
import { profilingPage, zPage } from '../../../kube/component-base/inspect/serve.ts';
import { endServerSpan, serverAttributes } from '../../../kube/component-base/tracing/http.ts';
import type { Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type Family, METRICS_TYPE, metricsText } from '../../../lib/metrics.ts';
import { RpcError } from '../../container-runtime/util/rpc-error.ts';
import type { ServerBackend, StartStreamsServer } from '../backend/types.ts';
import { kubeletConfig } from '../config/load.ts';
import { milliseconds } from '../config/setting.ts';
import type { KubeletConfig } from '../config/settings.ts';
import { statsEndpoints } from '../stats/endpoints.ts';
import { ServerAuth } from './auth.ts';
import { configz } from './configz.ts';
import { HttpError } from './http-error.ts';
import { runningPodList, zPageFeatures } from './inspect.ts';
import { createLimitedServer, defaultServerLimits, type ServerLimits } from './limits.ts';
import { type ListenerOptions, listen } from './listener.ts';
import { openLog, readLog } from './log-reader.ts';
import { findLog } from './logs.ts';
import { sendNodeLog } from './node-logs.ts';
import { findContainer, serveStreams } from './streams.ts';

export interface ServerTls {
  /** PEM; the node's serving certificate. */
  readonly cert: string;
  readonly key: string;
  /** PEM; the client CAs. */
  readonly clientCa: string;
}

export interface StreamsServerOptions extends ListenerOptions {
  /** The node's client, for TokenReviews and SubjectAccessReviews. */
  readonly client: Client;
  /** While it is undefined, handshakes fail until `onTlsChange` provides it. */
  readonly tls: ServerTls | undefined;
  /** Subscribes to certificate rotation. Open connections keep their certificate. */
  readonly onTlsChange?: (listener: (tls: ServerTls) => void) => void;
  readonly config?: KubeletConfig;
  readonly limits?: Partial<ServerLimits>;
  /** Of the agent's other components; appended to /metrics. */
  readonly metrics?: Family;
  /** Served as /flagz. */
  readonly flags?: () => Flags;
  /** Served as /metrics/slis. */
  readonly healthMetrics?: HealthMetrics;
  readonly tracer?: Tracer;
  /** Served as /logs/, if set. */
  readonly hostLogDir?: string;
  /** Served as JSON at /debug/NAME. */
  readonly debug?: ReadonlyMap<string, () => Promise<object>>;
  /** Takes over an authorized upgrade of /volumes/, if set. The signal aborts when the server stops. */
  readonly serveVolume?: (session: {
    request: IncomingMessage;
    socket: Duplex;
    head: Buffer;
    signal: AbortSignal;
  }) => Promise<void>;
}

/**
 * The kubelet's HTTPS server: logs, exec, attach, port-forward, statistics.
 * https://kubernetes.io/docs/reference/networking/ports-and-protocols/
 */
export function createStreamsServer(options: StreamsServerOptions): StartStreamsServer {
  return async (backend) => {
    const { tls, clock, config = kubeletConfig(), healthMetrics = new HealthMetrics(), tracer } = options;
    const log = options.log.child({ component: 'kubelet-server' });
    const streamIdleMs = milliseconds(config.streamingConnectionIdleTimeout);
    const limits = { ...defaultServerLimits, streamIdleMs, ...options.limits };
    const requireEnabled = (verb: string) => {
      if (!config.enableDebuggingHandlers && debugging.has(verb))
        throw new HttpError(405, 'Debug endpoints are disabled.\n');
    };
    const clients = new CaBundle(tls?.clientCa ?? '');
    const certificates = new ClientCertificates({ clock, clients });
    const auth = new ServerAuth({ certificates, client: options.client, nodeName: backend.nodeName, clock });
    const stats = statsEndpoints(backend, clock, options.metrics);
    const stop = new AbortController();
    setMaxListeners(0, stop.signal);
    const sessions = new Set<Promise<void>>();

    const server = createLimitedServer(
      // A client without a certificate may have a token.
      { ...(tls && contextOf(tls, config)), requestCert: true, rejectUnauthorized: false },
      limits,
      (request, response) => {
        answer(request, response).catch((error: unknown) => {
          log.debug({ err: error, url: request.url }, 'a request failed');
          if (response.headersSent) return void response.destroy();
          const { code, message } = refusal(error);
          response.writeHead(code, { 'content-type': 'text/plain; charset=utf-8' }).end(message);
        });
      },
    );

    async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
      const { pathname, searchParams } = pathOf(request);
      await auth.check(request, pathname);
      const [verb = '', ...rest] = partsOf(pathname);
      if (tracer) traceRequest(tracer, request, pathname, response);
      requireEnabled(verb);
      const send = (type: string, body: string) => void response.writeHead(200, { 'content-type': type }).end(body);
      switch (verb) {
        case 'healthz':
          healthMetrics.observe('ping', '/healthz', true);
          return send('text/plain; charset=utf-8', 'ok');
        case 'configz':
          return send('application/json', configz({ ...config, port: listener.port }));
        case 'pods':
          return send('application/json', podList(backend));
        case 'runningpods':
          if (rest.length > 0) break;
          return send('application/json', runningPodList(backend.runtimePods()));
        case 'statusz':
        case 'flagz': {
          const component = { ...zPageFeatures(config, backend.version), name: 'kubelet', paths, flags: options.flags };
          const page = await zPage(pathname, request.headers.accept, component);
          if (!page) break;
          return sendPage(response, page);
        }
        case 'metrics':
        case 'stats': {
          if (pathname === '/metrics/slis') return send(METRICS_TYPE, metricsText(healthMetrics));
          const endpoint = stats.get([verb, ...rest].join('/'));
          if (!endpoint) break;
          return send(endpoint.type, await endpoint.read(searchParams));
        }
        case 'containerLogs':
          if (request.method !== 'GET') break;
          response.setTimeout(limits.streamIdleMs);
          return sendLog(backend, clock, rest, searchParams, response, stop.signal);
        case 'logs':
          if (request.method !== 'GET') break;
          if (!options.hostLogDir) throw new HttpError(405, 'logs endpoint is disabled.\n');
          response.setTimeout(limits.streamIdleMs);
          return sendNodeLog({ host: options.hostLogDir, pods: backend.logDir }, pathOf(request), rest, response);
        case 'debug': {
          if (rest[0] === 'pprof') {
            if (!config.enableProfilingHandler) throw new HttpError(405, 'profiling endpoint is disabled.\n');
            return sendProfile({ path: `/debug/${rest.join('/')}`, query: searchParams, clock }, response, limits);
          }
          const read = options.debug?.get(rest.join('/'));
          if (!read) break;
          response.setTimeout(limits.streamIdleMs);
          return send('application/json', JSON.stringify(await read()));
        }
        case 'checkpoint':
          throw new HttpError(501, 'container checkpoints are not supported by this kubelet\n');
        case 'run': {
          if (request.method !== 'POST') break;
          response.setTimeout(limits.streamIdleMs);
          const { ref } = findContainer(backend, [verb, ...rest]);
          const command = (searchParams.get('cmd') ?? '').split(' ');
          const { stdout, stderr } = await backend.cri.execSync(ref.id, command, 0);
          return send('text/plain; charset=utf-8', Buffer.concat([stdout, stderr]).toString());
        }
        case 'exec':
        case 'attach':
        case 'portForward':
          throw new HttpError(400, 'Upgrade request required');
      }
      throw new HttpError(404, '404 page not found\n');
    }

    options.onTlsChange?.((renewed) => {
      clients.replace(renewed.clientCa);
      server.setSecureContext(contextOf(renewed, config));
    });
    server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      socket.on('error', () => {}); // 'close' follows
      let handedOver = false;
      const handOver = () => {
        handedOver = true;
      };
      const session = upgrade(request, socket, head, handOver)
        .catch((error: unknown) => {
          log.debug({ err: error, url: request.url }, 'a session failed');
          if (handedOver) socket.destroy();
          else refuse(socket, refusal(error));
        })
        .finally(() => sessions.delete(session));
      sessions.add(session);
    });

    async function upgrade(
      request: IncomingMessage,
      socket: Duplex,
      head: Buffer,
      handOver: () => void,
    ): Promise<void> {
      const { pathname, searchParams: query } = pathOf(request);
      // A WebSocket upgrade is a GET. Require "create", so that read-only access to nodes/proxy cannot run commands.
      await auth.check(request, pathname, 'create');
      const path = partsOf(pathname);
      requireEnabled(path[0] ?? '');
      if (path[0] === 'volumes' && options.serveVolume) {
        handOver();
        return options.serveVolume({ request, socket, head, signal: stop.signal });
      }
      if (!streamed.has(path[0] ?? '')) throw new HttpError(404, '404 page not found\n');
      const { streamIdleMs: idleMs } = limits;
      await serveStreams(backend, { request, socket, head, path, query, signal: stop.signal, handOver, idleMs, clock });
    }

    const listener = await listen(server, { ...options, log });
    return {
      port: listener.port,
      async stop() {
        stop.abort();
        const closed = listener.close();
        server.closeAllConnections();
        await Promise.all([closed, ...sessions]);
      },
    };
  };
}

const contextOf = ({ clientCa, ...pair }: ServerTls, { tlsMinVersion, tlsCipherSuites }: KubeletConfig) =>
  secureOptions({
    ...pair,
    ca: clientCa,
    minVersion: parseTlsVersion(tlsMinVersion),
    ciphers: parseCipherSuites(tlsCipherSuites),
  });

const streamed = new Set(['exec', 'attach', 'portForward']);
const debugging = new Set([
  ...streamed,
  'run',
  'containerLogs',
  'logs',
  'checkpoint',
  'configz',
  'debug',
  'volumes',
  'runningpods',
  'statusz',
  'flagz',
]);
const paths = [...debugging, 'healthz', 'metrics', 'pods', 'stats'].map((root) => `/${root}`);

function pathOf(request: IncomingMessage): URL {
  const url = URL.parse(request.url ?? '/', 'https://kubelet');
  if (!url) throw new HttpError(400, 'Bad Request');
  return url;
}

function partsOf(pathname: string): string[] {
  try {
    return pathname
      .split('/')
      .filter((part) => part !== '')
      .map(decodeURIComponent);
  } catch {
    throw new HttpError(400, 'Bad Request');
  }
}

function refusal(error: unknown): { readonly code: number; readonly message: string } {
  if (error instanceof HttpError) return error;
  if (error instanceof RpcError) return { code: error.code === 'NotFound' ? 404 : 500, message: error.rpcMessage };
  return { code: 500, message: messageOf(error) };
}

/** Rejects an upgrade request. */
function refuse(socket: Duplex, { code, message }: ReturnType<typeof refusal>): void {
  const body = Buffer.from(message);
  socket.end(
    `HTTP/1.1 ${code} \r\nContent-Type: text/plain; charset=utf-8\r\nContent-Length: ${body.length}\r\nConnection: close\r\n\r\n${message}`,
    () => socket.destroy(),
  );
}

async function sendLog(
  backend: ServerBackend,
  clock: Clock,
  path: readonly string[],
  query: URLSearchParams,
  response: ServerResponse,
  stopped: AbortSignal,
): Promise<void> {
  const { path: file, options, source } = findLog(backend, clock, path, query);
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  const signal = AbortSignal.any([gone.signal, stopped]);
  const handle = await openLog(file).catch((error: Error) => {
    throw new HttpError(400, error.message);
  });
  const lines = readLog(file, handle, options, source, signal);
  response.writeHead(200, { 'content-type': 'text/plain' });
  if (options.follow) response.flushHeaders(); // the first line may take a long time
  for await (const part of lines) {
    if (response.write(part) || signal.aborted) continue;
    await new Promise<void>((resolve) => {
      const proceed = () => {
        response.off('drain', proceed);
        signal.removeEventListener('abort', proceed);
        resolve();
      };
      response.once('drain', proceed);
      signal.addEventListener('abort', proceed, { once: true });
    });
  }
  // A clean end would tell the client that it has the whole log.
  if (signal.aborted) response.destroy();
  else response.end();
}

async function sendProfile(
  request: Omit<ProfilingRequest, 'signal'>,
  response: ServerResponse,
  { stalledMs }: ServerLimits,
): Promise<void> {
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  // The profile has a limit of its own, and sends nothing before its end.
  response.setTimeout(0);
  const page = await profilingPage({ ...request, signal: gone.signal }).finally(() => response.setTimeout(stalledMs));
  sendPage(response, page);
}

/** As in Kubernetes, every authorized caller may force sampling. */
function traceRequest(tracer: Tracer, request: IncomingMessage, path: string, response: ServerResponse): void {
  const { method = '', headers, socket, httpVersion: version } = request;
  // Some paths go on with the names of pods.
  const route = /^\/(metrics|stats)\//.test(path) ? path : path.split('/', 2).join('/');
  const span = tracer.server(route, { headers, isTrusted: true });
  span.set({
    ...serverAttributes({ method, path, headers, peer: socket.remoteAddress, version }),
    'http.route': route,
  });
  response.once('close', () => endServerSpan(span, response.headersSent ? response.statusCode : 0));
}

const podList = (backend: ServerBackend): string =>
  JSON.stringify({ kind: 'PodList', apiVersion: 'v1', metadata: {}, items: backend.pods() });
