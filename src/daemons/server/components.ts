import { hostname } from 'node:os';
import { controlPlaneParts, followAddons, startAddonController } from '../../addons/manager/exports.ts';
import { NodePortRepair } from '../../control-plane/apiserver/exports.ts';
import {
  type ControllerContext,
  type ControllerDescriptor,
  startControllers,
} from '../../control-plane/controllers/exports.ts';
import {
  type SchedulerConfigurationFile,
  startScheduler,
  warnAboutIgnoredFields,
} from '../../control-plane/scheduler/exports.ts';
import type { Store } from '../../control-plane/store/store.ts';
import type { Service } from '../../kube/api/core/v1.gen.ts';
import { InformerFactory } from '../../kube/client/informer.ts';
import { type LeaderElectionOptions, runWhileLeading } from '../../kube/client/leader-election.ts';
import { createEventRecorder, type EventRecorder } from '../../kube/client/recorder.ts';
import type { Addon } from '../../kube/component-base/addon.ts';
import type { Component, ComponentManager, Running } from '../../kube/component-base/component.ts';
import type { Features } from '../../kube/component-base/features.ts';
import type { NodeLiveness } from '../../kube/component-base/node-tunnel.ts';
import { type Clock, realClock } from '../../lib/async/clock.ts';
import { messageOf } from '../../lib/errors/message-of.ts';
import type { Logger } from '../../lib/log.ts';
import type { Registry } from '../../lib/metrics.ts';
import { type ManifestsOptions, startManifests } from '../../machine/lifecycle/manifests/exports.ts';
import { type AddonHostConfig, addonHost } from './addon-host.ts';
import type { ControlPlane } from './control-plane.ts';
import { extensionResources } from './extension-resources.ts';
import { keepIdentityLease } from './identity-lease.ts';
import { type KubernetesServiceOptions, startKubernetesServiceController } from './kubernetes-service.ts';
import { QueueMetrics } from './metrics.ts';
import { keepControlPlaneRole } from './node-role.ts';

/** Selects and configures what runs beside an API server. A component whose field is absent does not run. */
export interface ComponentConfig {
  readonly plane: ControlPlane;
  readonly features: Features;
  readonly clock: Clock;
  readonly log: Logger;
  readonly random?: () => number;
  readonly registry?: Registry;
  /** Paces batches of events. Default: real time, so that events also appear while a test's clock stands still. */
  readonly eventClock?: Clock;
  /** Default: this machine's. */
  readonly hostname?: string;
  /** Unique per start of a server. */
  readonly instance?: string;
  /** Other servers share the store, so singletons need leader election. */
  readonly shared?: boolean;
  readonly controllers: Omit<ControllerContext, 'client' | 'informers' | 'clock' | 'log' | 'recorder'> & {
    /** Default: all. */
    readonly only?: readonly ControllerDescriptor[];
  };
  /** The node on this server's machine. */
  readonly nodeName?: string;
  readonly scheduler?: {
    readonly configuration: SchedulerConfigurationFile | undefined;
    readonly liveness?: NodeLiveness;
  };
  readonly addons?: AddonHostConfig & {
    readonly available: readonly Addon[];
  };
  readonly manifests?: Pick<ManifestsOptions, 'dir' | 'required' | 'reportFile'>;
  readonly nodePortRepair?: { readonly store: Store; readonly nodePorts: readonly [first: number, last: number] };
  readonly kubernetesService?: KubernetesServiceOptions & { onChange(listener: () => void): void };
}

interface Context extends ComponentConfig {
  readonly informers: InformerFactory;
  readonly recorder: EventRecorder;
  /** Resolved by this server's add-on controller. */
  readonly addonsGranted: PromiseWithResolvers<void>;
  /** Delays `synced`. */
  waitFor(promise: Promise<void>): void;
}

/**
 * How long readiness waits for the controllers' informers. The API serves without them, and in a large cluster they
 * take longer than all the rest of a start.
 */
const MAX_INFORMER_WAIT_MS = 1000;

/** In start order. */
const components: readonly Component<Context>[] = [
  { name: 'node-port-repair', start: nodePortRepair },
  { name: 'kube-controller-manager', start: controllerManager },
  { name: 'kube-scheduler', start: scheduler },
  { name: 'kubernetes-service', start: kubernetesService },
  { name: 'identity-lease', start: identityLease },
  { name: 'control-plane-role', start: controlPlaneRole },
  { name: 'addons', start: addons },
  { name: 'manifests', start: manifests },
];

