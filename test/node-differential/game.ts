/** Plays one case on one node. */

import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  configmaps,
  type Event,
  namespaces,
  type Pod,
  pods,
  secrets,
  serviceaccounts,
  services,
} from '../../src/kube/api/core/v1.gen.ts';
import { allContainers } from '../../src/kube/api/helpers/pod-containers.ts';
import { isPodTerminal } from '../../src/kube/api/helpers/pod-status.ts';
import { ApiError, isReason } from '../../src/kube/api/machinery/errors.ts';
import type { ResourceType } from '../../src/kube/api/machinery/resource.ts';
import { messageOf } from '../../src/lib/errors/message-of.ts';
import { kinds } from '../controller-differential/kinds.ts';
import { merged } from '../controller-differential/templates.ts';
import { valueAt } from '../differential/json-paths.ts';
import { eventually } from '../support/eventually.ts';
import type { Case, ObjectKind, Observation, Snapshot, Step } from './case.ts';
import { NODE_NAME, type TestNode } from './node.ts';
import { containerStatuses, isAtRest } from './rest.ts';

export const resources: Record<ObjectKind, ResourceType> = {
  ConfigMap: configmaps,
  Secret: secrets,
  Service: services,
  ServiceAccount: serviceaccounts,
};

/** It keeps the final status of a deleted pod. */
const FINALIZER = 'example.com/observed';
const POLL_MS = 200;
/** A change to a ConfigMap or Secret shows in no status, so it gets this long to reach the kubelet. */
const CHANGE_MS = 3000;
/** A pod that shows no change for this long is at rest, whatever its status. */
const STUCK_MS = 45_000;
const MAX_STEP_MS = 150_000;

const POD_CGROUP_FILES = {
  cpu: ['cpu.shares', 'cpu.cfs_quota_us'],
  memory: ['memory.limit_in_bytes'],
  '.': ['cpu.weight', 'cpu.max', 'memory.max'],
};

/** The newest pod and the events of a namespace. */
export interface Watched {
  pod(namespace: string): Pod | undefined;
  events(namespace: string): readonly Event[];
}

export class Game {
  readonly #node: TestNode;
  readonly #watched: Watched;
  readonly #case: Case;
  readonly #quietMs: number;
  readonly #aliases: [string, string][] = [];
  #name = '';

  /** A pod counts as settled when it is at rest and nothing new has happened for `quietMs`. */
  constructor(node: TestNode, watched: Watched, played: Case, quietMs: number) {
    this.#node = node;
    this.#watched = watched;
    this.#case = played;
    this.#quietMs = quietMs;
  }

