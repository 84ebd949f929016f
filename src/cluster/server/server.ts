import { randomUUID } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { startDnsEndpointsController } from '../../addons/dns/endpoints-controller.ts';
import { startMetrics } from '../../addons/metrics-server/metrics.ts';
import type { Node, Service } from '../../api/core/v1.gen.ts';
import { type AdmissionFlags, readAdmissionFlags } from '../../apiserver/admission-plugins/flags.ts';
import { defaultOnPlugins } from '../../apiserver/admission-plugins/names.ts';
import { type AuditFlags, createAuditor, openRefusalLog } from '../../apiserver/audit/flags.ts';
import { ClientTrust, type ClientTrustFlags } from '../../apiserver/authentication/client-trust.ts';
import { type AuthenticationFlags, readAuthenticationFlags } from '../../apiserver/authentication/flags.ts';
import { type AuthorizationFlags, readAuthorizationFlags } from '../../apiserver/authorization/flags.ts';
import type { Encryption, EncryptionOptions } from '../../apiserver/encryption/encryption.ts';
import type { EncryptionFlags } from '../../apiserver/encryption/flags.ts';
import { createConnector } from '../../apiserver/http/connect/connector.ts';
import { type LimitFlags, readLimitFlags } from '../../apiserver/http/limit-flags.ts';
import { createHttpServer } from '../../apiserver/http/server.ts';
import { readServingFlags, ServingFiles, type ServingFlags } from '../../apiserver/http/serving-flags.ts';
import { checkStoredObjects } from '../../apiserver/kube-storage/check.ts';
import { NodePortRepair } from '../../apiserver/registry/node-port-repair.ts';
import { InformerFactory } from '../../client/informer.ts';
import { type LeadershipOptions, runWhileLeading } from '../../client/leadership.ts';
import { createEventRecorder } from '../../client/recorder.ts';
import { type FeatureFlags, readFeatureFlags, warnOfUnheeded } from '../../component-base/features.ts';
import type { ServerTls } from '../../component-base/http/tls-options.ts';
import { type ControllerContext, startControllers } from '../../controllers/index.ts';
import { overlap } from '../../network/range-conflicts.ts';
import {
  readSchedulerConfiguration,
  type SchedulerConfigurationFile,
  warnOfIgnored,
} from '../../scheduler/config/read.ts';
import { startScheduler } from '../../scheduler/scheduler.ts';
import { realClock } from '../../utils/clock.ts';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import { addressInRange } from '../../utils/ip.ts';
import type { Logger } from '../../utils/log.ts';
import { Registry } from '../../utils/metrics.ts';
import { followHostAddress, offlineAddress } from '../addressing/addresses.ts';
import { checkRange, readLoadBalancerAddresses } from '../addressing/ip-range.ts';
import { parsePortRange } from '../addressing/port-range.ts';
import { clusterPaths } from '../data-dir/paths.ts';
import { Membership } from '../ha/membership.ts';
import { type ReloadableServer, reloadWhenInvalidated } from '../ha/reload.ts';
import { requireClusterPki } from '../ha/shared-authority.ts';
import { refreshClusterInfo } from '../join/cluster-info.ts';
import type { Flag } from '../join/shared-flags.ts';
import { CertificateKeeper } from '../pki/certificate-keeper.ts';
import { apiServerNames } from '../pki/certificates.ts';
import { writeOwnKubeconfigs } from '../pki/own-kubeconfigs.ts';
import { createControlPlane } from './control-plane.ts';
import { extensionResources } from './extension-resources.ts';
import { ServerHealth } from './health.ts';
import { keepIdentityLease } from './identity-lease.ts';
import { kubeletConnector } from './kubelets.ts';
import { ensureKubernetesService, startKubernetesServiceController } from './kubernetes-service.ts';
import { QueueMetrics, registerServerMetrics } from './metrics.ts';
import { openStore, type StoreFlags } from './open-store.ts';
import { tokenIssuerHandlers } from './token-issuer.ts';

/** Named as kube-apiserver's flags. */
export interface ServerOptions
  extends AdmissionFlags,
    AuditFlags,
    AuthenticationFlags,
    AuthorizationFlags,
    ClientTrustFlags,
    EncryptionFlags,
    StoreFlags,
    FeatureFlags,
    LimitFlags,
    ServingFlags {
  readonly dataDir: string;
  readonly bindAddress: string;
  readonly securePort: number;
  readonly advertiseAddress?: string;
  readonly serviceClusterIpRange: string;
  readonly serviceNodePortRange: string;
  readonly clusterCidr: string;
  /** What Services of type LoadBalancer get; absent: the nodes' own addresses. */
  readonly loadBalancerIpRange?: string;
  /** File with a KubeSchedulerConfiguration. */
  readonly schedulerConfig?: string;
  readonly disableScheduler?: boolean;
  /** Make credentials for a node of this name on this machine. */
  readonly nodeName?: string;
  readonly tlsSan: readonly string[];
  /** The longest life of certificates that are signed on request. Milliseconds; absent: a year. */
  readonly clusterSigningDuration?: number;
  /** What a server that joins through this one inherits. */
  readonly sharedFlags?: readonly Flag[];
}

