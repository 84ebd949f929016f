/** For controller tests: an in-memory API server, a fake clock, and pods whose status the test sets. */

import { resourceQuota } from '../../src/control-plane/apiserver/admission-plugins/quota/resource-quota.ts';
import { createReaders } from '../../src/control-plane/apiserver/security/readers.ts';
import type { ControllerContext, ControllerHandle } from '../../src/control-plane/controllers/shared/context.ts';
import {
  type Event,
  events,
  nodes,
  type Pod,
  type PodStatus,
  pods,
  resourcequotas,
  type Taint,
} from '../../src/kube/api/core/v1.gen.ts';
import { errors, isNotFound } from '../../src/kube/api/machinery/errors.ts';
import type { Draft, KubeObject, ResourceType } from '../../src/kube/api/machinery/resource.ts';
import type { Client } from '../../src/kube/client/client.ts';
import { InformerFactory } from '../../src/kube/client/informer.ts';
import { createEventRecorder } from '../../src/kube/client/recorder.ts';
import { featuresOf } from '../../src/kube/component-base/features.ts';
import { formatTime } from '../../src/kube/schema/scalars/time.ts';
import { settle } from '../../src/lib/async/clock.ts';
import { baselineMinor, type Minor } from '../../src/lib/kubernetes-version.ts';
import { silent } from '../../src/lib/log.ts';
import { FaultyClient } from './faulty-client.ts';
import { memoryServer } from './memory-server.ts';
import { SuspendableClock } from './suspendable-clock.ts';

export const NAMESPACE = 'test';

export interface TestCluster {
  readonly client: Client;
  readonly clock: SuspendableClock;
  /** The fraction (0 to 1) of the controllers' requests that fail, half of them after taking effect. */
  failures: number;
  /** Informer lag in milliseconds, by resource. */
  lag: Readonly<Record<string, number>>;
  /** Stops the controllers abruptly and starts new ones without their state. */
  restart(): Promise<void>;
  /** While set, pod creation fails with this message. */
  refusePods: string;
  /** Runs until nothing changes, without advancing the clock. */
  quiet(): Promise<void>;
  /** Advances the clock, then calls `quiet`. */
  advance(ms: number): Promise<void>;
  create<T extends KubeObject>(type: ResourceType<T>, object: Draft<T>): Promise<T>;
  get<T extends KubeObject>(type: ResourceType<T>, name: string): Promise<T>;
  list<T extends KubeObject>(type: ResourceType<T>): Promise<readonly T[]>;
  update<T extends KubeObject>(type: ResourceType<T>, name: string, change: (object: T) => T): Promise<T>;
  /** "reason: message" of all Events, ordered by the timestamps in their names. */
  events(): Promise<string[]>;
  node(name: string, labels?: Record<string, string>, taints?: readonly Taint[]): Promise<void>;
  /** Sets a pod's status as a kubelet would. Does nothing if the pod is gone. */
  report(name: string, status: Draft<PodStatus>): Promise<void>;
  /** Marks the named pods ready, by default all unready ones. */
  ready(...names: string[]): Promise<void>;
  /** Terminates the named pods, by default all running ones. */
  finish(phase: 'Succeeded' | 'Failed', ...names: string[]): Promise<void>;
  /** Completes the deletion of pods that are being deleted, as kubelets do. */
  reap(): Promise<void>;
  stop(): Promise<void>;
}

type Start = (context: ControllerContext) => ControllerHandle;

export const testCluster = (...start: readonly Start[]): Promise<TestCluster> => testClusterAt(baselineMinor, ...start);