  async play(): Promise<Omit<Observation, 'events'>> {
    const { client, images, machine, record } = this.#node;
    const { namespace, steps } = this.#case;
    await this.#create();
    const snapshots = [await this.#settle()];
    for (const step of steps) {
      const refusal = await this.#take(step).catch((error: unknown) => {
        if (error instanceof ApiError) return error.message;
        throw error;
      });
      snapshots.push({ ...(await this.#settle()), ...(refusal && { refusal }) });
    }
    await client
      .resource(pods)
      .patch(namespace, this.#name, { type: 'merge', body: { metadata: { finalizers: null } } });
    record.forget(namespace);
    return { snapshots, aliases: [...this.#aliases, ...images], machine };
  }

  async #create(): Promise<void> {
    const { client } = this.#node;
    const { namespace, objects, pod } = this.#case;
    await client.resource(namespaces).create('', { metadata: { name: namespace } });
    for (const { kind, object } of objects) {
      const created = await client
        .resource(resources[kind])
        .create(namespace, object)
        .catch((error: unknown) => {
          if (!isReason(error, 'AlreadyExists')) throw error;
        });
      const address = valueAt(created, ['spec', 'clusterIP']);
      if (typeof address === 'string' && address !== 'None')
        this.#aliases.push([address, `IP(${created?.metadata.name})`]);
    }
    await eventually(() => client.resource(serviceaccounts).get(namespace, 'default'));
    await eventually(() => client.resource(configmaps).get(namespace, 'kube-root-ca.crt'));
    // The kubelet has a watch for Services and another for pods.
    if (objects.some(({ kind }) => kind === 'Service')) await sleep(this.#quietMs / 2);
    const bound = merged(pod, { metadata: { finalizers: [FINALIZER] }, spec: { nodeName: NODE_NAME } });
    const { metadata } = await client.resource(kinds.Pod).create(namespace, bound);
    this.#name = metadata.name;
    this.#aliases.push([metadata.uid ?? '', 'UID']);
    await eventually(() => this.#pod);
  }

  get #pod(): Pod {
    const pod = this.#watched.pod(this.#case.namespace);
    if (!pod) throw new Error(`the pod of case ${this.#case.id} is gone`);
    return pod;
  }

  async #take(step: Step): Promise<undefined> {
    const { client, record } = this.#node;
    const { namespace } = this.#case;
    const before = this.#pod.metadata.resourceVersion;
    const patchPod = (body: object, subresource?: string) =>
      client.resource(pods).patch(namespace, this.#name, { type: 'strategic', body }, { subresource });
    if (step.do === 'patch') await patchPod(step.patch, step.subresource);
    else if (step.do === 'delete')
      await client.resource(pods).delete(namespace, this.#name, { gracePeriodSeconds: step.gracePeriodSeconds });
    else if (step.do === 'change') {
      const objects = client.resource(resources[step.kind]);
      if (step.patch) await objects.patch(namespace, step.name, { type: 'merge', body: step.patch });
      else await objects.delete(namespace, step.name);
      await sleep(CHANGE_MS);
      // The peer looks at a pod's volumes only once a minute, or when the pod changes.
      await patchPod({ metadata: { annotations: { changed: step.name } } });
    } else {
      const sandbox = record.of(namespace).instances.findLast(({ container }) => !container);
      if (sandbox) await this.#node.signal(sandbox.id, constants.signals.SIGKILL).catch(() => {});
    }
    const isKill = step.do === 'kill the sandbox' && !isPodTerminal(this.#pod);
    const deadline = performance.now() + (isKill ? STUCK_MS : this.#quietMs * 3);
    while (this.#pod.metadata.resourceVersion === before && performance.now() < deadline) await sleep(POLL_MS);
    return undefined;
  }

  async #settle(): Promise<Snapshot> {
    const { namespace } = this.#case;
    const record = this.#node.record.of(namespace);
    const probes = allContainers(this.#pod).flatMap((c) => [c.livenessProbe, c.readinessProbe, c.startupProbe]);
    const period = Math.max(0, ...probes.map((probe) => Math.min(probe?.periodSeconds ?? 0, 5)));
    const started = performance.now();
    for (let seen = '', changedAt = started; performance.now() - started < MAX_STEP_MS; await sleep(POLL_MS)) {
      const [pod, events] = [this.#pod, this.#watched.events(namespace)];
      // Probes and retries go on for ever, so only their first occurrences count.
      const calls = new Set(record.calls.map((c) => `${c.method} ${c.container} ${c.attempt} ${c.request.cmd}`));
      const state = `${pod.metadata.resourceVersion} ${events.length} ${calls.size}`;
      if (state !== seen) [seen, changedAt] = [state, performance.now()];
      const quiet = performance.now() - changedAt;
      const needed = this.#quietMs + (pod.status?.phase === 'Running' ? period * 1000 : 0);
      if (quiet > needed && isAtRest(pod, events, record)) return this.#snapshot();
      if (quiet > STUCK_MS) break;
    }
    this.#reportStall('did not come to rest');
    return this.#snapshot();
  }

  async #snapshot(): Promise<Snapshot> {
    const { namespace } = this.#case;
    const { calls, instances } = this.#node.record.of(namespace);
    const { managedFields: _, ...metadata } = this.#pod.metadata;
    const pod = { ...this.#pod, metadata };
    const taken = { pod, calls: calls.map((call) => ({ ...call })), cgroup: this.#cgroup() };
    const containers = instances.filter(({ container }) => container);
    const logs = await this.#logs(pod);
    for (const instance of containers) {
      const isRunning = containerStatuses(pod).some((s) => s.state.running && s.containerID?.endsWith(instance.id));
      if (!isRunning || !/^staying$/m.test(instance.output)) continue;
      const reports = () => instance.output.match(/^(shown|exiting)$/gm)?.length ?? 0;
      const [before, deadline] = [reports(), performance.now() + STUCK_MS];
      await this.#node.signal(instance.id, constants.signals.SIGUSR1).catch(() => {});
      while (reports() === before && performance.now() < deadline) await sleep(POLL_MS);
      if (reports() === before) this.#reportStall(`got no report from ${instance.container}`);
    }
    const output = Object.fromEntries(containers.map((one) => [`${one.container}#${one.attempt}`, one.output]));
    return { ...taken, output, logs };
  }

  /** Equal snapshots would hide that one kubelet took much longer. */
  #reportStall(what: string): void {
    const { id, namespace } = this.#case;
    const { calls } = this.#node.record.of(namespace);
    const states = containerStatuses(this.#pod).map(({ state }) => state.waiting?.reason ?? Object.keys(state));
    const called = calls.slice(-3).map(({ method, ended }) => (ended === undefined ? `${method} (open)` : method));
    const events = this.#watched.events(namespace).map(({ reason }) => reason);
    const details = `${this.#pod.status.phase} ${states}; calls: ${called}; events: ${events}`;
    console.log(`stalled: ${id} on ${this.#node.kubelet} ${what}: ${details}`);
  }

  async #logs(pod: Pod): Promise<Record<string, string>> {
    if (pod.metadata.deletionTimestamp) return {};
    const logs: Record<string, string> = {};
    for (const { name, restartCount } of containerStatuses(pod))
      for (const query of restartCount > 0 ? [name, `${name}&previous=true`] : [name])
        logs[query] = await this.#node.client
          .raw(`/api/v1/namespaces/${this.#case.namespace}/pods/${this.#name}/log?limitBytes=6&container=${query}`)
          .then(String, messageOf);
    return logs;
  }

  #cgroup(): Record<string, string> {
    const { root, record } = this.#node;
    const sandbox = record.of(this.#case.namespace).calls.find(({ method }) => method === 'RunPodSandbox');
    const parent = valueAt(sandbox?.request, ['config', 'linux', 'cgroupParent']);
    const values: Record<string, string> = {};
    for (const [controller, files] of typeof parent === 'string' ? Object.entries(POD_CGROUP_FILES) : [])
      for (const file of files) {
        try {
          values[file] = readFileSync(join(root, 'sys/fs/cgroup', controller, String(parent), file), 'utf8').trim();
        } catch {
          // The file belongs to the other version of cgroups, or the pod has ended.
        }
      }
    return values;
  }
}