export interface RunningServer {
  readonly url: string;
  stop(): Promise<void>;
}

/**
 * The control plane: API server, controllers and scheduler in one process, over the embedded store; or one of several over
 * etcd, of which one at a time runs the controllers, and one the scheduler.
 */
export function startServer(options: ServerOptions & { readonly log: Logger }): Promise<RunningServer> {
  return reloadWhenInvalidated(() => startOnce(options), options.log);
}

async function startOnce(options: ServerOptions & { readonly log: Logger }): Promise<ReloadableServer> {
  const started = performance.now();
  const { log } = options;
  const clock = realClock;
  checkRange(options.serviceClusterIpRange, 'service-cluster-ip-range');
  checkRange(options.clusterCidr, 'cluster-cidr');
  if (overlap(options.serviceClusterIpRange, options.clusterCidr)) {
    throw new ConfigurationError(`--service-cluster-ip-range and --cluster-cidr share addresses: choose ranges apart`);
  }
  const loadBalancerAddresses =
    options.loadBalancerIpRange === undefined
      ? undefined
      : readLoadBalancerAddresses(options.loadBalancerIpRange, [options.serviceClusterIpRange, options.clusterCidr]);
  const authentication = readAuthenticationFlags(options);
  // Nodes are held to what is theirs unless somebody turns that off.
  const admission = readAdmissionFlags(options, new Set([...defaultOnPlugins, 'NodeRestriction' as const]));
  const authorization = readAuthorizationFlags(options, 'Node,RBAC');
  const serving = readServingFlags(options);
  const scheduling = readSchedulerFlag(options, log);
  const { limits, seats, shutdownDelayMs } = readLimitFlags(options);
  const features = readFeatureFlags(options);
  warnOfUnheeded(features.unheeded, log);
  if (features.gates.has('GenericWorkload') && !features.serves('scheduling.k8s.io', 'v1alpha2', 'podgroups')) {
    throw new ConfigurationError(
      '--feature-gates=GenericWorkload=true needs --runtime-config=scheduling.k8s.io/v1alpha2=true: pods would wait for groups that nobody can make',
    );
  }
  const paths = clusterPaths(options.dataDir);
  mkdirSync(paths.dataDir, { recursive: true, mode: 0o700 });
  const opened = await openStore(options, paths, { clock, log: log.child({ component: 'store' }) });
  const { store, shared } = opened;
  const registry = new Registry();
  const encryption = await loadEncryption(options, { clock, log: log.child({ component: 'apiserver' }), registry });
  // Before the first write to the store.
  await checkStoredObjects(store, encryption);
  if (shared) await requireClusterPki(store, paths.certificates);
  const advertise = followHostAddress({
    fixed: options.advertiseAddress,
    // Only an agent on this host makes that address exist.
    offline: options.nodeName && offlineAddress(options.clusterCidr),
    clock,
  });
  const certificateNames = () => ({
    hostnames: [hostname(), ...options.tlsSan.filter((san) => !isAddress(san))],
    ips: [addressInRange(options.serviceClusterIpRange, 1), advertise.current, ...options.tlsSan.filter(isAddress)],
    ...(options.nodeName && { node: { name: options.nodeName, ips: [advertise.current] } }),
  });
  const keeper = new CertificateKeeper({
    dir: paths.certificates,
    names: certificateNames(),
    clock,
    log: log.child({ component: 'certificates' }),
  });
  const certificates = keeper.current;
  let port = options.securePort;
  const own = () => ({ address: advertise.current, port });
  const { serviceAccounts } = authentication;
  const membership = shared
    ? await Membership.admit({ store, keeper, paths, flags: options, serviceAccounts, encryption, own, clock, log })
    : undefined;
  const servingFiles = new ServingFiles(serving, { clock, log, onChange: () => http.reload(tlsOf()) });
  const ownAuthorities = () => ({
    clients: keeper.current.caBundle,
    frontProxies: keeper.current.frontProxyCa.cert,
  });
  const trust = new ClientTrust(options, {
    own: ownAuthorities(),
    clock,
    log: log.child({ component: 'apiserver' }),
  });
  const ownNames = () => apiServerNames(certificateNames());
  const tlsOf = (): ServerTls => ({
    ...servingFiles.tls(keeper.current.serving, ownNames().dns),
    ca: trust.pem,
  });
  const plane = await createControlPlane({
    store,
    registry,
    clock,
    log: log.child({ component: 'apiserver' }),
    serviceAccountKey: certificates.serviceAccountKey,
    trust,
    shared,
    features,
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
    serviceClusterIpRange: options.serviceClusterIpRange,
    serviceNodePorts: parsePortRange(options.serviceNodePortRange),
    encryption,
  });
  const recording = { clock, log: log.child({ component: 'apiserver' }), registry, random: Math.random };
  const auditor = createAuditor(options, recording);
  const refusals = openRefusalLog(paths.refusals, recording);
  const health = new ServerHealth();
  const queueMetrics = new QueueMetrics(registry);
  const kubelets = kubeletConnector({
    // What the core keeps under nodes are Nodes.
    node: (name) => plane.core.objects.get('', 'v1', 'nodes', '', name) as Node | undefined,
    credentials: () => ({ certificateAuthority: keeper.current.caBundle, client: keeper.current.kubeletClient }),
  });
  const http = createHttpServer({
    core: plane.core,
    authenticate: plane.authenticate,
    authorizer: plane.authorizer,
    aggregator: plane.aggregator,
    tls: tlsOf(),
    proxyHeaders: trust.frontProxies?.reads,
    log: log.child({ component: 'apiserver' }),
    get advertise() {
      return `${advertise.current}:${options.securePort}`;
    },
    limits,
    fairness: plane.fairness,
    connector: createConnector({
      core: plane.core,
      authorizer: plane.authorizer,
      nodes: kubelets,
    }),
    health: health.checks(store, encryption),
    registry,
    auditor,
    refusals,
    handlers: tokenIssuerHandlers(plane.tokens, () => advertise.current, options.securePort),
  });
  registerServerMetrics(registry, { objects: plane.core.objects, storeBytes: opened.bytes });
  await opened.markInitialized();
  port = await http.listen(options.securePort, options.bindAddress).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EADDRINUSE') throw error;
    throw new Error(
      `port ${options.securePort} on ${options.bindAddress} is taken by another program: stop it, or choose another port with --secure-port`,
    );
  });
  // What clients in pods need to know this server: its authority, and whatever else it shows them.
  const clientsKnow = () => `${keeper.current.caBundle}${options.tlsCertFile ? tlsOf().cert : ''}`;
  const writeFiles = () =>
    writeOwnKubeconfigs(paths, keeper.current, {
      port,
      nodeName: options.nodeName,
      bindAddress: options.bindAddress,
      // Under its address the server may show a certificate of another authority.
      ...(options.tlsCertFile && { serverName: 'kubernetes' }),
    });
  writeFiles();
  const system = plane.client('kube-apiserver');
  const describe = () =>
    refreshClusterInfo(
      system,
      `https://${advertise.current.includes(':') ? `[${advertise.current}]` : advertise.current}:${port}`,
      clientsKnow(),
    ).catch((error: unknown) => log.error({ err: error }, 'nodes that join could not be told of the cluster'));
  void describe();
  trust.onChange(() => http.reload(tlsOf()));
  keeper.onChange(() => {
    trust.setOwn(ownAuthorities());
    http.reload(tlsOf());
    writeFiles();
    void describe();
  });
  const servers = {
    clusterIP: addressInRange(options.serviceClusterIpRange, 1),
    servers: async () => (await membership?.list()) ?? [own()],
  };
  await ensureKubernetesService(system, servers);
  health.serviceMade = true;

  const controllerClient = plane.client('kube-controller-manager');
  const informers = new InformerFactory(controllerClient, { clock, log });
  const recorder = createEventRecorder({ client: controllerClient, clock, log, component: 'kube-controller-manager' });
  const controllerContext: ControllerContext = {
    client: controllerClient,
    informers,
    clock,
    log: log.child({ component: 'controllers' }),
    recorder,
    queueMetrics,
    metrics: registry,
    clusterCIDR: options.clusterCidr,
    loadBalancerAddresses,
    legacyToken: (namespace, account, secret) => plane.tokens.issueLegacy(namespace, account, secret),
    rootCA: { current: clientsKnow, onChange: (listener) => keeper.onChange(listener) },
    signing: {
      authority: () => keeper.current.ca,
      duration: options.clusterSigningDuration ?? yearMs,
      reservedNames: () => [...ownNames().dns, ...ownNames().ips, ...(membership?.addresses ?? [])],
    },
    features,
    extensions: extensionResources(plane.aggregator),
    // Other servers must have seen a deletion before the namespace is emptied.
    ...(!shared && { namespaceGraceMs: 0 }),
  };
  const serviceResource = plane.core.resources.find('', 'v1', 'services');
  if (!serviceResource) throw new Error('services are not served');
  const nodePortRecorder = recorder.as('portallocator-repair-controller');
  const nodePortRepair = new NodePortRepair({
    store,
    clock,
    log: log.child({ component: 'apiserver' }),
    nodePorts: parsePortRange(options.serviceNodePortRange),
    // What the core keeps under services are Services.
    services: async () => (await plane.core.objects.stored(serviceResource)).map(({ object }) => object as Service),
    warn: (service, reason, message) => nodePortRecorder.event(service, 'Warning', reason, message),
    metrics: registry,
  });
  nodePortRepair.start();
  const startOthers = () => [
    startControllers(controllerContext),
    startDnsEndpointsController({
      client: plane.client('kube-dns'),
      informers,
      clusterIP: addressInRange(options.serviceClusterIpRange, 10),
      clock,
      log: log.child({ component: 'controllers' }),
    }),
  ];
  const startPlacing = () =>
    startScheduler({
      client: plane.client('kube-scheduler'),
      informers,
      clock,
      log: log.child({ component: 'scheduler' }),
      recorder,
      configuration: scheduling,
      metrics: registry,
      gates: features.gates,
    });
  // What is wrong with a profile is said now, not when this server comes to lead.
  if (shared && scheduling) await startPlacing().stop();
  const run = randomUUID();
  const identity = `${hostname()}_${run}`;
  /** Once in the cluster: here, where no other server can be. */
  const once = (name: string, start: () => Stoppable, lease?: Partial<LeadershipOptions>): Stoppable =>
    shared
      ? runWhileLeading(
          { client: plane.client(name), name, identity, clock, log: log.child({ component: name }), ...lease },
          start,
        )
      : start();
  const controllers = once('kube-controller-manager', () => together(startOthers()));
  const scheduler = options.disableScheduler
    ? undefined
    : once('kube-scheduler', startPlacing, scheduling?.leaderElection);
  const usage = startMetrics({
    client: system,
    informers,
    resources: plane.core.resources,
    kubelets,
    clock,
    log: log.child({ component: 'metrics' }),
  });
  const kubernetesService = startKubernetesServiceController({
    ...servers,
    client: system,
    informers,
    clock,
    log: log.child({ component: 'apiserver' }),
  });
  membership?.start(kubernetesService.look);
  advertise.onChange((address) => {
    log.info({ address }, 'the advertised address changed');
    keeper.setNames(certificateNames());
    kubernetesService.look();
    void describe();
  });
  const identityLease = keepIdentityLease({
    client: system,
    hostname: hostname(),
    instance: run,
    clock,
    log: log.child({ component: 'apiserver' }),
  });
  informers.start();
  informers.waitForSync().then(
    () => {
      health.informersSynced = true;
    },
    () => {}, // stopped before
  );
  log.info({ port, ms: Math.round(performance.now() - started) }, 'ready');

  return {
    url: `https://127.0.0.1:${port}`,
    invalidated: opened.invalidated,
    async stop() {
      health.stopping = true;
      if (shutdownDelayMs > 0) await clock.sleep(shutdownDelayMs);
      advertise.stop();
      keeper.stop();
      servingFiles.stop();
      trust.stop();
      usage.stop();
      await Promise.all([
        kubernetesService.stop(),
        membership?.stop(),
        identityLease.stop(),
        nodePortRepair.stop(),
        controllers.stop(),
        scheduler?.stop(),
      ]);
      informers.stop();
      await recorder.stop();
      await http.close();
      await Promise.all([auditor?.close(), refusals.close()]);
      await plane.close();
      encryption?.close();
      await opened.close();
    },
  };
}

