import { isDeepStrictEqual } from 'node:util';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { SyncLoop } from '../../../kube/client/sync-loop.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import type { Logger } from '../../../lib/log.ts';
import type { LinuxContainerResources } from '../../container-runtime/cri/types.ts';
import type { AdmissionFailure } from '../allocation/admission.ts';
import { formatCpuSet, parseCpuSet } from '../config/cpu-set.ts';
import { milliseconds } from '../config/setting.ts';
import type { KubeletConfig } from '../config/settings.ts';
import { podUid } from '../container/pod.ts';
import { totalReservation } from '../node/allocatable.ts';
import type { ReportCorruption } from '../util/corrupted-checkpoint.ts';
import { periodicLoop } from '../util/sync-loop.ts';
import { type Assignment, assignCpus, exclusiveCounts } from './assignment.ts';
import type { Assignments, CpuCheckpoint } from './checkpoint.ts';
import { type Cpu, takeCpus } from './topology.ts';

export interface CpuManagerOptions {
  readonly config: KubeletConfig;
  readonly topology: readonly Cpu[];
  readonly checkpoint: CpuCheckpoint;
  /** Whether a pod still holds resources. True for every UID until the node knows its pods. */
  readonly isActive: (uid: string) => boolean;
  readonly runningContainers: () => readonly { readonly podUid: string; readonly name: string; readonly id: string }[];
  /** The CPUs that the pod's running containers are confined to. */
  readonly currentCpus: (pod: Pod) => Promise<Assignment>;
  readonly setCpus: (containerId: string, cpuset: string, limitInCpus?: number) => Promise<void>;
  readonly recorder: Pick<EventRecorder, 'event'>;
  readonly reportCorruption?: ReportCorruption;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * The static CPU manager policy: containers of Guaranteed pods that request whole CPUs have them to themselves, and
 * all others share the rest. https://kubernetes.io/docs/tasks/administer-cluster/cpu-management-policies/
 */
export class CpuManager {
  readonly #options: CpuManagerOptions;
  readonly #isStatic: boolean;
  readonly #reserved: ReadonlySet<number>;
  readonly #assignments: Assignments = new Map();
  /** UIDs of admitted pods. Other pods keep their cpusets, from which a lost checkpoint may have to be rebuilt. */
  readonly #admitted = new Set<string>();
  /** Assignments that the configuration no longer allows. Their containers were started without a CFS quota. */
  readonly #revoked: Assignments = new Map();
  /** The cpuset last given to each running container, by ID. */
  #applied = new Map<string, string>();
  readonly #loop: SyncLoop;
  /** The policy was static when containers that still run were started. */
  #mustRelease = false;

  constructor(options: CpuManagerOptions) {
    this.#options = options;
    this.#isStatic = options.config.cpuManagerPolicy === 'static';
    this.#reserved = new Set(reservedCpus(options));
    this.#loop = periodicLoop(options, 'cannot update the CPUs of containers', () => this.#reconcile());
    this.#restore();
  }

