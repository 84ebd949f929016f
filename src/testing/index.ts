import { generateKeyPairSync } from 'node:crypto';
import { setAddon } from '../addon-manager/commands.ts';
import { addons as catalog } from '../addons/catalog.ts';
import { type Node, namespaces, nodes as nodeType, serviceaccounts } from '../api/core/v1.gen.ts';
import type { FeatureGate } from '../api/feature-gates.ts';
import { isNotFound } from '../api/machinery/errors.ts';
import type { Client } from '../client/client.ts';
import { startComponents } from '../cluster/server/components.ts';
import { createControlPlane } from '../cluster/server/control-plane.ts';
import type { Addon } from '../component-base/addon.ts';
import { loopbackUser } from '../component-base/authentication/user.ts';
import { ComponentManager } from '../component-base/component.ts';
import { featuresOf } from '../component-base/features.ts';
import { createPodSets } from '../kubelet/simulated/pod-sets.ts';
import { readSimulation } from '../kubelet/simulated/read-simulation.ts';
import { type SimulatedNodes, startSimulatedNodes } from '../kubelet/simulated/simulated-nodes.ts';
import type { NodeGroup, Simulation } from '../kubelet/simulated/simulation.ts';
import { readSchedulerConfiguration } from '../scheduler/config/read.ts';
import { MemoryStore } from '../store/memory.ts';
import { type Clock, FakeClock, realClock, settle } from '../utils/async/clock.ts';
import { turns } from '../utils/async/turns.ts';
import { type Logger, silent } from '../utils/log.ts';
import { startLargeGarbagePacer } from '../utils/memory/memory-reclaimer.ts';
import { processMemory } from '../utils/memory/process-memory.ts';
import { serviceAccountClient, testClient } from './clients.ts';
import { serveHttps } from './https.ts';
import { waitFor } from './wait-for.ts';

export { clusterprofiles } from '../api/contracts/federation/cluster-profile.ts';
export { placements } from '../api/contracts/federation/placement.ts';
export {
  clusteroverridepolicies,
  clusterpropagationpolicies,
  overridepolicies,
  propagationpolicies,
} from '../api/contracts/federation/policies.ts';
export { ApiError, isAlreadyExists, isConflict, isNotFound } from '../api/machinery/errors.ts';
export type { Draft, KubeList, KubeObject, ResourceType } from '../api/machinery/resource.ts';
export type { Client } from '../client/client.ts';
export { InformerFactory } from '../client/informer.ts';
export * from '../client/public/api.ts';
export type { Simulation } from '../kubelet/simulated/simulation.ts';
export { int64, toBigInt } from '../schema/json/int64.ts';
export { type Clock, FakeClock, realClock } from '../utils/async/clock.ts';
export { federate } from './federate.ts';
export * from './simulate-faults.ts';

export interface TestClusterOptions extends Pick<NodeGroup, 'capacity' | 'labels'> {
  /** How many simulated nodes; default 1. */
  readonly nodes?: number;
  /**
   * Stages of pods and nodes, or the path of a file with them (docs/guides/simulate.md). Its `nodeGroups`, if it has any, take the
   * place of `nodes`, `capacity` and `labels`.
   */
  readonly simulation?: Simulation | string;
  /** File with a KubeSchedulerConfiguration: profiles, plugins, plugins of your own. */
  readonly schedulerConfig?: string;
  /** Serve HTTPS on a free port of 127.0.0.1 too, for clients in other processes and other languages. */
  readonly https?: boolean;
  /** With a `FakeClock`, time passes only when the test advances it. Default: real time. */
  readonly clock?: Clock;
  /** Feature gates to enable. Their API versions are served too. */
  readonly featureGates?: readonly FeatureGate[];
  /** Add-ons to enable, such as "federation". Only their control plane parts run. */
  readonly addons?: readonly string[];
  /** Default: nothing is logged. */
  readonly log?: Logger;
  /** In [0, 1). Pass a seeded generator for a reproducible run. */
  readonly random?: () => number;
}

export interface ApplyOptions {
  /** For namespaced objects that name none; default "default". */
  readonly namespace?: string;
}

