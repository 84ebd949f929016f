import { once } from 'node:events';
import { createServer } from 'node:http';
import type { HealthMetrics } from '../../../kube/component-base/health-metrics.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';

/** The unauthenticated /healthz of healthzPort. */
export async function startHealthzServer(
  port: number,
  address: string,
  metrics: HealthMetrics,
): Promise<{ stop(): void }> {
  const server = createServer(({ url = '' }, response) => {
    const isHealthz = /^\/healthz\/?(\?|$)/.test(url);
    if (isHealthz) metrics.observe('ping', '/healthz', true);
    response.writeHead(isHealthz ? 200 : 404, { 'content-type': 'text/plain; charset=utf-8' });
    response.end(isHealthz ? 'ok' : '404 page not found\n');
  });
  server.maxConnections = 64;
  await once(server.listen(port, address), 'listening').catch((error: unknown) => {
    throw new ConfigurationError(`healthzPort: ${messageOf(error)}. Choose another port, or 0 to disable it.`);
  });
  return { stop: () => server.close().closeAllConnections() };
}
