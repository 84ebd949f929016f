import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import {
  defaultConfiguration,
  type RunningScheduler,
  readLeaderElection,
  readSchedulerConfiguration,
  type SchedulerOptions,
  startScheduler,
  warnAboutIgnoredFields,
} from '../../control-plane/scheduler/exports.ts';
import type { VersionAndGates } from '../../kube/api/feature-gates.ts';
import type { Client } from '../../kube/client/client.ts';
import { readClusterMinor } from '../../kube/client/cluster-version.ts';
import { InformerFactory } from '../../kube/client/informer.ts';
import { runWhileLeading } from '../../kube/client/leader-election.ts';
import { createEventRecorder } from '../../kube/client/recorder.ts';
import { type FeatureFlags, readFeatureFlags, warnOfUnsupportedGates } from '../../kube/component-base/features.ts';
import type { Flags } from '../../kube/component-base/inspect/pages.ts';
import { RemoteLiveness } from '../../kube/component-base/remote-liveness.ts';
import { realClock as clock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import { inAnyVersion } from '../../lib/kubernetes-version.ts';
import type { Logger } from '../../lib/log.ts';
import { Registry } from '../../lib/metrics.ts';
import { noClusterError } from '../../machine/state/data-dir/no-cluster.ts';
import { clusterPaths } from '../../machine/state/data-dir/paths.ts';
import { connectFromFlag, type Kubeconfig } from '../../machine/state/pki/connect.ts';
import { startSchedulerServer } from './scheduler-server.ts';

/** The flags of `skiff scheduler`. They override the configuration file. */
export interface StandaloneSchedulerOptions extends Pick<FeatureFlags, 'featureGates'> {
  /** File with a KubeSchedulerConfiguration. */
  readonly config?: string;
  readonly kubeconfig?: Kubeconfig;
  /** Provides the default kubeconfig. */
  readonly dataDir: string;
  readonly leaderElect?: boolean;
  /** Port for health checks and metrics; disabled if absent or 0. */
  readonly securePort?: number;
  readonly bindAddress?: string;
  readonly logLevel?: string;
}

/** A kubeconfig that is no path holds credentials. */
const flagsOf = (options: StandaloneSchedulerOptions, isElected: boolean): Flags => ({
  'bind-address': options.bindAddress ?? '',
  config: options.config ?? '',
  'data-dir': options.dataDir,
  'feature-gates': `[${options.featureGates?.join() ?? ''}]`,
  kubeconfig: typeof options.kubeconfig === 'string' ? options.kubeconfig : '',
  'leader-elect': String(isElected),
  'log-level': options.logLevel ?? '',
  'secure-port': String(options.securePort ?? 0),
});

/**
 * Runs a scheduler as a separate HTTP client of the API server, and waits while the server is unavailable. Rejects with
 * a ConfigurationError.
 */
export async function startStandaloneScheduler(
  options: StandaloneSchedulerOptions,
  log: Logger,
): Promise<RunningScheduler> {
  const file = options.config === undefined ? undefined : readSchedulerConfiguration(options.config, '--config');
  const assumed = inAnyVersion((minor) => readFeatureFlags(options, minor));
  warnAboutIgnoredFields(file?.ignored ?? [], log);
  const paths = clusterPaths(options.dataDir);
  const given = options.kubeconfig ?? file?.kubeconfig;
  if (given === undefined && !existsSync(paths.dataDir)) throw noClusterError(paths);
  const client = connectFromFlag(given ?? paths.adminKubeconfig, 'kube-scheduler');
  const features = await clusterFeatures(options, client, log).catch(async (error: unknown) => {
    await client.close();
    throw error;
  });
  const recorder = createEventRecorder({ client, component: 'default-scheduler', clock, log });
  const configuration = file ?? defaultConfiguration;
  const { securePort: port, bindAddress: address } = options;
  const parts = {
    client,
    clock,
    log,
    recorder,
    configuration,
    ...features,
    liveness: new RemoteLiveness(client, clock, log),
  };
  const { leaderElect, ...lease } = file?.leaderElection ?? readLeaderElection({}, []);
  const isElected = options.leaderElect ?? leaderElect;
  let metrics = new Registry();
  let inForce: VersionAndGates = features ?? assumed;
  // A standby has no informers to sync.
  let isReady = isElected;
  const start = () => {
    // Reset metrics for each leadership term, like kube-scheduler, which exits when it loses the lease.
    metrics = new Registry();
    isReady = false;
    const startWith = (known: VersionAndGates) => {
      inForce = known;
      return startWithOwnInformers({ ...parts, ...known, ...(port && { metrics }) }, () => {
        isReady = true;
      });
    };
    return features ? startWith(features) : startOnceKnown(() => clusterFeatures(options, client, log), startWith, log);
  };
  // Report an invalid profile at startup, not when the lease is acquired.
  if (isElected || port || !features) {
    await startScheduler({ ...parts, metrics, informers: new InformerFactory(client, parts) }).stop();
  }
  const server = port
    ? await startSchedulerServer({
        address,
        port,
        client,
        clock,
        isReady: () => isReady,
        metrics: () => metrics,
        features: () => inForce,
        flags: () => flagsOf(options, isElected),
      })
    : undefined;
  if (isElected) log.info({ lease: `${lease.namespace}/${lease.name}` }, 'waiting for the lease');
  const scheduler = isElected
    ? runWhileLeading({ ...lease, client, identity: `${hostname()}_${randomUUID()}`, clock, log }, start)
    : start();
  // Keep the process alive while disconnected: the clock's timers do not.
  const alive = setInterval(() => {}, 2 ** 30);
  return {
    async stop() {
      await scheduler.stop();
      await server?.stop();
      await recorder.stop();
      await client.close();
      clearInterval(alive);
    },
  };
}

/**
 * Starts a scheduler with new informers. After an outage, a standby's informers could still be backing off when the
 * lease is acquired, and would miss the previous leader's bindings. Calls `onListed` when it stops waiting for them to
 * sync.
 */
export function startWithOwnInformers(
  options: Omit<SchedulerOptions, 'informers'>,
  onListed?: () => void,
): RunningScheduler {
  const onSyncError = (error: unknown, resource: string) =>
    options.log.warn(`scheduling is blocked until ${resource} can be listed: ${messageOf(error)}`);
  const informers = new InformerFactory(options.client, { ...options, onSyncError });
  const scheduler = startScheduler({ ...options, informers });
  informers.start();
  const profiles = options.configuration?.profiles.map(({ schedulerName }) => schedulerName);
  void informers
    .waitForSync()
    .then(
      () => options.log.info({ profiles }, 'ready'),
      () => {}, // stopped before
    )
    .then(onListed);
  return { stop: () => scheduler.stop().finally(() => informers.stop()) };
}

const VERSION_TIMEOUT_MS = 5000;
const VERSION_RETRY_MS = 2000;

/** Scheduling for a guessed version could ignore what the cluster's own has, such as DeviceTaintRules. */
function startOnceKnown(
  read: () => Promise<VersionAndGates | undefined>,
  start: (features: VersionAndGates) => RunningScheduler,
  log: Logger,
): RunningScheduler {
  const stopped = new AbortController();
  const { signal } = stopped;
  let running: RunningScheduler | undefined;
  void (async () => {
    while (!running && !signal.aborted) {
      try {
        const features = await read();
        if (features && !signal.aborted) running = start(features);
      } catch (error) {
        log.error(`scheduling is blocked: ${messageOf(error)}`);
      }
      if (!running) await clock.sleep(VERSION_RETRY_MS, signal);
    }
  })();
  return {
    async stop() {
      stopped.abort();
      await running?.stop();
    },
  };
}

/** Undefined while the server does not answer. Rejects with a ConfigurationError if its version lacks a feature gate. */
async function clusterFeatures(
  flags: FeatureFlags,
  client: Pick<Client, 'raw'>,
  log: Logger,
): Promise<VersionAndGates | undefined> {
  const minor = await readClusterMinor(client, AbortSignal.timeout(VERSION_TIMEOUT_MS)).catch((error: unknown) =>
    log.warn(`scheduling is blocked until the cluster's version can be read: ${messageOf(error)}`),
  );
  if (!minor) return undefined;
  const { gates, unsupported } = readFeatureFlags(flags, minor);
  warnOfUnsupportedGates(unsupported, log);
  return { gates, minor };
}
