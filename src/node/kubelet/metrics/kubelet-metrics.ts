import type { ContainerStatus, Pod, PodStatus } from '../../../kube/api/core/v1.gen.ts';
import { isPodTerminal } from '../../../kube/api/helpers/pod-status.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { defaultBounds, exponential, labelText, Registry } from '../../../lib/metrics.ts';
import { podUid } from '../container/pod.ts';
import { ProbeMetrics } from './probe-metrics.ts';

const POD_START_BOUNDS = [
  0.5, 1, 2, 3, 4, 5, 6, 8, 10, 20, 30, 45, 60, 120, 180, 240, 300, 360, 480, 600, 900, 1200, 1800, 2700, 3600,
];
const RUNTIME_BOUNDS = exponential(0.005, 2.5, 14);

/** CRI methods whose `operation_type` is not their name in snake case. */
const operationTypes: ReadonlyMap<string, string> = new Map([
  ['ListPodSandbox', 'list_podsandbox'],
  ['PodSandboxStatus', 'podsandbox_status'],
  ['RunPodSandbox', 'run_podsandbox'],
  ['StopPodSandbox', 'stop_podsandbox'],
  ['RemovePodSandbox', 'remove_podsandbox'],
  ['UpdateContainerResources', 'update_container'],
]);

const containerTypes = [
  ['init_container', 'initContainerStatuses'],
  ['container', 'containerStatuses'],
  ['ephemeral_container', 'ephemeralContainerStatuses'],
] as const;

/** The kubelet's counters and histograms, under upstream's names: https://kubernetes.io/docs/reference/instrumentation/metrics/ */
export class KubeletMetrics {
  readonly kubelet = new Registry();
  readonly probes = new ProbeMetrics();
  readonly #clock: Pick<Clock, 'now'>;
  /** When each pod that has not run yet was first seen. */
  readonly #pendingSince = new Map<string, number>();
  #lastRelist: number | undefined;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  runtimeCall(method: string, ms: number, failed: boolean): void {
    const type = operationTypes.get(method) ?? method.replace(/\B[A-Z]/g, '_$&').toLowerCase();
    const labels = `operation_type="${type}"`;
    this.#count('runtime_operations_total', 'CRI calls.', labels);
    this.#count('runtime_operations_errors_total', 'Failed CRI calls.', labels, Number(failed));
    this.#time('runtime_operations_duration_seconds', 'Duration of CRI calls.', labels, ms, RUNTIME_BOUNDS);
    if (method !== 'RunPodSandbox') return;
    this.#count('started_pods_total', 'Attempts to start a pod sandbox.', '');
    this.#count('started_pods_errors_total', 'Failed attempts to start a pod sandbox.', '', Number(failed));
  }

  sandboxAttempted(pod: Pod, failed: boolean): void {
    if (pod.spec.hostUsers !== false) return;
    this.#count('started_user_namespaced_pods_total', 'Attempts to start a pod with hostUsers: false.', '');
    this.startFailed(pod, Number(failed));
  }

  /** Of a sandbox or a container. */
  startFailed({ spec }: Pod, times = 1): void {
    if (spec.hostUsers !== false) return;
    this.#count('started_user_namespaced_pods_errors_total', 'Failed starts with hostUsers: false.', '', times);
  }

  evicted(signal: string, pods = 1): void {
    this.#count('evictions', 'Evicted pods.', labelText({ eviction_signal: signal }), pods);
  }

  relisted(startedAt: number): void {
    const now = this.#clock.now();
    this.#time('pleg_relist_duration_seconds', 'Duration of listing all pods in the runtime.', '', now - startedAt);
    if (this.#lastRelist !== undefined)
      this.#time(
        'pleg_relist_interval_seconds',
        'Time between relists.',
        '',
        startedAt - this.#lastRelist,
        RUNTIME_BOUNDS,
      );
    this.#lastRelist = startedAt;
    this.kubelet.gauge('kubelet_pleg_last_seen_seconds', 'Time of the last relist.').set('', now / 1000);
  }

  podSynced(operation: 'create' | 'sync' | 'kill', startedAt: number): void {
    const labels = `operation_type="${operation}"`;
    this.#time('pod_worker_duration_seconds', 'Duration of one pod sync.', labels, this.#clock.now() - startedAt);
  }

  /** `pod` has the previous status. After a restart of the agent that is the API's, so nothing is counted twice. */
  statusChanged(pod: Pod, status: PodStatus): void {
    for (const [type, field] of containerTypes) {
      for (const now of status[field] ?? []) {
        const before = pod.status?.[field]?.find(({ name }) => name === now.name);
        this.#containerChanged(type, before, now);
      }
    }
    const uid = podUid(pod);
    const since = this.#pendingSince.get(uid);
    if (status.phase === 'Pending' && since === undefined) this.#pendingSince.set(uid, this.#clock.now());
    if (status.phase === 'Pending' || since === undefined) return;
    this.#pendingSince.delete(uid);
    const hasRun =
      !isPodTerminal({ ...pod, status }) || status.containerStatuses?.some(({ containerID }) => containerID);
    const help = 'Time from first seeing a pod until it runs.';
    if (hasRun) this.#time('pod_start_duration_seconds', help, '', this.#clock.now() - since, POD_START_BOUNDS);
  }

  forget(uid: string): void {
    this.#pendingSince.delete(uid);
    this.probes.forget(uid);
  }

  #containerChanged(type: string, before: ContainerStatus | undefined, now: ContainerStatus): void {
    if (now.containerID && now.containerID !== before?.containerID)
      this.#count('started_containers_total', 'Started containers.', labelText({ container_type: type }));
    const counted = terminations(before).map(({ containerID }) => containerID);
    for (const { containerID, exitCode, reason = '' } of terminations(now)) {
      if (!containerID || counted.includes(containerID)) continue;
      counted.push(containerID);
      const labels = labelText({ container_type: type, exit_code: exitCode, reason });
      this.#count('terminated_containers_total', 'Terminated containers.', labels);
    }
  }

  #count(name: string, help: string, labels: string, amount = 1): void {
    this.kubelet.counter(`kubelet_${name}`, help).add(labels, amount);
  }

  #time(name: string, help: string, labels: string, ms: number, bounds = defaultBounds): void {
    this.kubelet.histogram(`kubelet_${name}`, help, bounds).observe(labels, Math.max(0, ms) / 1000);
  }
}

/** A container that is restarted at once is terminated only in `lastState`. */
const terminations = (status: ContainerStatus | undefined) =>
  [status?.state.terminated, status?.lastState?.terminated].filter((state) => state !== undefined);
