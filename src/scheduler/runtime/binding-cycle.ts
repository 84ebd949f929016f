import { messageOf } from '../../utils/message-of.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type {
  AnyPlugin,
  BindPlugin,
  PermitPlugin,
  PostBindPlugin,
  PreBindPlugin,
  ReservePlugin,
  Status,
} from '../framework/types.ts';
import type { WaitingPod, WaitingPods } from '../framework/waiting-pods.ts';
import type { CycleState } from '../model/cycle-state.ts';
import type { PodInfo } from '../model/pod-info.ts';

/** Plugins by what they do once a pod has a node. */
export interface BindingPoints {
  readonly reserve: readonly ReservePlugin[];
  readonly permit: readonly PermitPlugin[];
  readonly preBind: readonly PreBindPlugin[];
  readonly bind: readonly BindPlugin[];
  readonly postBind: readonly PostBindPlugin[];
}

/** What plugins do for a pod from the choice of its node on, in the order of the methods. */
export class BindingCycle {
  readonly pod: PodInfo;
  readonly node: NodeInfo;
  readonly #points: BindingPoints;
  readonly #state: CycleState;
  readonly #concerns: (plugin: AnyPlugin) => boolean;
  #waiting: WaitingPod | undefined;

  /** `concerns`: false for plugins that have nothing to say about the pod. */
  constructor(
    points: BindingPoints,
    state: CycleState,
    pod: PodInfo,
    node: NodeInfo,
    concerns: (plugin: AnyPlugin) => boolean,
  ) {
    this.#points = points;
    this.#state = state;
    this.pod = pod;
    this.node = node;
    this.#concerns = concerns;
  }

  /** Reserve and Permit, in one turn with the choice of the node. A status says why the pod cannot have it; `unreserve` then. */
  begin(waitingPods: WaitingPods): Status | undefined {
    for (const plugin of this.#points.reserve) {
      if (!this.#concerns(plugin)) continue;
      const refusal = this.#ask('Reserve', plugin, () => plugin.reserve(this.#state, this.pod, this.node));
      if (refusal) return refusal;
    }
    let timeouts: Map<string, number> | undefined;
    for (const plugin of this.#points.permit) {
      if (!this.#concerns(plugin)) continue;
      const answer = this.#ask('Permit', plugin, () => plugin.permit(this.#state, this.pod, this.node));
      if (answer?.code !== 'Wait') {
        if (answer) return answer;
        continue;
      }
      timeouts ??= new Map();
      timeouts.set(plugin.name, answer.timeoutMs);
    }
    if (timeouts) this.#waiting = waitingPods.add(this.pod.pod, timeouts);
    return undefined;
  }

  /** Whether the pod can be bound at once. */
  get isPrepared(): boolean {
    return !this.#waiting && !this.#points.preBind.some(this.#hasWork, this);
  }

  /** Whether `prepare` has anything to wait for; a pod of a gang was held back, but is allowed by now. */
  get takesTime(): boolean {
    return Boolean(this.#waiting?.pendingPlugins.length) || this.#points.preBind.some(this.#hasWork, this);
  }

  #hasWork(plugin: PreBindPlugin): boolean {
    return this.#concerns(plugin) && plugin.preBindPreFlight?.(this.#state) !== 'Skip';
  }

  /** Waits for permission, which a status refuses, and for PreBind. Rejects with PluginError. */
  async prepare(signal: AbortSignal): Promise<Status | undefined> {
    signal.addEventListener('abort', () => this.#waiting?.reject('', 'removed'), { once: true });
    const refusal = await this.#waiting?.decision;
    if (refusal) return refusal;
    for (const plugin of this.#points.preBind) {
      if (!this.#hasWork(plugin)) continue;
      try {
        await plugin.preBind(this.#state, this.pod, this.node, signal);
      } catch (error) {
        throw new PluginError('PreBind', plugin, error);
      }
    }
    return undefined;
  }

  /** Rejects with PluginError. */
  async bind(): Promise<void> {
    for (const plugin of this.#points.bind) {
      try {
        if ((await plugin.bind(this.#state, this.pod, this.node)) !== 'Skip') return;
      } catch (error) {
        throw new PluginError('Bind', plugin, error);
      }
    }
    throw new Error(`no bind plugin accepted pod ${this.pod.pod.metadata.name}`);
  }

  postBind(): void {
    for (const plugin of this.#points.postBind) plugin.postBind(this.#state, this.pod, this.node);
  }

  /** The pod does not come after all. */
  unreserve(): void {
    this.#waiting?.reject('', 'removed');
    for (const plugin of this.#points.reserve.toReversed())
      if (this.#concerns(plugin)) plugin.unreserve(this.#state, this.pod, this.node);
  }

  #ask<T>(point: string, plugin: AnyPlugin, question: () => T): T {
    try {
      return question();
    } catch (error) {
      throw error instanceof PluginError ? error : new PluginError(point, plugin, error);
    }
  }
}

/** Something went wrong in a plugin: the pod is tried again after a while. */
export class PluginError extends Error {
  constructor(point: string, { name }: AnyPlugin, cause: unknown) {
    super(`running ${point} plugin "${name}": ${messageOf(cause)}`, { cause });
    this.name = 'PluginError';
  }
}
