import type { Duplex } from 'node:stream';
import type { AddonEndpoint } from '../../../kube/component-base/addon-endpoint.ts';
import { HealthMetrics } from '../../../kube/component-base/health-metrics.ts';
import { Connection, type HeaderTest } from '../../../kube/component-base/http/connection.ts';
import { defaultLimits, type Limits } from '../../../kube/component-base/http/limits.ts';
import type { ServerTls } from '../../../kube/component-base/http/tls-options.ts';
import type { MemberPodsSlot } from '../../../kube/component-base/member-pods.ts';
import type { Tracer } from '../../../kube/component-base/tracing/tracer.ts';
import { type Clock, realClock } from '../../../lib/async/clock.ts';
import type { Logger } from '../../../lib/log.ts';
import type { Claim, MemoryBudget } from '../../../lib/memory/memory-budget.ts';
import { type Family, Registry } from '../../../lib/metrics.ts';
import type { Aggregator } from '../aggregation/aggregator.ts';
import type { Auditor } from '../audit/auditor.ts';
import type { DenialLog } from '../audit/denial-log.ts';
import type { Authenticate } from '../authentication/authenticator.ts';
import { Impersonation } from '../authentication/impersonation.ts';
import { installFairnessDebug } from '../flowcontrol/debug.ts';
import type { Fairness } from '../flowcontrol/fairness.ts';
import { InFlightMemory } from '../in-flight/budget.ts';
import { unauthenticated } from '../in-flight/tenant.ts';
import type { Authorizer } from '../interfaces/authorizer.ts';
import type { ApiCore } from '../interfaces/core.ts';
import { whileServed } from '../metrics/served.ts';
import { Discovery } from './discovery.ts';
import { checkRouteAccepts, plainJson, withPretty } from './encoding/negotiate.ts';
import { type HealthCheck, installHealth } from './health.ts';
import { Http2Connection } from './http2/connection.ts';
import { type InspectionOptions, installInspection } from './inspect.ts';
import { RequestMetrics } from './metrics.ts';
import { OpenClients, type Revocations } from './open-clients.ts';
import { installOpenApi } from './openapi.ts';
import { type Connector, createPipeline } from './pipeline.ts';
import { type PathHandler, PathRouter } from './request/path-router.ts';
import { respondJson } from './request/response.ts';
import { ShutdownGate } from './shutdown-gate.ts';
import { createHttp1Server } from './transport/http1.ts';
import { createTlsListener } from './transport/tls-listener.ts';
import { versionInfo } from './version.ts';
import { WatchFrames } from './watch.ts';

export interface HttpServerOptions {
  readonly core: ApiCore;
  readonly authenticate: Authenticate;
  /** Without it, open connections outlast their credentials. */
  readonly revocation?: Revocations;
  readonly authorizer: Authorizer;
  readonly tls: ServerTls;
  readonly log: Logger;
  readonly clock?: Clock;
  /** Milliseconds, for request latency. Default: performance.now. */
  readonly monotonicNow?: () => number;
  readonly limits?: Partial<Limits>;
  /** Default: a budget of its own, which follows the process's memory limit. */
  readonly memory?: MemoryBudget;
  readonly health?: readonly HealthCheck[];
  /** The registry served at /metrics, to which the server adds its own. */
  readonly registry?: Registry;
  /** Additional non-resource paths, such as /openid/v1/jwks. One with a trailing slash matches everything below it. */
  readonly handlers?: Readonly<Record<string, PathHandler>>;
  /** Logs, exec and proxies. */
  readonly connector?: Connector;
  readonly memberPods?: MemberPodsSlot;
  /** Add-on endpoints. The set changes as add-ons start and stop. */
  readonly endpoints?: ReadonlySet<AddonEndpoint>;
  /** Proxies to extension API servers. */
  readonly aggregator?: Aggregator;
  /** The caller closes it. */
  readonly auditor?: Auditor;
  /** The caller stops it. */
  readonly tracer?: Tracer;
  /** Without it, there are no z-pages and no profiles. */
  readonly inspection?: InspectionOptions;
  /** The denial log. */
  readonly refusals?: DenialLog;
  /** The caller closes it. Without it, only the max-in-flight limits apply. */
  readonly fairness?: Fairness;
  /** Matches front-proxy identity headers besides X-Remote-*. */
  readonly proxyHeaders?: HeaderTest;
  /** host:port that clients reach the server at; default is what it listens on. */
  readonly advertise?: string;
}

export interface HttpServer {
  /** Resolves with the bound port; 0 picks a free one. */
  listen(port: number, address?: string): Promise<number>;
  /** New connections get the new certificate; open ones keep theirs. */
  reload(tls: ServerTls): void;
  /** Stops accepting requests, ends watches, and lets other requests finish within `limits.shutdownMs`. */
  close(): Promise<void>;
}

const metricsHeaders = {
  'content-type': 'text/plain; version=0.0.4; charset=utf-8; escaping=underscores',
  'cache-control': 'no-cache, private',
};

/** Idle time before TCP keep-alive probes. */
const KEEP_ALIVE_MS = 60_000;