function readSchedulerFlag(
  { schedulerConfig: path }: ServerOptions,
  log: Logger,
): SchedulerConfigurationFile | undefined {
  if (path === undefined) return undefined;
  const configuration = readSchedulerConfiguration(path, '--scheduler-config');
  warnOfIgnored([...configuration.ignored, ...(configuration.kubeconfig ? ['clientConnection.kubeconfig'] : [])], log);
  return configuration;
}

interface Stoppable {
  stop(): Promise<void>;
}

const together = (parts: readonly Stoppable[]): Stoppable => ({
  stop: async () => void (await Promise.all(parts.map((part) => part.stop()))),
});

const yearMs = 365 * 86_400_000;

/** Ciphers and plugins are loaded only where something is encrypted. */
async function loadEncryption(
  flags: EncryptionFlags,
  options: Pick<EncryptionOptions, 'clock' | 'log' | 'registry'>,
): Promise<Encryption | undefined> {
  const { encryptionProviderConfig: path, encryptionProviderConfigAutomaticReload: reload = false } = flags;
  if (path === undefined) {
    if (reload) {
      throw new ConfigurationError(
        '--encryption-provider-config-automatic-reload must be set with --encryption-provider-config',
      );
    }
    return undefined;
  }
  const { Encryption } = await import('../../apiserver/encryption/encryption.ts');
  return Encryption.load({ ...options, path, reload });
}

const isAddress = (name: string) => /^[\d.]+$|:/.test(name);
