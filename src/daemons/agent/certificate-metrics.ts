import { X509Certificate } from 'node:crypto';
import type { Clock } from '../../lib/async/clock.ts';
import { type Family, Registry } from '../../lib/metrics.ts';
import type { NodeCredentials } from './credentials.ts';

type Certificates = Pick<NodeCredentials, 'node' | 'serving' | 'renewalFailures'>;

/** The kubelet's metrics of its certificates, read on each scrape. */
export const certificateMetrics = (credentials: Certificates, clock: Pick<Clock, 'now'>): Family => ({
  render(lines) {
    const registry = new Registry();
    const certificates = { client: credentials.node.cert, server: credentials.serving?.current()?.cert };
    for (const [use, pem] of Object.entries(certificates)) {
      if (!pem) continue;
      const seconds = Math.trunc((new X509Certificate(pem).validToDate.getTime() - clock.now()) / 1000);
      const help = 'Seconds until the certificate expires.';
      registry.gauge(`kubelet_certificate_manager_${use}_ttl_seconds`, help).set('', seconds);
    }
    const failures = credentials.renewalFailures?.();
    if (failures) {
      const help = 'Failed requests for a certificate.';
      registry.counter('kubelet_certificate_manager_client_expiration_renew_errors', help).set('', failures.client);
      registry.counter('kubelet_server_expiration_renew_errors', help).set('', failures.server);
    }
    registry.render(lines);
  },
});
