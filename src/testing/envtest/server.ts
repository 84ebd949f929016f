import { hostname } from 'node:os';
import { join } from 'node:path';
import {
  ClientTrust,
  defaultOnPlugins,
  limitAnonymousAccess,
  readAdmissionFlags,
  readAuthenticationFlags,
  readAuthorizationFlags,
  readLimitFlags,
  readServingFlags,
  ServingFiles,
} from '../../control-plane/apiserver/exports.ts';
import { controllers } from '../../control-plane/controllers/exports.ts';
import type { Store } from '../../control-plane/store/store.ts';
import { type AssemblyOptions, startControlPlane, startSimulatedCluster } from '../../daemons/exports.ts';
import { ComponentManager } from '../../kube/component-base/component.ts';
import { warnOfUnsupportedGates } from '../../kube/component-base/features.ts';
import { readTracingFile } from '../../kube/component-base/tracing/configuration.ts';
import { type Clock, realClock } from '../../lib/async/clock.ts';
import { readBounded } from '../../lib/fs/text-file.ts';
import type { Logger } from '../../lib/log.ts';
import { Registry } from '../../lib/metrics.ts';
import { addressInRange } from '../../lib/net/ip.ts';
import type { KeyPair } from '../../lib/x509/x509.ts';
import { parsePortRange } from '../../machine/config/addressing/port-range.ts';
import { ensureCertificates } from '../../machine/state/pki/certificates.ts';
import { ephemeralCertificates } from '../../machine/state/pki/ephemeral.ts';
import { createPodSets, loadKubeletReadSimulation } from '../../node/kubelet/exports.ts';
import { chooseControllers } from './controllers.ts';
import { injectFaults } from './faults/inject.ts';
import type { FaultSettings } from './faults/settings.ts';
import type { ApiServerFlags } from './flags.ts';
import { openKeptStore } from './kept-store.ts';
import { FlagError } from './values.ts';

export interface TestApiServerOptions {
  readonly flags: ApiServerFlags;
  /** SKIFF_ENVTEST_CONTROLLERS. */
  readonly controllers?: string;
  /** SKIFF_ENVTEST_SIMULATION: the path of a simulation file. */
  readonly simulation?: string;
  /** Absent: no faults are injected. */
  readonly faults?: FaultSettings;
  readonly log: Logger;
}

/** kube-apiserver's --etcd-compaction-interval. */
const compactionMs = 5 * 60_000;
/** Plain envtest has no controllers, so suites delete dependents and finalize namespaces themselves. */
const deletionGraceMs = 3_000;
/** Requests under way get this long to finish when the server is stopped. */
const shutdownMs = 1_000;

/**
 * An API server over a store in memory, for the tests of others: kube-apiserver's flags, and by default no more
 * controllers than those that finish what a client has begun.
 */
export function startTestApiServer(options: TestApiServerOptions): Promise<{ stop(): Promise<void> }> {
  return ComponentManager.run((manager) => start(options, manager));
}