/** Without batches, each event would take a commit of its own between the writes of a rollout. */
const EVENT_BATCH_INTERVAL_MS = 100;

/** Starts the components under `manager`. `synced` resolves when their informers have synced and add-ons run. */
export async function startComponents(
  manager: ComponentManager,
  config: ComponentConfig,
): Promise<{ readonly informers: InformerFactory; readonly synced: Promise<unknown> }> {
  const { clock, log, random, eventClock = realClock } = config;
  const component = 'kube-controller-manager';
  const client = config.plane.client(component);
  const betweenBatches = (signal: AbortSignal) => eventClock.sleep(EVENT_BATCH_INTERVAL_MS, signal);
  const { isOverloaded } = config.controllers;
  const recorder = createEventRecorder({ client, clock, log, component, random, betweenBatches, isOverloaded });
  manager.add('event-recorder', recorder);
  let sync: 'awaited' | 'slow' | 'done' = 'awaited';
  /** Unlike a slow list, a failed one may keep the controllers from ever starting. */
  let failure: string | undefined;
  const onSyncError = (error: unknown, resource: string) => {
    failure = `cannot list ${resource}: ${messageOf(error)}`;
  };
  const informers = new InformerFactory(client, { clock, log, random, onSyncError });
  const patience = clock.after(MAX_INFORMER_WAIT_MS, () => {
    sync = 'slow';
  });
  manager.add('informers', {
    health() {
      if (sync !== 'done' && failure) throw new Error(failure);
      if (sync === 'awaited') throw new Error('informers not started yet');
    },
    stop() {
      patience.stop();
      informers.stop();
    },
  });
  const pending: Promise<void>[] = [];
  const waitFor = (promise: Promise<void>) => {
    // If a later component fails to start, nothing else awaits it.
    promise.catch(() => {});
    pending.push(promise);
  };
  await manager.start(components, {
    ...config,
    informers,
    recorder,
    waitFor,
    addonsGranted: Promise.withResolvers<void>(),
  });
  informers.start();
  const informersSynced = informers.waitForSync();
  const synced = Promise.all([informersSynced, ...pending]);
  // Readiness does not wait for add-ons, so that they add nothing to the start time.
  synced.catch(() => {});
  informersSynced.then(
    () => {
      patience.stop();
      sync = 'done';
    },
    () => {}, // stopped before the first sync
  );
  return { informers, synced };
}

/** A new pod should run 15 s after the leader fails. The leader outlasts an etcd outage or a stall of 6.5 s. */
const LEASE = { leaseDurationMs: 10_000, renewDeadlineMs: 8_500, maxExtensionMs: 20_000 };

/** Runs `start` in one server of the cluster at a time. */
function singleton(
  context: Context,
  name: string,
  start: () => Running,
  lease: Partial<LeaderElectionOptions> = LEASE,
): Running {
  if (!context.shared) return start();
  const { plane, clock, instance, informers } = context;
  const identity = `${context.hostname ?? hostname()}_${instance}`;
  const log = context.log.child({ component: name });
  return runWhileLeading({ client: plane.client(name), name, identity, clock, log, informers, ...lease }, () => {
    let running: Running | undefined;
    let stopped = false;
    // A standby's caches may lag, after a partition for one, and acting on them would repeat the old leader's work.
    void informers.relist().then(() => {
      if (!stopped) running = start();
    });
    return {
      async stop() {
        stopped = true;
        await running?.stop();
      },
    };
  });
}

/** Exports a component's metrics only while it runs. A server may lead many times, and would repeat the series of each. */
const withMetrics = (registry: Registry | undefined, start: (metrics?: Registry) => Running) => (): Running => {
  if (!registry) return start();
  const metrics = registry.child();
  const running = start(metrics);
  return {
    stop() {
      registry.remove(metrics);
      return running.stop();
    },
  };
};

function controllerManager(context: Context): Running {
  const { plane, informers, clock, recorder, registry, features } = context;
  const name = 'kube-controller-manager';
  const controllerContext: ControllerContext = {
    client: plane.client(name),
    informers,
    clock,
    log: context.log.child({ component: 'controllers' }),
    recorder,
    features,
    extensions: extensionResources(plane.aggregator),
    memberPods: plane.memberPods,
    // Other servers must have seen a namespace's deletion before it is emptied.
    ...(!context.shared && { namespaceGraceMs: 0 }),
    ...context.controllers,
  };
  const start = withMetrics(registry, (metrics) => {
    const metered = { metrics, queueMetrics: metrics && new QueueMetrics(metrics), ...controllerContext };
    const running = [startControllers(metered, context.controllers.only), addonController(context)];
    return { stop: async () => void (await Promise.all(running.map((one) => one?.stop()))) };
  });
  return singleton(context, name, start);
}

