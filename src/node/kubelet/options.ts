import type { Pod, Service } from '../../kube/api/core/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import type { Tracer } from '../../kube/component-base/tracing/tracer.ts';
import type { Clock } from '../../lib/async/clock.ts';
import type { Logger } from '../../lib/log.ts';
import type { StartStreamsServer } from './backend/types.ts';
import type { KubeletConfig } from './config/settings.ts';
import type { Provider } from './credential-providers/config.ts';
import type { ResolveEnv } from './env/types.ts';
import type { PluginWatcher } from './plugins/watcher.ts';
import type { ProbeManagerOptions } from './probes/manager.ts';
import type { RuntimeConnection, RuntimeOptions } from './runtime/connect.ts';
import type { NetworkPolicyHooks } from './runtime/network-policy-hooks.ts';
import type { PreparePod } from './static-pods/manifest.ts';
import type { PathAliases } from './volumes/host-path.ts';
import type { VolumeManager } from './volumes/types.ts';

export interface KubeletOptions {
  /** Authenticates as system:node:NAME. */
  readonly client: Client;
  /** May list all Nodes, so that a deleted Node can come back with its pod CIDR. Default: `client`. */
  readonly nodeReader?: Client;
  readonly nodeName: string;
  /** Addresses of the node, the first for InternalIP and hostIP. */
  readonly nodeIPs: readonly string[];
  readonly externalIPs?: readonly string[];
  readonly nodeLabels?: Readonly<Record<string, string>>;
  readonly config: KubeletConfig;
  readonly credentialProviders?: readonly Provider[];
  /** A config.json with registry logins for all pods. */
  readonly loginsFile?: string | undefined;
  /** Needed if `config` has a source of static pods. */
  readonly prepareStaticPod?: PreparePod;
  readonly runtime: RuntimeOptions;
  /** Set if the caller has connected to `runtime` already. It also closes the connection. */
  readonly runtimeConnection?: RuntimeConnection | undefined;
  /** The image cache that this machine's nodes share. */
  readonly imageCacheDir?: string;
  /** DATA_DIR/kubelet: `pods/<uid>/...`. */
  readonly rootDir: string;
  /** Logs of containers: `<logDir>/<namespace>_<pod>_<uid>/<container>/<n>.log`. */
  readonly logDir: string;
  /** For the links that pods see in /var/log/containers. */
  readonly logLinksDir?: string;
  /** The parent cgroup of all pods: "/skiff". */
  readonly cgroupRoot: string;
  readonly volumes: VolumeManager;
  readonly devices: {
    readonly plugins?: PluginWatcher;
    /** A directory that a reboot empties. */
    readonly runDir: string;
    /** Where this node's plugins write CDI specs. */
    readonly cdiDir: string;
    /** For the standard paths that plugins name. */
    readonly hostPaths: PathAliases;
  };
  /** Where commands ask the kubelet to stop its pods. */
  readonly stopSocket?: string;
  /** Runs the node's health checks, for a request on that socket. */
  readonly runChecks?: (withOutside: boolean) => Promise<object>;
  /** The cluster's Services, which decide the order of that stop. */
  readonly services?: () => readonly Service[];
  readonly resolveEnv: ResolveEnv;
  readonly networkPolicy?: NetworkPolicyHooks;
  readonly isPaused?: ProbeManagerOptions['isPaused'];
  /** Why the pod may not get an address now. Pods that have one are not affected. */
  readonly podNetworkRefusal?: (pod: Pod) => string | undefined;
  /** For DOCKER_DNS_ANNOTATION: the DNS server's run directory, and whether Skiff's proxy runs. Default: `rootDir`, and no. */
  readonly dockerDns?: { readonly runDir: string; readonly hasAllPorts: boolean };
  /** Starts the HTTPS server for logs and streams; its port goes into the Node. */
  readonly startServer?: StartStreamsServer;
  /** Addresses of the cluster's DNS service. */
  readonly clusterDns: readonly string[];
  /** Where pods reach the resolvers on the host's loopback. */
  readonly hostResolverIP?: string;
  /** "cluster.local" */
  readonly clusterDomain: string;
  /** The resolvers that pods inherit. Default: /etc/resolv.conf, or the servers behind a loopback stub in it. */
  readonly resolvConf?: string;
  readonly clock: Clock;
  readonly log: Logger;
  /** The caller stops it. */
  readonly tracer?: Tracer;
  readonly random?: () => number;
}
