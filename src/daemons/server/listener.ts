import { hostname } from 'node:os';
import {
  type AuditFlags,
  createAuditor,
  createHttpServer,
  type HttpServerOptions,
  openDenialLog,
} from '../../control-plane/apiserver/exports.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { ComponentManager } from '../../kube/component-base/component.ts';
import { defaultFeatures, type Features } from '../../kube/component-base/features.ts';
import type { ServerTls } from '../../kube/component-base/http/tls-options.ts';
import type { Flags } from '../../kube/component-base/inspect/pages.ts';
import type { TracingConfiguration } from '../../kube/component-base/tracing/configuration.ts';
import { startTracer } from '../../kube/component-base/tracing/start.ts';
import { ignoreErrno, isErrno } from '../../lib/errors/errno.ts';
import { Registry } from '../../lib/metrics.ts';
import type { ControlPlane, ControlPlaneOptions } from './control-plane.ts';
import { ServerHealth } from './health.ts';
import { identityOf } from './identity-lease.ts';
import { registerServerMetrics, type ServerState } from './metrics.ts';
import { tokenIssuerHandlers } from './token-issuer.ts';

const ADDRESS_POLL_MS = 200;

/** How an API server serves HTTPS. */
export interface ServingOptions extends Pick<HttpServerOptions, 'limits' | 'proxyHeaders'> {
  /** 0 picks a free one. */
  readonly port: number;
  readonly address: string | undefined;
  /** A second address, which the host may get only later. */
  readonly furtherAddress?: string;
  /** Replaces Node's error if the port is taken. */
  readonly portTakenMessage?: string;
  tls(): ServerTls;
  onTlsChange?(listener: () => void): void;
  readonly audit?: AuditFlags;
  readonly tracing?: TracingConfiguration;
  /** For /flagz. */
  readonly flags?: () => Flags;
  /** Default: true. */
  readonly profiling?: boolean;
  /** The file that records refused requests. */
  readonly denialLog?: string;
  /** For the metrics of the store. */
  readonly storeState?: Omit<ServerState, 'objects'>;
  /** How long a stopping server goes on serving after it has become unready. Default: 0. */
  readonly shutdownDelayMs?: number;
  /** The server's health checks fail until this resolves. */
  readonly healthyAfter?: Promise<void>;
  /** Called before the port opens. Returns further routes, or a replacement for the core. */
  prepare?(server: Server): Promise<Routes>;
  /** Called when the port is open. The server is not ready before the result resolves. */
  onListening?(plane: ControlPlane, port: number): Promise<void>;
}

type Routes = Partial<Pick<HttpServerOptions, 'core' | 'connector' | 'memberPods' | 'handlers'>>;

interface Server extends Pick<ControlPlaneOptions, 'store' | 'encryption' | 'clock' | 'log' | 'registry'> {
  readonly plane: ControlPlane;
  readonly features?: Features;
  /** The address at which others reach this server. */
  readonly address: () => string;
}

export interface Listening {
  readonly port: number;
  /** Lets the health checks pass. Call it once the kubernetes Service exists. */
  markStarted(): void;
  /** Makes the server unready, and resolves after the shutdown delay. */
  readonly withdraw: () => Promise<void>;
}

export async function startListener(
  manager: ComponentManager,
  options: ServingOptions,
  server: Server,
): Promise<Listening> {
  const { plane, store, clock, log, registry, address } = server;
  let { port } = options;
  const { portTakenMessage, shutdownDelayMs = 0 } = options;
  const { core, authenticate, authorizer, aggregator, fairness, endpoints } = plane;
  const health = new ServerHealth(manager);
  const records = openRecords(manager, options, server);
  const { tracing: configuration, flags, profiling } = options;
  const resource = { 'service.name': 'apiserver', 'service.instance.id': identityOf(hostname()) };
  const tracer = configuration && manager.add('tracer', await startTracer({ configuration, resource, clock, log }));
  const routes = await options.prepare?.(server);
  const http = createHttpServer({
    core,
    authenticate,
    revocation: plane.revocation,
    authorizer,
    aggregator,
    fairness,
    memory: plane.memory,
    endpoints,
    log,
    registry,
    tracer,
    inspection: { gates: (server.features ?? defaultFeatures).gates, flags, profiling },
    ...records,
    ...routes,
    tls: options.tls(),
    limits: options.limits,
    proxyHeaders: options.proxyHeaders,
    get advertise() {
      return `${address()}:${port}`;
    },
    health: health.checks(store, server.encryption),
    handlers: {
      ...tokenIssuerHandlers(plane.tokens, () => `${address()}:${port}`),
      ...routes?.handlers,
    },
  });
  options.onTlsChange?.(() => http.reload(options.tls()));
  if (registry) registerServerMetrics(registry, { ...options.storeState, objects: core.objects });
  port = await http.listen(options.port, options.address).catch((error: unknown) => {
    throw portTakenMessage && isErrno(error, 'EADDRINUSE') ? new Error(portTakenMessage) : error;
  });
  manager.defer('listener', () => http.close());
  if (options.furtherAddress) {
    const further = new SyncLoop(`the listener on ${options.furtherAddress}`, server, async () => {
      const bound = await http.listen(port, options.furtherAddress).catch(ignoreErrno('EADDRNOTAVAIL'));
      return bound === undefined ? ADDRESS_POLL_MS : undefined;
    });
    await manager.add('further-listener', further).sync();
  }
  return {
    port,
    markStarted() {
      const mark = () => {
        health.serviceCreated = true;
      };
      if (options.healthyAfter) void options.healthyAfter.then(mark);
      else mark();
    },
    async withdraw() {
      health.stopping = true;
      if (shutdownDelayMs > 0) await clock.sleep(shutdownDelayMs);
    },
  };
}

function openRecords(
  manager: ComponentManager,
  { audit, denialLog }: ServingOptions,
  { clock, log, registry = new Registry() }: Server,
): Pick<HttpServerOptions, 'auditor' | 'refusals'> {
  const recording = { clock, log, registry, random: Math.random };
  const auditor = audit && createAuditor(audit, recording);
  manager.defer('audit', () => auditor?.close());
  const refusals = denialLog === undefined ? undefined : openDenialLog(denialLog, recording);
  manager.defer('denial-log', () => refusals?.close());
  return { auditor, refusals };
}
