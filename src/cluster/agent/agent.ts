import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join as joinPath } from 'node:path';
import { clusterDomain } from '../../addons/dns/endpoints-controller.ts';
import { nodes, services } from '../../api/core/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import type { ClientConfig } from '../../client/http/config.ts';
import { createHttpClient } from '../../client/http/http-client.ts';
import { InformerFactory } from '../../client/informer.ts';
import type { RegistryFlags } from '../../kubelet/containerd/registry-flags.ts';
import { startCsi } from '../../kubelet/csi/csi.ts';
import { STANDARD_ROOT } from '../../kubelet/csi/paths.ts';
import { createEnvResolver } from '../../kubelet/env/env.ts';
import { startKubelet } from '../../kubelet/kubelet.ts';
import { machineResources } from '../../kubelet/node/machine.ts';
import { createStreamsServer } from '../../kubelet/server/server.ts';
import { localPathStorage, startLocalPathAgent } from '../../kubelet/volumes/local-path.ts';
import { systemMounter } from '../../kubelet/volumes/mounter.ts';
import { createVolumeManager } from '../../kubelet/volumes/volume-manager.ts';
import { realClock } from '../../utils/clock.ts';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import { addressInRange } from '../../utils/ip.ts';
import type { Logger } from '../../utils/log.ts';
import { readTextFile } from '../../utils/text-file.ts';
import { followHostAddress, offlineAddress } from '../addressing/addresses.ts';
import { checkRange } from '../addressing/ip-range.ts';
import { clusterPaths } from '../data-dir/paths.ts';
import { checkNode, findCniBinDir } from '../host/preflight.ts';
import { bootstrapTokenForm, hasJoined, type JoinOptions, join, type ServingIdentity } from '../join/join.ts';
import { KnownServers } from '../join/known-servers.ts';
import { watchKubeconfig, watchServing } from '../join/local-credentials.ts';
import { startNodeNetwork } from './node-network.ts';

export interface AgentOptions extends RegistryFlags {
  readonly dataDir: string;
  readonly server?: string;
  /** A bootstrap token, with which this machine joins, or a bearer token of a node. */
  readonly token?: string;
  readonly certificateAuthority?: string;
  /** "sha256:HEX": by what a machine that joins knows the cluster's authority. */
  readonly caCertHash?: string;
  readonly kubeconfig?: string;
  readonly nodeName?: string;
  readonly nodeIp?: string;
  readonly containerRuntimeEndpoint?: string;
  readonly resolvConf?: string;
  readonly allowedUnsafeSysctls?: readonly string[];
  readonly clusterCidr: string;
  readonly serviceClusterIpRange: string;
}

