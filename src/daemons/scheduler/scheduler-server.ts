import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { Client } from '../../kube/client/client.ts';
import { secureOptions } from '../../kube/component-base/http/tls-options.ts';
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
}

const HOUR = 3_600_000;

/**
 * Serves health checks without authentication, and metrics to tokens authorized for /metrics. Rejects with a
 * ConfigurationError if it cannot listen.
 */
export async function startSchedulerServer(options: SchedulerServerOptions): Promise<{ stop(): Promise<void> }> {
  const { client, clock } = options;
  const auth = new ServerAuth({ client, clock });

  async function answer(request: IncomingMessage, path: string | undefined): Promise<string> {
    if (path === '/readyz' && !options.isReady()) throw new HttpError(500, 'informers have not synced yet\n');
    if (path === '/healthz' || path === '/livez' || path === '/readyz') return 'ok';
    if (path !== '/metrics') throw new HttpError(404, '404 page not found\n');
    await auth.check(request, path);
    return metricsText(options.metrics(), processMetrics);
  }

  const server = createLimitedServer(
    secureOptions(selfSigned(clock.now())),
    defaultServerLimits,
    (request, response) => {
      const path = request.url?.split('?')[0];
      response.setHeader('content-type', path === '/metrics' ? METRICS_TYPE : 'text/plain; charset=utf-8');
      answer(request, path).then(
        (body) => response.end(body),
        (error: unknown) => response.writeHead(error instanceof HttpError ? error.code : 500).end(messageOf(error)),
      );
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
