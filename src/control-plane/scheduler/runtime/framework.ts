import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { EventRecorder } from '../../../kube/client/recorder.ts';
import type { NodeLiveness } from '../../../kube/component-base/node-tunnel.ts';
import type { Steps } from '../../../lib/async/steps.ts';
import type { Cache } from '../cache/cache.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { ProfileMetrics } from '../framework/metrics.ts';
import { isTransient, type Status } from '../framework/status.ts';
import type { AnyPlugin, Nomination, NoNomination, Profile, QueuedPodInfo, Review } from '../framework/types.ts';
import { CycleState } from '../model/cycle-state.ts';
import type { ClusterEvent } from '../model/events.ts';
import type { PodInfo } from '../model/pod-info.ts';
import { BindingCycle } from './binding-cycle.ts';
import { type ExtenderResults, withExtenderResults } from './extender-results.ts';
import { Rankings } from './rankings.ts';
import {
  type CompiledProfile,
  compileProfile,
  type Decision,
  failureMessage,
  feasibleNodes,
  nodeFilterFor,
  prepare,
  type Rotation,
  schedulePod,
} from './schedule-pod.ts';

export interface FrameworkOptions {
  readonly profile: Profile;
  readonly cache: Cache;
  readonly random: () => number;
  /** Shared by all profiles. */
  readonly rotation: Rotation;
  readonly liveness?: Pick<NodeLiveness, 'isUnresponsive'>;
  /** Records events under the profile's scheduler name. */
  readonly recorder: EventRecorder;
  readonly metrics: ProfileMetrics | undefined;
}

/** One scheduling attempt. `began` is the `performance.now()` at which the pod was popped from the queue. */
export interface Attempt {
  readonly item: QueuedPodInfo;
  readonly profile: Framework;
  readonly began: number;
}

/** Maximum restarts of a cycle whose chosen node became infeasible during a pause. */
const MAX_RESTARTS = 3;

export type UnschedulableDecision = Extract<Decision, { readonly node: undefined }>;

/** The combined result of all PostFilter plugins. The message says why the pod is pending. */
export interface PostFilterResult extends Pick<NoNomination, 'message' | 'coming' | 'clearsNomination'> {
  readonly room?: Nomination;
  /** Whether a filter ran out of time on some node. */
  readonly isTransient?: boolean;
  readonly review?: Review<PostFilterResult>;
}

/** Runs one profile's plugins to make scheduling decisions, without I/O. */
export class Framework {
  readonly schedulerName: string;
  readonly recorder: EventRecorder;
  readonly metrics: ProfileMetrics | undefined;
  readonly preemptsForResizes: boolean;
  readonly #options: FrameworkOptions;
  readonly #compiled: CompiledProfile;
  readonly #rankings: Rankings;
  readonly #plugins: ReadonlyMap<string, AnyPlugin>;

  constructor(options: FrameworkOptions) {
    this.#options = options;
    this.schedulerName = options.profile.schedulerName;
    this.recorder = options.recorder;
    this.metrics = options.metrics;
    this.preemptsForResizes = options.profile.preemptsForResizes ?? false;
    this.#compiled = compileProfile(options.profile);
    this.#rankings = new Rankings(this.#compiled, options.cache);
    const all = Object.values(options.profile.plugins).flat();
    this.#plugins = new Map(all.map((plugin) => [plugin.name, plugin]));
  }

  /** Whether `a` is scheduled before `b`. */
  less(a: QueuedPodInfo, b: QueuedPodInfo): boolean {
    return this.#options.profile.plugins.queueSort[0]?.less?.(a, b) ?? a.timestamp < b.timestamp;
  }

  /** The name of the PreEnqueue plugin that gates the pod. */
  gateOf(pod: Pod): string | undefined {
    return this.#options.profile.plugins.preEnqueue.find((plugin) => plugin.preEnqueue?.(pod))?.name;
  }

