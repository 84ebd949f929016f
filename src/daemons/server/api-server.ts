// The options that the flags of `skiff server` give its API server and its listener.

import { NODE_LIVENESS_PATH } from '../../kube/component-base/remote-liveness.ts';
import { effectiveFlags } from '../../machine/config/effective-flags.ts';
import { serverSettings } from '../../machine/config/server.ts';
import { SECRETS_ENCRYPTION_PATH, secretsEncryptionHandler } from '../../machine/membership/exports.ts';
import { readBridgeAddress } from '../../machine/state/data-dir/bridge-address.ts';
import type { AssemblyOptions } from './assemble.ts';
import { checkHandlers } from './check-handlers.ts';
import type { ServerConfig } from './config.ts';
import { followCredentials } from './credentials.ts';
import type { ServerIdentity } from './identity.ts';
import type { ServingOptions } from './listener.ts';
import type { NodeAccess } from './node-access.ts';
import { nodeLivenessHandler } from './node-liveness.ts';
import type { Runtime } from './runtime.ts';
import type { Storage } from './storage.ts';

export interface ServerParts {
  readonly config: ServerConfig;
  readonly storage: Storage;
  readonly identity: ServerIdentity;
  readonly nodes: NodeAccess;
}

export function apiServerOptions({ config, storage, identity, nodes }: ServerParts): AssemblyOptions['apiServer'] {
  const { keeper, trust } = identity;
  const { authentication, admission, authorization, seats } = config;
  return {
    encryption: storage.encryption,
    serviceAccountKey: keeper.current.serviceAccountKey,
    trust,
    podTunnel: nodes.podTunnel,
    frontProxyClient: {
      get cert() {
        return keeper.current.frontProxyClient.cert;
      },
      get key() {
        return keeper.current.frontProxyClient.key;
      },
    },
    authentication,
    admission,
    authorization,
    seats,
    serviceClusterIpRange: config.flags.serviceClusterIpRange,
    serviceNodePorts: config.nodePorts,
  };
}

export function servingOptions({ config, storage, identity, nodes }: ServerParts, runtime: Runtime): ServingOptions {
  const { flags, paths, limits, shutdownDelayMs } = config;
  // Pods and workers come through the bridge, whichever of the host's addresses the user has chosen.
  const bridgeAddress = readBridgeAddress(paths);
  return {
    port: flags.securePort,
    address: config.listenAddress,
    furtherAddress: ['0.0.0.0', '::', bridgeAddress].includes(config.listenAddress) ? undefined : bridgeAddress,
    portTakenMessage: `port ${flags.securePort} on ${flags.bindAddress} is taken by another program: stop it, or choose another port with --secure-port`,
    tls: identity.tls,
    onTlsChange: identity.onTlsChange,
    proxyHeaders: identity.trust.frontProxies?.reads,
    limits,
    shutdownDelayMs,
    audit: flags,
    tracing: config.tracing,
    profiling: flags.profiling,
    flags: () => ({ ...effectiveFlags(serverSettings, flags), 'data-dir': flags.dataDir }),
    denialLog: paths.refusals,
    storeState: { storeBytes: storage.bytes, isStoreFull: storage.isFull },
    async prepare({ plane }) {
      const connector = nodes.connect(plane);
      await storage.markInitialized();
      return {
        connector,
        memberPods: plane.memberPods,
        handlers: {
          ...(await followCredentials(config, identity, { plane, store: storage.store }, runtime)),
          ...checkHandlers(storage.store, nodes.kubelets),
          [SECRETS_ENCRYPTION_PATH]: secretsEncryptionHandler(storage.secrets),
          ...(storage.shared && { [NODE_LIVENESS_PATH]: nodeLivenessHandler(nodes.tunnels.liveness) }),
        },
      };
    },
  };
}
