import {
  type AuditFlags,
  createAuditor,
  createHttpServer,
  type HttpServerOptions,
  openDenialLog,
} from '../../control-plane/apiserver/exports.ts';
import { unlessStoreFull } from '../../control-plane/store/store-full.ts';
import type { ComponentManager } from '../../kube/component-base/component.ts';
import type { ServerTls } from '../../kube/component-base/http/tls-options.ts';
import { isErrno } from '../../lib/errors/errno.ts';
import { Registry } from '../../lib/metrics.ts';
import type { ControlPlane, ControlPlaneOptions } from './control-plane.ts';
import { ServerHealth } from './health.ts';
import { ensureKubernetesService, type KubernetesServiceOptions } from './kubernetes-service.ts';
import { registerServerMetrics, type ServerState } from './metrics.ts';
import { tokenIssuerHandlers } from './token-issuer.ts';

/** How an API server serves HTTPS. */
export interface ServingOptions extends Pick<HttpServerOptions, 'limits' | 'proxyHeaders'> {
  /** 0 picks a free one. */
  readonly port: number;
  readonly address: string | undefined;
  /** Replaces Node's error if the port is taken. */
  readonly portTakenMessage?: string;
  tls(): ServerTls;
  onTlsChange?(listener: () => void): void;
  /** How others reach this server. With it, the server has the kubernetes Service, health checks and OpenID discovery. */
  readonly advertised?: KubernetesServiceOptions & { address(): string };
  readonly audit?: AuditFlags;
  /** The file that records refused requests. */
  readonly denialLog?: string;
  /** For the metrics of the store. */
  readonly storeState?: Omit<ServerState, 'objects'>;
  /** How long a stopping server goes on serving after it has become unready. Default: 0. */
  readonly shutdownDelayMs?: number;
  /** Called before the port opens. Returns further routes, or a replacement for the core. */
  prepare?(server: Server): Promise<Routes>;
  /** Called when the port is open. The server is not ready before the result resolves. */
  onListening?(plane: ControlPlane, port: number): Promise<void>;
}

type Routes = Partial<Pick<HttpServerOptions, 'core' | 'connector' | 'memberPods' | 'handlers'>>;

interface Server extends Pick<ControlPlaneOptions, 'store' | 'encryption' | 'clock' | 'log' | 'registry'> {
  readonly plane: ControlPlane;
}

export interface Listening {
  readonly port: number;
  /** Makes the server unready, and resolves after the shutdown delay. */
  readonly withdraw: () => Promise<void>;
}

export async function startListener(
  manager: ComponentManager,
  options: ServingOptions,
  server: Server,
): Promise<Listening> {
  const { plane, store, clock, log, registry } = server;
  const { advertised, portTakenMessage, shutdownDelayMs = 0 } = options;
  const { core, authenticate, authorizer, aggregator, fairness, endpoints } = plane;
  const health = new ServerHealth(manager);
  const records = openRecords(manager, options, server);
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
    ...records,
    ...routes,
    tls: options.tls(),
    limits: options.limits,
    proxyHeaders: options.proxyHeaders,
    get advertise() {
      return advertised && `${advertised.address()}:${options.port}`;
    },
    health: advertised && health.checks(store, server.encryption),
    handlers: {
      ...(advertised && tokenIssuerHandlers(plane.tokens, advertised.address, options.port)),
      ...routes?.handlers,
    },
  });
  options.onTlsChange?.(() => http.reload(options.tls()));
  if (registry) registerServerMetrics(registry, { ...options.storeState, objects: core.objects });
  const port = await http.listen(options.port, options.address).catch((error: unknown) => {
    throw portTakenMessage && isErrno(error, 'EADDRINUSE') ? new Error(portTakenMessage) : error;
  });
  manager.defer('listener', () => http.close());
  await Promise.all([
    options.onListening?.(plane, port),
    advertised && ensureKubernetesService(plane.client('kube-apiserver'), advertised).catch(unlessStoreFull),
  ]);
  health.serviceCreated = true;
  return {
    port,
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