export interface TestCluster {
  /** As a member of system:masters. */
  readonly client: Client;
  readonly clock: Clock;
  readonly nodes: SimulatedNodes;
  /** Set with `https`. */
  readonly https: { readonly url: string; readonly kubeconfig: string } | undefined;
  /** Creates a namespace for a test, waits until pods can be created in it, and returns its name. */
  createNamespace(prefix?: string): Promise<string>;
  /** Deletes a namespace and everything in it, and waits until it is gone. */
  deleteNamespace(name: string): Promise<void>;
  /**
   * Applies YAML or JSON files, and those below directories, with server-side apply. CRDs and namespaces go first, and
   * CRDs are served when this resolves. Rejects with the file and line of an object that is refused.
   *
   * @example
   * await cluster.applyFiles(['config/crd/bases', new URL('rbac.yaml', import.meta.url)]);
   */
  applyFiles(paths: string | URL | readonly (string | URL)[], options?: ApplyOptions): Promise<void>;
  /**
   * Like `applyFiles`, for the text of one or more YAML documents.
   *
   * @example
   * await cluster.applyYaml('{ apiVersion: v1, kind: ServiceAccount, metadata: { name: operator } }', { namespace });
   */
  applyYaml(text: string, options?: ApplyOptions): Promise<void>;
  /**
   * An in-process client with the RBAC permissions of a ServiceAccount. Rejects if there is no such ServiceAccount.
   *
   * @example
   * const operator = await cluster.serviceAccountClient('default', 'operator');
   * await expect(operator.resource(secrets).list('')).rejects.toMatchObject({ reason: 'Forbidden' });
   */
  serviceAccountClient(namespace: string, name: string): Promise<Client>;
  /** Polls until the result is not `false`, `null` or `undefined`; rejects after `withinMs` (default 10 s, real time). */
  waitFor: typeof waitFor;
  stop(): Promise<void>;
}

/**
 * A whole cluster in this process: API server over a store in memory, all controllers, the scheduler, and simulated
 * nodes on which pods run. Namespaces empty themselves and owned objects go with their owners, as in a real cluster.
 *
 * @example
 * const cluster = await startCluster();
 * const namespace = await cluster.createNamespace();
 * const api = cluster.client.resource(pods);
 * await api.create(namespace, { metadata: { name: 'web' }, spec: { containers: [{ name: 'web', image: 'web:1' }] } });
 * await cluster.waitFor(async () => (await api.get(namespace, 'web')).status?.phase === 'Running');
 * await cluster.stop();
 */
export function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  return ComponentManager.run((manager) => start(options, manager));
}

const SERVICE_RANGE = '10.96.0.0/16';

