import { existsSync } from 'node:fs';
import type { Client } from '../../kube/client/client.ts';
import type { ClientConfig } from '../../kube/client/http/config.ts';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { readTextFile } from '../../lib/fs/text-file.ts';
import {
  bootstrapTokenPattern,
  hasJoined,
  type JoinedNode,
  type JoinOptions,
  join,
  type ServingIdentity,
  watchKubeconfig,
  watchServing,
} from '../../machine/membership/exports.ts';
import type { AgentFlags } from './options.ts';

export interface NodeCredentials {
  readonly node: ClientConfig;
  readonly proxy: ClientConfig;
  readonly serving: ServingIdentity | undefined;
  /** Only for a joined node: a local server reissues the serving certificate itself. */
  setNodeIPs?(ips: readonly string[]): void;
  /** Only for a joined node. */
  readonly followServer?: JoinedNode['followServer'];
  /** Only for a joined node: how many requests for each certificate have failed. */
  renewalFailures?(): { readonly client: number; readonly server: number };
  /** Starts certificate rotation. */
  start(client: Client): void;
  stop(): Promise<void>;
}

/** The identities of the kubelet and of the proxy. A joined node uses its own for both. */
export async function loadCredentials(
  options: AgentFlags,
  about: Pick<JoinOptions, 'paths' | 'nodeName' | 'nodeIPs' | 'clock' | 'log'>,
): Promise<NodeCredentials> {
  const { paths, nodeName } = about;
  const { server, token, caCertHash } = options;
  if ((server === undefined) !== (token === undefined) && !hasJoined(paths))
    throw new ConfigurationError(
      '--server and --token go together; the token may also come from --token-file or SKIFF_TOKEN',
    );
  const certificateAuthority =
    options.certificateAuthority === undefined
      ? undefined
      : readTextFile(options.certificateAuthority, '--certificate-authority');
  const joins =
    token === undefined ? options.kubeconfig === undefined && hasJoined(paths) : bootstrapTokenPattern.test(token);
  if (joins) {
    const joined = await join({ ...about, server, token, certificateAuthority, caCertHash });
    return { ...joined, node: joined.config, proxy: joined.config };
  }
  const local = watchServing(paths, nodeName, about);
  if (server !== undefined && token !== undefined) {
    const config: ClientConfig = { server, token, ca: certificateAuthority };
    return { node: config, proxy: config, serving: local, start: () => {}, stop: async () => local?.stop() };
  }
  const file = options.kubeconfig ?? paths.nodeKubeconfig;
  if (!existsSync(file)) {
    throw new ConfigurationError(
      `This node has no credentials: ${file} does not exist. Join a cluster with the command that "skiff token create" prints on its server, or create one here with "skiff up".`,
    );
  }
  const node = watchKubeconfig(file, about);
  const proxy = existsSync(paths.proxyKubeconfig) ? watchKubeconfig(paths.proxyKubeconfig, about) : node;
  return {
    node: node.config,
    proxy: proxy.config,
    serving: local,
    start: () => {},
    async stop() {
      for (const one of [node, proxy, local]) one?.stop();
    },
  };
}