/** The API server's HTTP layer: TLS, HTTP/1.1 and HTTP/2 on one port, and the handler chain (see README.md). */
export function createHttpServer(options: HttpServerOptions): HttpServer {
  const limits: Limits = { ...defaultLimits, ...options.limits };
  const { core, log } = options;
  const isServed = whileServed(core.resources);
  const metrics = new RequestMetrics(isServed);
  const registry = options.registry ?? new Registry();
  const health = new HealthMetrics();
  registry.add(health);
  const paths = new PathRouter();
  const endless = new Set<() => void>();
  let address = '';
  const discovery = new Discovery(core.resources, () => options.advertise ?? address, options.aggregator);

  discovery.install(paths);
  installOpenApi(paths, core.resources, options.clock ?? realClock, options.aggregator);
  installHealth(paths, options.health ?? [], log, health);
  const versionJson = Buffer.from(JSON.stringify(versionInfo(core.resources.model.minor)));
  paths.add('/version', ({ exchange }) => {
    checkRouteAccepts(exchange.headers.accept, false, ['application/json']);
    return respondJson(exchange, 200, versionJson, withPretty(plainJson));
  });
  registry.add(metrics);
  const showMetrics =
    (family: Family): PathHandler =>
    ({ exchange }) => {
      const lines: string[] = [];
      family.render(lines);
      exchange.respond(200, metricsHeaders, [Buffer.from(lines.length === 0 ? '' : `${lines.join('\n')}\n`)]);
    };
  paths.add('/metrics', showMetrics(registry));
  paths.add('/metrics/slis', showMetrics(health));
  for (const [path, handler] of Object.entries(options.handlers ?? {})) paths.add(path, handler);
  if (options.fairness) installFairnessDebug(paths, options.fairness);
  if (options.inspection)
    installInspection(paths, options.inspection, core.resources.model.minor, options.clock ?? realClock);
  const index: PathHandler = ({ exchange }) => {
    const all = new Set([...paths.listed.filter((path) => !path.endsWith('/')), ...discovery.paths()]);
    return respondJson(exchange, 200, Buffer.from(JSON.stringify({ paths: [...all].sort() }, null, 2)), plainJson);
  };
  paths.add('/', index, false);
  paths.add('/index.html', index, false);

  const openClients = options.revocation && new OpenClients(options.revocation);
  const { handle, inFlightLimiter } = createPipeline({
    openClients,
    core,
    authorizer: options.authorizer,
    authenticate: options.authenticate,
    impersonation: new Impersonation(options.authorizer, registry, core.resources.model.minor),
    clock: options.clock ?? realClock,
    limits,
    frames: new WatchFrames(registry.child(isServed)),
    endless,
    metrics,
    monotonicNow: options.monotonicNow ?? (() => performance.now()),
    paths,
    discovery,
    connector: options.connector,
    endpoints: options.endpoints,
    memberPods: options.memberPods,
    aggregator: options.aggregator,
    fairness: options.fairness,
    auditor: options.auditor,
    refusals: options.refusals,
    tracer: options.tracer,
    log,
  });

  const shutdownGate = new ShutdownGate(limits, handle);
  const memory = options.memory ?? new InFlightMemory(options.clock ?? realClock);
  const sockets = new Map<Duplex, Claim>();
  const http1 = createHttp1Server(
    limits,
    shutdownGate.enter,
    (socket) => sockets.get(socket) ?? memory.open(unauthenticated),
  );
  const sessions = new Set<Http2Connection>();
  const listener = createTlsListener({
    tls: options.tls,
    limits,
    log,
    onHandshakeFailure: () => metrics.handshakeFailed(),
    memory,
    onConnection(socket, claim) {
      sockets.set(socket, claim);
      socket.once('close', () => sockets.delete(socket));
      socket.on('error', () => socket.destroy());
      socket.setKeepAlive(true, KEEP_ALIVE_MS);
      const connection = new Connection(socket, options.proxyHeaders);
      openClients?.addConnection(connection);
      if (socket.alpnProtocol === 'h2') {
        const session = new Http2Connection(connection, limits, shutdownGate.enter, claim);
        sessions.add(session);
        socket.once('close', () => sessions.delete(session));
      } else {
        http1.emit('connection', socket);
      }
    },
  });

  return {
    async listen(port, host = '0.0.0.0') {
      const bound = await listener.listen(port, host);
      address ||= `${bound.address}:${bound.port}`;
      return bound.port;
    },
    reload: listener.reload,
    async close() {
      shutdownGate.closing = true;
      if (limits.shutdownSendsRetryAfter) await inFlightLimiter.drained(limits.requestTimeoutMs);
      const closed = listener.close();
      for (const session of sessions) session.shutdown();
      const watches = [...endless];
      for (const [i, end] of watches.entries()) {
        if (limits.watchEndMs === 0) end();
        else setTimeout(end, (limits.watchEndMs * i) / watches.length);
      }
      http1.close();
      http1.closeIdleConnections();
      const destroy = (except?: ReadonlySet<unknown>) => {
        for (const socket of sockets.keys()) if (!except?.has(socket)) socket.destroy();
      };
      // Accepted requests may use the rest of their timeout. Connections without one are closed.
      let rest: NodeJS.Timeout | undefined;
      const resetLimiter = setTimeout(async () => {
        destroy(new Set([...inFlightLimiter.inFlight()].map(({ connection }) => connection.socket)));
        await inFlightLimiter.drained(limits.requestTimeoutMs);
        // Let the last responses drain.
        rest = setTimeout(() => destroy(), limits.shutdownMs);
      }, limits.shutdownMs + limits.watchEndMs);
      const kill = setTimeout(() => destroy(), limits.requestTimeoutMs + limits.watchEndMs + 2 * limits.shutdownMs);
      await closed;
      clearTimeout(resetLimiter);
      clearTimeout(rest);
      clearTimeout(kill);
      inFlightLimiter.close();
    },
  };
}