export async function testClusterAt(minor: Minor, ...start: readonly Start[]): Promise<TestCluster> {
  const features = featuresOf(new Set(), minor);
  const clock = new SuspendableClock();
  const log = silent;
  const server = await memoryServer({
    clock,
    minor,
    namespaces: [NAMESPACE],
    admission: (objects) => [
      {
        name: 'Refuse',
        handles: (operation, group, resource) => operation === 'CREATE' && group === '' && resource === 'pods',
        validate() {
          if (cluster.refusePods) throw errors.forbidden(pods, '', cluster.refusePods);
        },
      },
      resourceQuota(
        createReaders(() => objects, clock),
        {
          get: (namespace, name) => client.resource(resourcequotas).get(namespace, name),
          updateStatus: (quota) => client.resource(resourcequotas).updateStatus(quota),
        },
      ),
    ],
  });
  const { client } = server;
  const quotas = server.core.resources.find('', 'v1', 'resourcequotas');
  if (quotas) await server.core.preload([quotas]);
  const recorder = createEventRecorder({ client, component: 'test', clock, log, random: () => 0 });
  const flaky = new FaultyClient({
    server: () => client,
    clock,
    failures: () => cluster.failures,
    lagMs: (resource) => cluster.lag[resource] ?? 0,
  });
  const startAll = async () => {
    const informers = new InformerFactory(flaky, { clock, log, random: () => 0 });
    const handles = start.map((run) => run({ client: flaky, informers, clock, log, recorder, features }));
    informers.start();
    await informers.waitForSync();
    return async () => {
      await Promise.all(handles.map((handle) => handle.stop()));
      informers.stop();
    };
  };

  const cluster: TestCluster = {
    client,
    clock,
    failures: 0,
    lag: {},
    refusePods: '',
    async restart() {
      await stopAll();
      stopAll = await startAll();
      await cluster.quiet();
    },
    async quiet() {
      for (let calm = 0, last = -1, round = 0; calm < 3; round++) {
        if (round > 5000) throw new Error('the cluster does not come to rest');
        await settle();
        const now = await server.revision();
        calm = now === last ? calm + 1 : 0;
        last = now;
      }
    },
    async advance(ms) {
      await clock.advance(ms);
      await cluster.quiet();
    },
    async create(type, object) {
      const created = await client.resource(type).create(type.namespaced ? NAMESPACE : '', object);
      await cluster.quiet();
      return created;
    },
    get: (type, name) => client.resource(type).get(type.namespaced ? NAMESPACE : '', name),
    async list(type) {
      return (await client.resource(type).list('')).items;
    },
    async update(type, name, change) {
      const updated = await client.resource(type).update(change(await cluster.get(type, name)));
      await cluster.quiet();
      return updated;
    },
    async events() {
      const byTime = (a: Event, b: Event) => (stamp(a) < stamp(b) ? -1 : 1);
      return [...(await cluster.list(events))].sort(byTime).map(({ reason, message }) => `${reason}: ${message}`);
    },
    async node(name, labels = {}, taints = []) {
      await cluster.create(nodes, {
        metadata: { name, labels: { 'kubernetes.io/hostname': name, ...labels } },
        ...(taints.length > 0 && { spec: { taints } }),
      });
    },
    async report(name, status) {
      try {
        await client
          .resource(pods)
          .patch(NAMESPACE, name, { type: 'strategic', body: { status } }, { subresource: 'status' });
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
      await cluster.quiet();
    },
    async ready(...names) {
      for (const pod of await chosen(names, (p) => p.status.phase !== 'Running' && !ended(p))) {
        const lastTransitionTime = formatTime(clock.now());
        const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime }];
        await cluster.report(pod.metadata.name, { phase: 'Running', conditions });
      }
    },
    async finish(phase, ...names) {
      for (const pod of await chosen(names, (p) => !ended(p))) {
        const lastTransitionTime = formatTime(clock.now());
        const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime }];
        await cluster.report(pod.metadata.name, { phase, conditions });
      }
    },
    async reap() {
      for (const pod of await cluster.list(pods)) {
        if (!pod.metadata.deletionTimestamp) continue;
        await client.resource(pods).delete(NAMESPACE, pod.metadata.name, { gracePeriodSeconds: 0 });
      }
      await cluster.quiet();
    },
    async stop() {
      await stopAll();
      await recorder.stop();
      await server.close();
    },
  };

  async function chosen(names: readonly string[], otherwise: (pod: Pod) => boolean): Promise<Pod[]> {
    const all = await cluster.list(pods);
    return all.filter((pod) => (names.length > 0 ? names.includes(pod.metadata.name) : otherwise(pod)));
  }

  let stopAll = await startAll();
  await cluster.quiet();
  return cluster;
}

const ended = (pod: Pod): boolean => pod.status.phase === 'Succeeded' || pod.status.phase === 'Failed';
const stamp = (event: Event): string => event.metadata.name.slice(event.metadata.name.lastIndexOf('.') + 1);
