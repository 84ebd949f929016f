import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { SyncLoop } from '../../../kube/client/sync-loop.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import type { CgroupFs } from '../cgroups/cgroup-fs.ts';
import { cpuShares } from '../cgroups/resources.ts';
import type { CgroupValues } from '../cgroups/values.ts';
import type { KubeletConfig } from '../config/settings.ts';
import { nodeReference } from '../util/node-reference.ts';
import { periodicLoop } from '../util/sync-loop.ts';
import { reservationOf, totalReservation } from './allocatable.ts';

export interface AllocatableEnforcerOptions {
  readonly config: KubeletConfig;
  readonly nodeName: string;
  readonly capacity: () => { readonly milliCpu: number; readonly memory: number; readonly pids: number };
  /** Sets values of the cgroup above all pods. */
  readonly limitPods: (values: CgroupValues) => Promise<void>;
  readonly fs: Pick<CgroupFs, 'exists' | 'write'>;
  readonly recorder: Pick<EventRecorder, 'event'>;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Follows a resized machine, and a systemd reload that resets the reserved cgroups. */
const RESYNC_MS = 60_000;

/** Applies enforceNodeAllocatable. A failure is retried, and does not keep pods from running. */
export class AllocatableEnforcer {
  readonly #options: AllocatableEnforcerOptions;
  readonly #reserved: readonly (readonly [path: string, values: CgroupValues])[];
  readonly #loop: SyncLoop;
  #applied = '';

  /** Throws a ConfigurationError if a reserved cgroup does not exist. */
  constructor(options: AllocatableEnforcerOptions) {
    this.#options = options;
    this.#reserved = reservedCgroups(options.config);
    const [missing] = this.#reserved.find(([path]) => !options.fs.exists(path)) ?? [];
    if (missing)
      throw new ConfigurationError(
        `enforceNodeAllocatable: the cgroup ${missing} does not exist. Create it, or correct systemReservedCgroup or kubeReservedCgroup.`,
      );
    this.#loop = periodicLoop(options, 'cannot enforce node allocatable', () => this.#sync());
  }

  /** Call whenever the cgroup above the pods has been set up. */
  apply(): void {
    this.#applied = '';
    this.#loop.trigger();
  }

  stop(): void {
    void this.#loop.stop();
  }

  /** The limits of the cgroup that contains all pods. Without a reservation there is no limit. */
  podLimits(): CgroupValues {
    const { capacity, config } = this.#options;
    const all = capacity();
    const reserved = config.enforceNodeAllocatable.includes('pods') ? totalReservation(config) : reservationOf();
    return {
      shares: cpuShares(all.milliCpu - reserved.milliCpu),
      memory: reserved.memory > 0 ? all.memory - reserved.memory : undefined,
      pids: reserved.pids > 0 ? all.pids - reserved.pids : undefined,
    };
  }

  async #sync(): Promise<number> {
    const { config, fs, limitPods, nodeName, recorder } = this.#options;
    const limits = this.podLimits();
    const isNew = this.#applied !== JSON.stringify(limits);
    try {
      if (isNew) await limitPods(limits);
      this.#applied = JSON.stringify(limits);
      for (const [path, values] of this.#reserved) await fs.write(path, values);
    } catch (error) {
      recorder.event(nodeReference(nodeName), 'Warning', 'FailedNodeAllocatableEnforcement', messageOf(error));
      throw error;
    }
    if (isNew && config.enforceNodeAllocatable.includes('pods')) {
      const message = 'Updated Node Allocatable limit across pods';
      recorder.event(nodeReference(nodeName), 'Normal', 'NodeAllocatableEnforced', message);
    }
    return RESYNC_MS;
  }
}

function reservedCgroups(config: KubeletConfig): [path: string, values: CgroupValues][] {
  return (['system', 'kube'] as const).flatMap((owner): [string, CgroupValues][] => {
    const mode = config.enforceNodeAllocatable.find((one) => one.startsWith(owner));
    if (!mode) return [];
    const { milliCpu, memory, pids } = reservationOf(config[`${owner}Reserved`]);
    const limits = mode.endsWith('compressible') ? {} : { ...(memory && { memory }), ...(pids && { pids }) };
    return [[config[`${owner}ReservedCgroup`], { ...(milliCpu && { shares: cpuShares(milliCpu) }), ...limits }]];
  });
}