/** A node: containers, service proxy, pod network and name server. `stop` leaves containers and rules as they are. */
export async function startAgent(options: AgentOptions & { readonly log: Logger }): Promise<{ stop(): Promise<void> }> {
  const { log } = options;
  const clock = realClock;
  checkNode();
  checkRange(options.serviceClusterIpRange, 'service-cluster-ip-range');
  checkRange(options.clusterCidr, 'cluster-cidr');
  const paths = clusterPaths(options.dataDir);
  const nodeName = options.nodeName ?? hostname().toLowerCase();
  const serverIsLocal = !options.server && !options.kubeconfig && !hasJoined(paths);
  const offline = serverIsLocal ? offlineAddress(options.clusterCidr) : undefined;
  const address = followHostAddress({ fixed: options.nodeIp, offline, clock });
  const nodeIP = address.current;
  const dnsServiceIP = addressInRange(options.serviceClusterIpRange, 10);
  const credentials = await credentialsOf(options, { paths, nodeName, nodeIPs: [nodeIP], clock, log });
  const servers = new KnownServers(paths.agentDir, log);
  const connection = { clock, fallbackServers: servers.urls };
  const client = createHttpClient({ config: credentials.node, userAgent: 'kubelet', ...connection });
  credentials.start(client);
  const proxyClient = createHttpClient({ config: credentials.proxy, userAgent: 'kube-proxy', ...connection });
  const informers = new InformerFactory(proxyClient, { clock, log });
  servers.follow(informers);

  const network = await startNodeNetwork({ ...options, paths, nodeName, address, client, informers, clock });
  const nodeInformer = informers.informer(nodes);
  informers.start();

  const rootDir = joinPath(paths.agentDir, 'kubelet');
  const logDir = joinPath(paths.agentDir, 'pod-logs');
  const volumesLog = log.child({ component: 'volumes' });
  const csi = await startCsi({
    client,
    nodes: nodeInformer,
    nodeName,
    rootDir,
    mounter: systemMounter,
    clock,
    log: volumesLog,
  });
  const allocatable = machineResources(paths.dataDir);
  const { serving } = credentials;
  if (!serving) log.warn('this node has no serving certificate: no logs, exec, attach and port-forward of its pods');
  const kubelet = await startKubelet({
    client,
    nodeName,
    nodeIPs: [nodeIP],
    runtime: options.containerRuntimeEndpoint
      ? { socket: options.containerRuntimeEndpoint, cniConfDir: paths.cniConfDir, registries: options }
      : {
          dataDir: paths.containerd.dir,
          runDir: paths.containerd.runDir,
          cniBinDir: findCniBinDir() ?? '',
          cniConfDir: paths.cniConfDir,
          registries: options,
        },
    rootDir,
    logDir,
    nodeReader: proxyClient,
    resolvConf: options.resolvConf,
    allowedUnsafeSysctls: options.allowedUnsafeSysctls,
    cgroupRoot: `/${paths.instance}`,
    volumes: createVolumeManager({
      client,
      podsDir: joinPath(rootDir, 'pods'),
      allocatable,
      clock,
      log: volumesLog,
      csi: csi.volumes,
      places: { [STANDARD_ROOT]: rootDir, '/var/log/pods': logDir },
    }),
    resolveEnv: createEnvResolver({ client, services: informers.informer(services), allocatable }),
    ...(serving && {
      startServer: createStreamsServer({
        client,
        tls: serving.current(),
        onTlsChange: serving.onChange,
        address: nodeIP,
        onAddressChange: network.onAddressChange,
        clock,
        log,
      }),
    }),
    clusterDns: [dnsServiceIP],
    clusterDomain,
    clock,
    log,
  });

  const localPath = startLocalPathAgent({
    client,
    nodes: nodeInformer,
    isOwn: (name) => name === nodeName,
    storage: localPathStorage(paths.localVolumes, systemMounter),
    clock,
    log: volumesLog,
  });
  network.onPodLinkLost(kubelet.podLinkLost);
  network.onAddressChange((changed) => {
    kubelet.setNodeIPs([changed]);
    credentials.setNodeIPs?.([changed]);
  });

  return {
    async stop() {
      await localPath.stop();
      await kubelet.stop();
      await csi.stop();
      await network.stop();
      informers.stop();
      await credentials.stop();
      await Promise.all([client.close(), proxyClient.close()]);
    },
  };
}

interface Credentials {
  readonly node: ClientConfig;
  readonly proxy: ClientConfig;
  readonly serving: ServingIdentity | undefined;
  /** Only of a joined node: a local server reissues the serving certificate by itself. */
  setNodeIPs?(ips: readonly string[]): void;
  /** Call it when the node speaks to the API server. */
  start(client: Client): void;
  stop(): Promise<void>;
}

/** Who speaks for the kubelet and who for proxy, routes and name server: one for both, or a file for each. */
async function credentialsOf(
  options: AgentOptions,
  about: Pick<JoinOptions, 'paths' | 'nodeName' | 'nodeIPs' | 'clock' | 'log'>,
): Promise<Credentials> {
  const { paths, nodeName } = about;
  const { server, token, caCertHash } = options;
  if ((server === undefined) !== (token === undefined) && !hasJoined(paths))
    throw new ConfigurationError('--server and --token go together');
  const certificateAuthority =
    options.certificateAuthority === undefined
      ? undefined
      : readTextFile(options.certificateAuthority, '--certificate-authority');
  const joins =
    token === undefined ? options.kubeconfig === undefined && hasJoined(paths) : bootstrapTokenForm.test(token);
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
      `This node has no credentials: ${file} is not there. Join a cluster, with the command that "skiff token create" prints on its server; "skiff up" makes a cluster of this machine.`,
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