async function start(options: TestApiServerOptions, manager: ComponentManager): Promise<ComponentManager> {
  const started = performance.now();
  const { flags, faults, log } = options;
  const clock = realClock;
  for (const flag of flags.ignored) log.warn(`--${flag} has no effect in Skiff`);
  warnOfUnsupportedGates(flags.features.unsupported, log);
  const { mode, names } = chooseControllers(
    options.controllers,
    controllers.map(({ name }) => name),
  );
  const only = controllers.filter(({ name }) => names.includes(name));
  if (options.simulation && mode !== 'cluster')
    throw new FlagError('SKIFF_ENVTEST_SIMULATION needs SKIFF_ENVTEST_CONTROLLERS=*');
  const simulation = options.simulation
    ? (await loadKubeletReadSimulation()).readSimulation(options.simulation, 'SKIFF_ENVTEST_SIMULATION')
    : {};

  const authorization = readAuthorizationFlags(flags.authorization, 'AlwaysAllow');
  const settings = limitAnonymousAccess(readAuthenticationFlags(flags.authentication), authorization, log);
  const firstServiceIp = firstAddress(flags.serviceClusterIpRange);
  const certificates = certificatesOf(flags, firstServiceIp, settings.serviceAccounts?.signingKey);
  const { limits, seats } = readLimitFlags(flags.limits);
  const ofCluster = mode === 'cluster' ? ephemeralCertificates(clock.now()) : undefined;
  const own = ofCluster && { clients: ofCluster.ca.cert, frontProxies: ofCluster.frontProxyCa.cert };
  const trust = manager.add('client-ca', new ClientTrust(flags.trust, { own, clock, log }));
  const admission = readAdmissionFlags(flags.admission, defaultOnPlugins);
  const serviceNodePorts = parsePortRange(flags.serviceNodePortRange);
  const port = flags.securePort;
  const address = flags.advertiseAddress ?? (flags.bindAddress === '0.0.0.0' ? '127.0.0.1' : flags.bindAddress);
  let reloadTls = () => {};
  const servingFiles = new ServingFiles(readServingFlags(flags.serving), { clock, log, onChange: () => reloadTls() });
  manager.add('serving-files', servingFiles);
  trust.onChange(() => reloadTls());
  const store = await openKeptStore(manager, flags, { clock, log });
  const common: Omit<AssemblyOptions, 'components'> = {
    clock,
    log,
    store,
    advertised: { address: () => address },
    registry: new Registry(),
    features: flags.features,
    apiServer: {
      serviceAccountKey: certificates.signingKey,
      authentication: settings,
      authorization,
      trust,
      admission,
      seats,
      serviceClusterIpRange: flags.serviceClusterIpRange,
      serviceNodePorts,
    },
    serving: {
      port,
      address: flags.bindAddress,
      tls: () => ({ ...servingFiles.tls(certificates.serving, []), ca: trust.pem }),
      onTlsChange(listener) {
        reloadTls = listener;
      },
      proxyHeaders: trust.frontProxies?.reads,
      limits: { ...limits, shutdownMs },
      audit: flags.audit,
      tracing: readTracingFile(flags.tracingConfigFile),
      profiling: flags.profiling,
      flags: () => flags.given,
      prepare: async ({ plane: { core }, store }) => ({
        core: faults ? await injectFaults(manager, faults, { core, store, clock, log, port }) : core,
      }),
    },
  };
  const rootCA = certificates.serving.cert;
  if (ofCluster) {
    const { plane } = await startSimulatedCluster(manager, {
      ...common,
      certificates: ofCluster,
      rootCA,
      controllers: only,
      simulation: { nodeGroups: [{ name: 'node', count: 1 }], ...simulation },
    });
    await createPodSets(plane.client('test'), simulation.pods);
  } else {
    // Counted from the deletionTimestamp, which is rounded down to a second.
    const graceMs = deletionGraceMs + 1000;
    const lenient = { unseenOwnersStay: true, garbageGraceMs: deletionGraceMs, namespaceGraceMs: graceMs };
    const alone = mode === 'default' && { protectionGraceMs: graceMs, hasNoKubelets: true };
    const components = () => ({ controllers: { only, rootCA: { current: () => rootCA }, ...lenient, ...alone } });
    await startControlPlane(manager, { ...common, components });
  }
  manager.add('compaction', startCompaction(store, realClock));
  log.info({ port, ms: Math.round(performance.now() - started) }, 'ready');
  return manager;
}

export function startCompaction(store: Store, clock: Clock): { stop(): void } {
  let before = 0;
  const compact = async () => {
    if (before > store.compactedRevision) await store.compact(before);
    before = await store.revision();
    timer = clock.after(compactionMs, compactSoon);
  };
  const compactSoon = () => void compact().catch(() => {}); // the store was closed
  let timer = clock.after(compactionMs, compactSoon);
  return { stop: () => timer.stop() };
}

/** As kube-apiserver: files where flags name them, else what lies in --cert-dir, else made there. */
function certificatesOf(
  flags: ApiServerFlags,
  serviceIp: string,
  given: string | undefined,
): { readonly serving: KeyPair; readonly signingKey: string } {
  const certFile = flags.tlsCertFile ?? join(flags.certDir, 'apiserver.crt');
  const keyFile = flags.tlsPrivateKeyFile ?? join(flags.certDir, 'apiserver.key');
  const named = flags.tlsCertFile !== undefined || flags.tlsPrivateKeyFile !== undefined;
  let serving = named ? { cert: textOf(certFile), key: textOf(keyFile) } : existing(certFile, keyFile);
  let signingKey = given;
  if (!serving || signingKey === undefined) {
    const own = ensureCertificates(join(flags.certDir, 'skiff'), {
      hostnames: [hostname()],
      ips: [serviceIp],
    });
    serving ??= own.serving;
    signingKey ??= own.serviceAccountKey;
  }
  return { serving, signingKey };
}

function existing(certFile: string, keyFile: string): KeyPair | undefined {
  try {
    return { cert: readBounded(certFile), key: readBounded(keyFile) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

function textOf(file: string): string {
  try {
    return readBounded(file);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new FlagError(code === 'ENOENT' ? `open ${file}: no such file or directory` : (error as Error).message);
  }
}

function firstAddress(ranges: string): string {
  try {
    return addressInRange(ranges.split(',')[0] ?? '', 1);
  } catch {
    throw new FlagError('service-cluster-ip-range[0] is not a valid cidr');
  }
}