  start(): void {
    if (this.#isStatic || this.#mustRelease) this.#loop.trigger();
  }

  stop(): void {
    void this.#loop.stop();
  }

  /** The CPUs that can be given to containers exclusively. */
  allocatableCpus(): number[] {
    return this.#isStatic ? this.#allCpus().filter((cpu) => !this.#reserved.has(cpu)) : [];
  }

  exclusiveCpus(uid: string, container: string): readonly number[] {
    return this.#assignments.get(uid)?.get(container) ?? [];
  }

  /** Gives the pod its exclusive CPUs. A pod that `isRunning` is never refused. */
  async admit(pod: Pod, isRunning: boolean): Promise<AdmissionFailure | undefined> {
    if (!this.#isStatic) return undefined;
    const { config, currentCpus, recorder, topology } = this.#options;
    const uid = podUid(pod);
    if (!this.#assignments.has(uid) && exclusiveCounts(pod).size > 0) {
      const current = isRunning ? await currentCpus(pod) : undefined;
      this.#prune();
      const wholeCores = config.cpuManagerPolicyOptions['full-pcpus-only'] === 'true';
      const result = assignCpus({ pod, topology, free: this.#free(), wholeCores, current });
      if (!('reason' in result)) this.#assignments.set(uid, result);
      else if (isRunning) recorder.event(pod, 'Warning', 'ExclusiveCPUsUnavailable', result.message);
      else return result;
      this.#admitted.add(uid);
      this.#loop.trigger();
    }
    this.#admitted.add(uid);
    return undefined;
  }

  /** Why a resize is infeasible, if it is. */
  resizeRefusal(pod: Pod, granted: Pod): string | undefined {
    if (!this.#isStatic || isDeepStrictEqual(exclusiveCounts(pod), exclusiveCounts(granted))) return undefined;
    return 'Resize is infeasible: under the static CPU manager policy, the number of exclusive CPUs cannot change';
  }

  /** Whether a CPU limit is enforced by throttling. Exclusive CPUs are a limit in themselves. */
  usesQuota(uid: string, container?: string): boolean {
    const assignment = this.#assignments.get(uid);
    return this.#options.config.cpuCFSQuota && !(container === undefined ? assignment : assignment?.has(container));
  }

  /** A container's cgroup settings with its cpuset. */
  confine(uid: string, container: string, resources: LinuxContainerResources): LinuxContainerResources {
    return {
      ...resources,
      ...(!this.usesQuota(uid, container) && { cpuQuota: -1 }),
      ...(this.#isStatic && { cpusetCpus: this.#cpuset(uid, container) }),
    };
  }

  #cpuset(uid: string, container: string): string {
    return formatCpuSet(this.#assignments.get(uid)?.get(container) ?? this.#sharedPool());
  }

  #allCpus(): number[] {
    return this.#options.topology.map(({ id }) => id);
  }

  #free(): Set<number> {
    const taken = new Set([...this.#assignments.values()].flatMap((assignment) => [...assignment.values()].flat()));
    return new Set(this.allocatableCpus().filter((cpu) => !taken.has(cpu)));
  }

  #sharedPool(): number[] {
    if (!this.#isStatic) return this.#allCpus();
    const free = [...this.#free()];
    const isStrict = this.#options.config.cpuManagerPolicyOptions['strict-cpu-reservation'] === 'true';
    // An empty cpuset would mean all CPUs.
    return isStrict && free.length > 0 ? free : [...free, ...this.#reserved];
  }

  /** Assignments that the configuration or the machine no longer allow are recomputed when their pod is admitted. */
  #restore(): void {
    const { checkpoint, log } = this.#options;
    const { value: restored, damage } = checkpoint.load();
    if (damage) {
      log.warn(`the CPU manager's checkpoint is damaged (${damage}); rebuilding it from running containers`);
      this.#options.reportCorruption?.('cpu_manager_state', 'it is rebuilt from running containers');
    }
    this.#mustRelease = !this.#isStatic && (restored ?? damage) !== undefined;
    for (const [uid, assignment] of restored ?? []) {
      const free = this.#free();
      if ([...assignment.values()].flat().every((cpu) => free.has(cpu))) this.#assignments.set(uid, assignment);
      else this.#revoked.set(uid, assignment);
    }
  }

  #prune(): void {
    for (const uid of [...this.#assignments.keys(), ...this.#admitted]) {
      if (this.#options.isActive(uid)) continue;
      this.#assignments.delete(uid);
      this.#admitted.delete(uid);
    }
  }

  async #reconcile(): Promise<number> {
    const { checkpoint, config, runningContainers, setCpus } = this.#options;
    this.#prune();
    const before = this.#applied;
    const failures: unknown[] = [];
    this.#applied = new Map();
    for (const { podUid: uid, name, id } of runningContainers()) {
      if (this.#isStatic && !this.#admitted.has(uid)) continue;
      const cpuset = this.#cpuset(uid, name);
      const limit = this.usesQuota(uid, name) ? this.#revoked.get(uid)?.get(name)?.length : undefined;
      try {
        // Only once, because the container may be resized later.
        if (before.get(id) !== cpuset) await setCpus(id, cpuset, before.has(id) ? undefined : limit);
        this.#applied.set(id, cpuset);
      } catch (error) {
        failures.push(error);
      }
    }
    if (this.#isStatic) checkpoint.write(this.#assignments, formatCpuSet(this.#sharedPool()));
    if (failures.length > 0) throw failures[0];
    if (this.#mustRelease) {
      checkpoint.remove();
      void this.#loop.stop();
    }
    return milliseconds(config.cpuManagerReconcilePeriod);
  }
}

/** reservedSystemCPUs, or the lowest cores that cover the reserved amount. */
function reservedCpus({ config, topology }: CpuManagerOptions): number[] {
  const all = new Set(topology.map(({ id }) => id));
  const named = parseCpuSet(config.reservedSystemCPUs);
  if (!named.every((cpu) => all.has(cpu)))
    throw new ConfigurationError(
      `reservedSystemCPUs ${config.reservedSystemCPUs} is not a subset of this node's CPUs, ${formatCpuSet(all)}.`,
    );
  return named.length > 0
    ? named
    : (takeCpus(topology, all, Math.ceil(totalReservation(config).milliCpu / 1000)) ?? []);
}
