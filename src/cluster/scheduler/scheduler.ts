import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { InformerFactory } from '../../client/informer.ts';
import { runWhileLeading } from '../../client/leader-election.ts';
import { createEventRecorder } from '../../client/recorder.ts';
import { type FeatureFlags, readFeatureFlags, warnOfUnsupportedGates } from '../../component-base/features.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { connectFromFlag } from '../../pki/connect.ts';
import { readLeaderElection } from '../../scheduler/config/leader-election.ts';
import {
  defaultConfiguration,
  readSchedulerConfiguration,
  warnAboutIgnoredFields,
} from '../../scheduler/config/read.ts';
import { type RunningScheduler, type SchedulerOptions, startScheduler } from '../../scheduler/scheduler.ts';
import { realClock as clock } from '../../utils/async/clock.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import type { Logger } from '../../utils/log.ts';
import { Registry } from '../../utils/metrics.ts';
import { startSchedulerServer } from './scheduler-server.ts';

/** The flags of `skiff scheduler`. They win over what the file says. */
export interface StandaloneSchedulerOptions extends Pick<FeatureFlags, 'featureGates'> {
  /** File with a KubeSchedulerConfiguration. */
  readonly config?: string;
  readonly kubeconfig?: string;
  /** Has the kubeconfig where none is named. */
  readonly dataDir: string;
  readonly leaderElect?: boolean;
  /** For health and metrics; absent or 0: none. */
  readonly securePort?: number;
  readonly bindAddress?: string;
}

/** A scheduler apart from the server, over HTTP. Rejects with a ConfigurationError; a server that is away is waited for. */
export async function startStandaloneScheduler(
  options: StandaloneSchedulerOptions,
  log: Logger,
): Promise<RunningScheduler> {
  const file = options.config === undefined ? undefined : readSchedulerConfiguration(options.config, '--config');
  const { gates, unsupported } = readFeatureFlags(options);
  warnOfUnsupportedGates(unsupported, log);
  warnAboutIgnoredFields(file?.ignored ?? [], log);
  const client = connectFromFlag(
    options.kubeconfig ?? file?.kubeconfig ?? clusterPaths(options.dataDir).adminKubeconfig,
    'kube-scheduler',
  );
  const recorder = createEventRecorder({ client, component: 'default-scheduler', clock, log });
  const configuration = file ?? defaultConfiguration;
  const { securePort: port, bindAddress: address } = options;
  const parts = { client, clock, log, recorder, configuration, gates };
  const { leaderElect, ...lease } = file?.leaderElection ?? readLeaderElection({}, []);
  const isElected = options.leaderElect ?? leaderElect;
  let metrics = new Registry();
  // A standby has no lists to wait for.
  let isReady = isElected;
  const start = () => {
    // Each term as leader counts anew, as a kube-scheduler does, which exits when it loses the lease.
    metrics = new Registry();
    isReady = false;
    return startWithOwnInformers({ ...parts, ...(port && { metrics }) }, () => {
      isReady = true;
    });
  };
  // What is wrong with a profile is said now, not when this one comes to lead.
  if (isElected || port) {
    await startScheduler({ ...parts, metrics, informers: new InformerFactory(client, parts) }).stop();
  }
  const server = port
    ? await startSchedulerServer({ address, port, client, clock, isReady: () => isReady, metrics: () => metrics })
    : undefined;
  if (isElected) log.info({ lease: `${lease.namespace}/${lease.name}` }, 'waiting for the lease');
  const scheduler = isElected
    ? runWhileLeading({ ...lease, client, identity: `${hostname()}_${randomUUID()}`, clock, log }, start)
    : start();
  // While the server is away there is no connection, and the clock's timers do not keep a process alive.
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
 * A scheduler that begins with fresh lists. Informers that stood by through an outage may still be backing off when the
 * lease is won, and would not show what the last leader has bound. `onListed`: it waits for lists no more.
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