async function start(options: TestClusterOptions, manager: ComponentManager): Promise<TestCluster> {
  const { clock = realClock, log = silent, random } = options;
  if (random && clock instanceof FakeClock) manager.defer('untimed-turns', turns.stopTiming());
  const simulation = options.simulation ? readSimulation(options.simulation, 'simulation') : {};
  const metricsServer = addonNamed('metrics-server');
  const addons = (options.addons ?? []).filter((name) => name !== metricsServer.name).map(addonNamed);
  const features = featuresOf(new Set(options.featureGates));
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const store = new MemoryStore({ clock, log });
  manager.defer('store', () => store.close());
  const plane = await createControlPlane({
    store,
    clock,
    // A request must not wait for a clock that its caller advances.
    cacheLag: clock instanceof FakeClock ? { sleep: () => settle() } : clock,
    log,
    random,
    features,
    serviceAccountKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    authorizationMode: 'Node,RBAC',
    serviceClusterIpRange: SERVICE_RANGE,
    serviceNodePorts: [30000, 32767],
  });
  manager.defer('apiserver', () => plane.close());
  const client = testClient(plane, loopbackUser, 'test');
  const https = options.https ? await serveHttps(plane, log) : undefined;
  manager.defer('listener', () => https?.close());
  const { schedulerConfig } = options;
  const { informers, synced } = await startComponents(manager, {
    plane,
    features,
    clock,
    log,
    random,
    controllers: { rootCA: { current: () => https?.certificateAuthority ?? '' } },
    scheduler: {
      configuration: schedulerConfig ? readSchedulerConfiguration(schedulerConfig, 'schedulerConfig') : undefined,
    },
    addons: {
      available: [metricsServer, ...addons],
      disabled: [],
      serviceClusterIpRange: SERVICE_RANGE,
      issueClientConfig: https?.issueClientConfig,
    },
  });
  const nodes = await startSimulatedNodes({
    client: plane.client('kubelet'),
    informers,
    clock,
    log,
    nodeGroups: [{ name: 'node', count: options.nodes ?? 1, capacity: options.capacity, labels: options.labels }],
    ...simulation,
  });
  manager.add('simulated-nodes', nodes);
  await Promise.all([synced, informers.waitForSync()]);
  await until((ready) => {
    const waiting = new Set(nodes.names);
    // New nodes are tainted until the node lifecycle controller has seen them Ready.
    const onNode = (node: Node) => {
      if (!node.spec.taints?.some(({ key }) => key === 'node.kubernetes.io/not-ready'))
        waiting.delete(node.metadata.name);
      if (waiting.size === 0) ready();
    };
    if (waiting.size === 0) ready();
    return informers.informer(nodeType).addHandler({ onAdd: onNode, onUpdate: (_, node) => onNode(node) });
  });

  // Controllers are time-sliced, and with a FakeClock a pod would wait for its service account forever.
  await untilServiceAccount(client, 'default');
  await settle(1);

  // The clock's timers do not keep a script alive while an add-on starts; that of waitFor does.
  for (const { name } of addons)
    await waitFor(() => setAddon(client, name, 'enabled', realClock).then(() => true), 60_000);

  manager.add('garbage-pacer', startLargeGarbagePacer(processMemory(log), realClock));
  await createPodSets(client, simulation.pods);
  let serial = 0;
  return {
    client,
    clock,
    nodes,
    https: https && { url: https.url, kubeconfig: https.kubeconfig },
    async createNamespace(prefix = 'test') {
      const name = `${prefix}-${++serial}`;
      await client.resource(namespaces).create('', { metadata: { name } });
      await untilServiceAccount(client, name);
      return name;
    },
    async deleteNamespace(name) {
      const api = client.resource(namespaces);
      await until((gone) => {
        const watch = api.watch(
          '',
          { fieldSelector: `metadata.name=${name}` },
          {
            event: (type) => type === 'DELETED' && gone(),
            end: () => {},
          },
        );
        api.delete('', name).catch((error: unknown) => {
          if (isNotFound(error)) gone();
        });
        return () => watch.stop();
      });
    },
    applyFiles: async (paths, options) => (await import('./apply.ts')).applyFiles(plane, paths, options),
    applyYaml: async (text, options) => (await import('./apply.ts')).applyYaml(plane, text, options),
    serviceAccountClient: (namespace, name) => serviceAccountClient(plane, namespace, name),
    waitFor,
    stop: () => manager.stop(),
  };
}

const untilServiceAccount = (client: Client, namespace: string): Promise<void> =>
  until((found) => {
    const handler = { event: (type: string) => type === 'ADDED' && found(), end: () => {} };
    const watch = client
      .resource(serviceaccounts)
      .watch(namespace, { fieldSelector: 'metadata.name=default' }, handler);
    return () => watch.stop();
  });

function addonNamed(name: string): Addon {
  const usable = catalog.filter(({ controlPlane }) => controlPlane);
  const addon = usable.find((one) => one.name === name);
  if (addon) return addon;
  throw new Error(`addons: there is no add-on "${name}"; choose from ${usable.map((one) => one.name).join(', ')}`);
}

/** Waits for a watch to observe something. `start` receives the completion callback and returns a stop function. */
async function until(start: (done: () => void) => () => void): Promise<void> {
  let stop: (() => void) | undefined;
  await new Promise<void>((resolve) => {
    stop = start(resolve);
  });
  stop?.();
}
