import { API_SERVER_NAME } from '../../client/http/config.ts';
import { replaceFile } from '../../utils/replace-file.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import type { ClusterCertificates } from './certificates.ts';
import { buildKubeconfig } from './kubeconfig.ts';
import { serverUrl } from './server-url.ts';

/** Writes the kubeconfigs that lie in the data directory: for the administrator, and the parts of a node on this machine. */
export function writeLocalKubeconfigs(
  paths: ClusterPaths,
  certificates: ClusterCertificates,
  options: {
    readonly port: number;
    readonly bindAddress?: string;
    readonly nodeName: string | undefined;
    readonly serverName?: string;
  },
): void {
  const { port, nodeName, bindAddress = '' } = options;
  // A server bound to one address does not listen on loopback, and its certificate may not name that address.
  const onLoopback = ['', '0.0.0.0', '::', '127.0.0.1'].includes(bindAddress);
  const serverName = onLoopback ? options.serverName : API_SERVER_NAME;
  const write = (file: string, name: string, certificate: ClusterCertificates['admin']) => {
    const text = buildKubeconfig({
      name,
      server: serverUrl({ address: onLoopback ? '127.0.0.1' : bindAddress, port }),
      certificateAuthority: certificates.caBundle,
      ...(serverName !== undefined && { serverName }),
      credentials: { certificate },
    });
    replaceFile(file, text);
  };
  write(paths.adminKubeconfig, paths.instance, certificates.admin);
  write(paths.proxyKubeconfig, 'system:kube-proxy', certificates.proxy);
  if (certificates.node && nodeName) write(paths.nodeKubeconfig, `system:node:${nodeName}`, certificates.node.client);
}
