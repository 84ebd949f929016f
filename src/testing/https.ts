import { createHttpServer } from '../apiserver/http/server.ts';
import type { ControlPlane } from '../cluster/server/control-plane.ts';
import { ephemeralCertificates } from '../pki/ephemeral.ts';
import { buildKubeconfig } from '../pki/kubeconfig.ts';
import { issueLocalConfig } from '../pki/local-access.ts';
import type { Logger } from '../utils/log.ts';

export async function serveHttps(plane: ControlPlane, log: Logger) {
  // TLS compares with the real time, also where a test injects another clock.
  const certificates = ephemeralCertificates(Date.now());
  const server = createHttpServer({
    core: plane.core,
    authenticate: plane.authenticate,
    authorizer: plane.authorizer,
    aggregator: plane.aggregator,
    endpoints: plane.endpoints,
    tls: { ...certificates.serving, ca: certificates.ca.cert },
    log,
  });
  const port = await server.listen(0, '127.0.0.1');
  const url = `https://127.0.0.1:${port}`;
  const kubeconfig = buildKubeconfig({
    name: 'skiff-testing',
    server: url,
    certificateAuthority: certificates.ca.cert,
    credentials: { certificate: certificates.admin },
  });
  const issueClientConfig = (user: string, lifetimeMs: number) =>
    issueLocalConfig(certificates, { port }, user, lifetimeMs);
  return {
    url,
    kubeconfig,
    issueClientConfig,
    certificateAuthority: certificates.ca.cert,
    close: () => server.close(),
  };
}