  /** The events that requeue a rejected pod, by plugin. Any event does for plugins not listed. */
  get events(): ReadonlyMap<string, ReadonlySet<ClusterEvent>> {
    return new Map([...this.#plugins].flatMap(([name, { events }]) => (events ? [[name, new Set(events)]] : [])));
  }

  /** The plugin's queueing hint for an assigned pod event. */
  isHelpedBy(plugin: string, pod: Pod, before: Pod | undefined, after: Pod | undefined): boolean {
    return this.#plugins.get(plugin)?.isHelpedBy?.(pod, before, after) ?? true;
  }

  /** Chooses a node for the pod, or says why none fits. `only` restricts the choice to one node. */
  decide(info: PodInfo, only?: NodeInfo): Steps<Decision> {
    const choose = () => this.#decide(info, only);
    return only || !this.#options.liveness ? choose() : this.#preferResponsive(this.#compiled, info, choose);
  }

  /** As `choose`, but an unresponsive node gets the pod only if no other fits. Nothing is preempted to avoid one. */
  *#preferResponsive(profile: CompiledProfile, info: PodInfo, choose: () => Steps<Decision>): Steps<Decision> {
    const { cache, liveness, rotation } = this.#options;
    const decision = yield* choose();
    if (!decision.node || !liveness?.isUnresponsive(decision.node.name)) return decision;
    const responsive = cache.nodes.filter(({ name }) => !liveness.isUnresponsive(name));
    const other = yield* this.#schedule(onlyOn(responsive, profile), info, rotation, yield* this.#prepare(info));
    // The first decision may be stale after a pause.
    return other.node ? other : yield* choose();
  }

  *#decide(info: PodInfo, only?: NodeInfo): Steps<Decision> {
    const { cache, random, rotation } = this.#options;
    const preparation = prepare(this.#compiled, info, cache.nodes);
    const prepared = preparation && (yield* preparation);
    if (only) return yield* this.#schedule(onlyOn([only], this.#compiled), info, { next: 0 }, prepared);
    // Try the nominated node first.
    const nominated = cache.nominatedNode(info.pod.metadata.uid);
    if (nominated?.node) {
      const decision = yield* this.#schedule(onlyOn([nominated], this.#compiled), info, { next: 0 }, prepared);
      if (decision.node) return decision;
    }
    const best = this.#rankings.best(info, random, prepared);
    if (best) {
      // A ranking is used only if every PreFilter plugin that reads more than one node returned Skip.
      const cycle = new BindingCycle(this.#compiled, new CycleState(), info, best, ({ preFilter }) => !preFilter);
      return { node: best, cycle };
    }
    return yield* this.#schedule(this.#compiled, info, rotation, prepared);
  }

  /** The feasible nodes to send to extenders: as many as would be scored. */
  *feasibleNodes(info: PodInfo, only?: NodeInfo): Steps<readonly NodeInfo[]> {
    const { cache, rotation } = this.#options;
    const prepared = yield* this.#prepare(info);
    if (!only) return yield* feasibleNodes(this.#compiled, info, cache.nodes, rotation, prepared);
    return only.node && !nodeFilterFor(this.#compiled, info, cache.nodes, prepared)(only) ? [only] : [];
  }

  *allFeasibleNodes(info: PodInfo): Steps<readonly NodeInfo[]> {
    const profile = { ...this.#compiled, percentageOfNodesToScore: 100 };
    return yield* feasibleNodes(profile, info, this.#options.cache.nodes, { next: 0 }, yield* this.#prepare(info));
  }

  /**
   * `feasibleNodes` for a group member: all nodes that may become feasible after other members are placed or pods are
   * preempted.
   */
  *possibleNodes(info: PodInfo): Steps<readonly NodeInfo[]> {
    const { nodes } = this.#options.cache;
    const refusal = nodeFilterFor(this.#compiled.perNode, info, nodes);
    const possible: NodeInfo[] = [];
    for (const node of nodes) {
      if (node.node && refusal(node)?.code !== 'UnschedulableAndUnresolvable') possible.push(node);
      yield;
    }
    return possible;
  }

  /** As `decide`, among the nodes that extenders have accepted. */
  *decideWith(answers: ExtenderResults, info: PodInfo, only?: NodeInfo): Steps<Decision> {
    const profile = withExtenderResults(this.#compiled, answers);
    const prepared = yield* this.#prepare(info);
    const choose = () => this.#schedule(only ? onlyOn([only], profile) : profile, info, { next: 0 }, prepared);
    return yield* only ? choose() : this.#preferResponsive(profile, info, choose);
  }

  *#prepare(info: PodInfo): Steps<CycleState | undefined> {
    const preparation = prepare(this.#compiled, info, this.#options.cache.nodes);
    return preparation && (yield* preparation);
  }

  /** `schedulePod`, with the chosen node checked again if it changed during a pause. */
  *#schedule(profile: CompiledProfile, info: PodInfo, rotation: Rotation, prepared?: CycleState): Steps<Decision> {
    const { cache, random } = this.#options;
    const point = this.metrics?.point;
    for (let restarts = 0; restarts <= MAX_RESTARTS; restarts++) {
      const began = cache.changes.end;
      const decision = yield* schedulePod(profile, info, cache.nodes, rotation, random, point, cache, prepared);
      const { node } = decision;
      if (!node) return decision;
      if (node.node && (node.changed < began || !nodeFilterFor(profile, info, cache.nodes, prepared)(node)))
        return decision;
    }
    throw new Error('the chosen nodes became infeasible during the scheduling cycle');
  }

  /** Runs the PostFilter plugins and builds the pod's unschedulable message. */
  *runPostFilter(info: PodInfo, { failure, state }: UnschedulableDecision): Steps<PostFilterResult> {
    const { nodes } = this.#options.cache;
    const message = failureMessage(failure);
    if (nodes.length === 0 || info.exceededLimit || failure.isTransient) return { message };
    const { resolvable, preFilter, plugins } = failure;
    const filter = nodeFilterFor(this.#compiled, info, nodes, state.prepared);
    let hasTimedOut = false;
    const unplaced = {
      nodes,
      resolvable,
      refusal(node: NodeInfo) {
        const status = filter(node);
        if (status && isTransient(status)) hasTimedOut = true;
        return status;
      },
      state,
      refusedBy: preFilter === undefined ? undefined : [...plugins][0],
      ...(this.#rankings.isNodeLocal(info, state.prepared) && { sort: info.sort }),
    };
    const results: (Nomination | NoNomination)[] = [];
    for (const plugin of this.#compiled.postFilter) {
      const answer = plugin.postFilter(info, unplaced);
      const result = Symbol.iterator in answer ? yield* answer : answer;
      if ('message' in result && result.isFinal) return combine(message, [result]);
      results.push(result);
      if ('nominated' in result) break;
    }
    return { ...combine(message, results), isTransient: hasTimedOut };
  }

  /** Runs DefaultPreemption alone, on the node of a pod whose resize `refusal` rejects with `failure`. */
  *preemptForResize(
    info: PodInfo,
    node: NodeInfo,
    failure: Status,
    refusal: (node: NodeInfo) => Status | undefined,
  ): Steps<PostFilterResult> {
    const message = `0/1 nodes are available: ${failure.reasons.map((reason) => `1 ${reason}`).join(', ')}.`;
    const resolvable = failure.code === 'Unschedulable' ? [node] : [];
    const unplaced = { nodes: [node], resolvable, refusal, state: new CycleState(), refusedBy: undefined };
    const answer = this.#compiled.postFilter
      .find(({ name }) => name === 'DefaultPreemption')
      ?.postFilter(info, unplaced);
    return combine(message, answer ? [Symbol.iterator in answer ? yield* answer : answer] : []);
  }
}

/** Filters only these nodes. PreFilter still sees all nodes, since it may count pods on the others. */
const onlyOn = (nodes: readonly NodeInfo[], profile: CompiledProfile): CompiledProfile => ({
  ...profile,
  preFilter: [
    ...profile.preFilter,
    { name: 'NominatedNode', preFilter: () => ({ nodeNames: new Set(nodes.map(({ name }) => name)) }) },
  ],
});

function combine(why: string, results: readonly (Nomination | NoNomination)[]): PostFilterResult {
  const at = results.findIndex(({ review }) => review);
  const open = results[at]?.review;
  const review: PostFilterResult['review'] = open && {
    candidates: open.candidates,
    choose: (agreed) => combine(why, results.with(at, open.choose(agreed))),
  };
  const room = results.find((result) => 'nominated' in result);
  if (room) return { message: room.note ? `${why} ${room.note}` : why, room, review };
  const refusals = results.filter((result) => 'message' in result);
  return {
    message: `${why} ${refusals.flatMap(({ message }) => message || []).join(', ')}`.trimEnd(),
    coming: refusals.find(({ coming }) => coming)?.coming,
    clearsNomination: refusals.some(({ clearsNomination }) => clearsNomination),
    review,
  };
}
