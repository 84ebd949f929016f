import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { VersionAndGates } from '../../kube/api/feature-gates.ts';
import type { Client } from '../../kube/client/client.ts';
import { HealthMetrics } from '../../kube/component-base/health-metrics.ts';
import { secureOptions } from '../../kube/component-base/http/tls-options.ts';
import { type Flags, type Page, sendPage, textPage } from '../../kube/component-base/inspect/pages.ts';
import { zPage } from '../../kube/component-base/inspect/serve.ts';
import { processMetrics } from '../../kube/component-base/process-metrics.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { type Family, METRICS_TYPE, metricsText } from '../../lib/metrics.ts';
import { createCertificate, generateKey, type KeyPair, privateKeyPem } from '../../lib/x509/x509.ts';
import { createLimitedServer, defaultServerLimits, HttpError, ServerAuth } from '../../node/kubelet/exports.ts';

export interface SchedulerServerOptions {
  /** Undefined listens on all addresses. */
  readonly address: string | undefined;
  readonly port: number;
  /** May create TokenReviews and SubjectAccessReviews. */
  readonly client: Client;
  readonly clock: Clock;
  readonly isReady: () => boolean;
  readonly metrics: () => Family;
  readonly features: () => VersionAndGates;
  readonly flags: () => Flags;
}

const AUTHORIZED_PATHS = ['/metrics', '/metrics/slis', '/statusz', '/flagz'];

const HOUR = 3_600_000;

/**
 * Serves health checks without authentication, and metrics and z-pages to tokens authorized for their paths. Rejects
 * with a ConfigurationError if it cannot listen.
 */
export async function startSchedulerServer(options: SchedulerServerOptions): Promise<{ stop(): Promise<void> }> {
  const { client, clock } = options;
  const auth = new ServerAuth({ client, clock });

  const health = new HealthMetrics();
  const metricsPage = (...families: Family[]) =>
    textPage(200, metricsText(...families), { 'content-type': METRICS_TYPE });

  async function answer(request: IncomingMessage, path: string): Promise<Page | undefined> {
    if (path === '/healthz' || path === '/livez' || path === '/readyz') {
      health.observe('ping', path, true);
      if (path !== '/readyz') return textPage(200, 'ok');
      const isReady = options.isReady();
      health.observe('sched-handler-sync', path, isReady);
      return isReady ? textPage(200, 'ok') : textPage(500, 'informers have not synced yet\n');
    }
    if (!AUTHORIZED_PATHS.includes(path)) return undefined;
    await auth.check(request, path);
    if (path === '/metrics') return metricsPage(options.metrics(), processMetrics);
    if (path === '/metrics/slis') return metricsPage(health);
    const paths = ['/healthz', '/livez', '/readyz', '/metrics'];
    return zPage(path, request.headers.accept, {
      ...options.features(),
      name: 'kube-scheduler',
      paths,
      flags: options.flags,
    });
  }

  const server = createLimitedServer(
    secureOptions(selfSigned(clock.now())),
    defaultServerLimits,
    (request, response) => {
      void answer(request, request.url?.split('?')[0] ?? '')
        .catch((error: unknown) => textPage(error instanceof HttpError ? error.code : 500, messageOf(error)))
        .then((page = textPage(404, '404 page not found\n')) => sendPage(response, page));
    },
  );
  await once(server.listen(options.port, options.address), 'listening').catch((error: unknown) => {
    throw new ConfigurationError(`${messageOf(error)}; choose another --secure-port or --bind-address`);
  });
  return {
    async stop() {
      server.close().closeAllConnections();
      await once(server, 'close');
    },
  };
}

function selfSigned(now: number): KeyPair {
  const { publicKey, privateKey } = generateKey();
  const cert = createCertificate({
    subject: { commonName: 'localhost', organizations: [] },
    names: { dns: ['localhost'], ips: ['127.0.0.1'] },
    publicKey,
    signingKey: privateKey,
    notBefore: now - HOUR,
    notAfter: now + 365 * 24 * HOUR,
    usages: ['digital signature'],
    extendedUsages: ['server auth'],
  });
  return { cert, key: privateKeyPem(privateKey) };
}
