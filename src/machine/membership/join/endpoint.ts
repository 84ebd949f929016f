import { isIP } from 'node:net';
import { API_SERVER_NAME, type ClientConfig } from '../../../kube/client/http/config.ts';

/** A client that sends no server name gets the certificate of --tls-cert-file, which the cluster's CA has not issued. */
export function endpointOf(server: string): Pick<ClientConfig, 'server' | 'serverName'> {
  const host = URL.parse(server)?.hostname.replace(/^\[|\]$/g, '') ?? '';
  return { server, ...(isIP(host) !== 0 && { serverName: API_SERVER_NAME }) };
}