async function scheduler(context: Context): Promise<Running | undefined> {
  if (!context.scheduler) return undefined;
  const { plane, informers, clock, recorder, random, registry, features } = context;
  const { configuration, liveness } = context.scheduler;
  const start = withMetrics(registry, (metrics) =>
    startScheduler({
      client: plane.client('kube-scheduler'),
      informers,
      clock,
      log: context.log.child({ component: 'scheduler' }),
      recorder,
      random,
      configuration,
      liveness,
      metrics,
      gates: features.gates,
      minor: features.minor,
    }),
  );
  if (context.shared && configuration?.leaderElection.leaderElect === false)
    warnAboutIgnoredFields(['leaderElection.leaderElect (servers that share a store need the Lease)'], context.log);
  // Report an invalid profile now, not when this server becomes the leader.
  if (context.shared && configuration) await start().stop();
  return singleton(context, 'kube-scheduler', start, configuration?.leaderElection);
}

function addonController(context: Context): Running | undefined {
  if (!context.addons) return undefined;
  const { available, disabled } = context.addons;
  const host = addonHost(context, context.addons);
  const controller = startAddonController({
    ...host,
    addons: available,
    disabledByFlag: disabled,
    minor: context.features.minor,
    onGranted: context.addonsGranted.resolve,
  });
  // A standby server must not wait for work that only the leader does.
  if (!context.shared) context.waitFor(controller.ready);
  return controller;
}

function addons(context: Context): Running | undefined {
  if (!context.addons) return undefined;
  const host = addonHost(context, context.addons);
  const allowed = context.addons.available.filter(({ name }) => !context.addons?.disabled.includes(name));
  const parts = controlPlaneParts(allowed, 'startOnServer', host.services);
  const granted = context.shared ? undefined : context.addonsGranted.promise;
  const follower = followAddons({ ...host, addons: allowed, parts, granted });
  context.waitFor(follower.ready);
  return follower;
}

function manifests({ manifests: config, plane, informers, recorder, clock, log }: Context): Running | undefined {
  if (!config) return undefined;
  const component = 'skiff-manifests';
  const client = plane.client(component);
  return startManifests({
    ...config,
    client,
    informers,
    recorder: recorder.as(component),
    clock,
    log: log.child({ component: 'manifests' }),
  });
}

function nodePortRepair({
  nodePortRepair: config,
  plane,
  recorder,
  clock,
  log,
  registry,
}: Context): Running | undefined {
  if (!config) return undefined;
  const resource = plane.core.resources.find('', 'v1', 'services');
  if (!resource) throw new Error('services are not served');
  const events = recorder.as('portallocator-repair-controller');
  const repair = new NodePortRepair({
    ...config,
    clock,
    log: log.child({ component: 'apiserver' }),
    // Objects stored under services are Services.
    services: async () => (await plane.core.objects.stored(resource)).map(({ object }) => object as Service),
    warn: (service, reason, message) => events.event(service, 'Warning', reason, message),
    metrics: registry,
  });
  repair.start();
  return repair;
}

function kubernetesService({ kubernetesService: config, plane, informers, clock, log }: Context): Running | undefined {
  if (!config) return undefined;
  const client = plane.client('kube-apiserver');
  const options = { ...config, client, informers, clock, log: log.child({ component: 'apiserver' }) };
  const controller = startKubernetesServiceController(options);
  config.onChange(controller.enqueue);
  return controller;
}

function controlPlaneRole({ nodeName, plane, informers, clock, log }: Context): Running | undefined {
  if (nodeName === undefined) return undefined;
  return keepControlPlaneRole({ nodeName, client: plane.client('kube-apiserver'), informers, clock, log });
}

function identityLease(context: Context): Running | undefined {
  const { instance, plane, clock, log } = context;
  if (instance === undefined) return undefined;
  const client = plane.client('kube-apiserver');
  return keepIdentityLease({
    client,
    hostname: context.hostname ?? hostname(),
    instance,
    shared: Boolean(context.shared),
    clock,
    log: log.child({ component: 'apiserver' }),
  });
}
