import type { Pod } from '../../api/core/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import type { InformerFactory } from '../../client/informer.ts';
import type { EventRecorder } from '../../client/recorder.ts';
import type { Clock } from '../../utils/clock.ts';
import type { Logger } from '../../utils/log.ts';
import type { Steps } from '../../utils/turns.ts';
import type { Cache } from '../cache/cache.ts';
import type { DefaultSelectors } from '../cache/default-selectors.ts';
import type { NodeClasses, NodeIndex } from '../cache/node-index.ts';
import type { NodeInfo } from '../cache/node-info.ts';
import type { PodCounts } from '../cache/pod-counts.ts';
import type { PodGroups } from '../cache/pod-groups.ts';
import type { VolumeCache } from '../cache/volume-cache.ts';
import type { DeviceCache } from '../dynamic-resources/device-cache.ts';
import type { CycleState } from '../model/cycle-state.ts';
import type { ClusterEvent } from '../model/events.ts';
import type { PodInfo } from '../model/pod-info.ts';
import type { SchedulerMetrics } from './metrics.ts';
import type { Candidate } from './preemption.ts';
import type { WaitingPods } from './waiting-pods.ts';

/** https://kubernetes.io/docs/concepts/scheduling-eviction/scheduling-framework/ */
export const extensionPoints = [
  'preEnqueue',
  'queueSort',
  'preFilter',
  'filter',
  'postFilter',
  'preScore',
  'score',
  'reserve',
  'permit',
  'preBind',
  'bind',
  'postBind',
] as const;
export type ExtensionPoint = (typeof extensionPoints)[number];

export const byExtensionPoint = <T>(at: (point: ExtensionPoint) => T): Readonly<Record<ExtensionPoint, T>> => ({
  preEnqueue: at('preEnqueue'),
  queueSort: at('queueSort'),
  preFilter: at('preFilter'),
  filter: at('filter'),
  postFilter: at('postFilter'),
  preScore: at('preScore'),
  score: at('score'),
  reserve: at('reserve'),
  permit: at('permit'),
  preBind: at('preBind'),
  bind: at('bind'),
  postBind: at('postBind'),
});

export type Code =
  | 'Unschedulable'
  /** Unschedulable, and evicting other pods would not help. */
  | 'UnschedulableAndUnresolvable';

/** Why not. Success is the absence of a status, so that the many successes cost nothing. */
export interface Status {
  readonly code: Code;
  readonly plugin: string;
  readonly reasons: readonly string[];
}

/** What plugins are given that have to know more than pods and nodes, or to write. */
export interface Handle {
  /** The profile's, for which the plugin was made. */
  readonly schedulerName: string;
  readonly client: Client;
  /** No pod is scheduled before those have synced that are asked for when the plugin is made. */
  readonly informers: Pick<InformerFactory, 'informer'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Speaks as the scheduler of that name. */
  readonly recorder: EventRecorder;
  readonly metrics: Pick<SchedulerMetrics, 'preemption' | 'preempted'> | undefined;
  /** In [0, 1). */
  readonly random: () => number;
  /** All nodes with their pods, those that are being bound too. */
  readonly cache: Cache;
  readonly volumes: VolumeCache;
  readonly devices: DeviceCache;
  readonly counts: PodCounts;
  readonly selectors: Pick<DefaultSelectors, 'of'>;
  readonly waitingPods: Pick<WaitingPods, 'get' | 'values'>;
  /** Has a waiting pod tried again without an event. `afterError`: not before the end of a backoff, however idle the scheduler. */
  activate(pod: Pod, options?: { readonly afterError?: boolean }): void;
  /** Absent where pods are placed each for itself (feature gate GangScheduling). */
  readonly podGroups?: Pick<PodGroups, 'of'>;
}

interface Plugin {
  readonly name: string;
  /** Events after which a pod that this plugin refused is worth another look; absent: any event. */
  readonly events?: readonly ClusterEvent[];
  /**
   * After events of placed pods: whether this one may help a pod that the plugin refused (a queueing hint). `before` is
   * absent where it is new on its node, `after` where it is gone.
   */
  isHelpedBy?(pod: Pod, before: Pod | undefined, after: Pod | undefined): boolean;
  /**
   * What it says depends on the pod's spec and on one node with its pods; scores that compare nodes, on the nodes without
   * their pods. Such answers are kept for pods that are alike, as long as all other plugins say Skip for them.
   */
  readonly perNode?: true;
  /**
   * For plugins that look further: which nodes are the same to them, so that one of them can stand for all. Undefined
   * where the plugin would say Skip at PreFilter and at PreScore.
   */
  classes?(state: CycleState, pod: PodInfo): NodeClasses | undefined;
  /**
   * Writes to the state, in steps between which the cycle may pause, what the other methods would otherwise compute at once.
   * Undefined where that is little work.
   */
  prepare?(state: CycleState, pod: PodInfo, nodes: readonly NodeInfo[]): Steps<void> | undefined;
}

export interface PreEnqueuePlugin extends Plugin {
  /** A status keeps the pod out of the queue until it changes, or until one of the plugin's events. */
  preEnqueue(pod: Pod): Status | undefined;
}

export interface QueueSortPlugin extends Plugin {
  /** Whether a is to be scheduled before b. */
  less(a: QueuedPodInfo, b: QueuedPodInfo): boolean;
}

export interface QueuedPodInfo {
  readonly pod: Pod;
  readonly info: PodInfo;
  /** When it first could be scheduled, ms. */
  readonly added: number;
  /** When it was last added to the queue, ms. */
  timestamp: number;
  attempts: number;
  /** Plugins that refused it the last time. */
  unschedulablePlugins: ReadonlySet<string>;
  /** Its latest backoff: length and end in ms, and how often it may still be tried before the end. */
  backoff?: { readonly ms: number; readonly end: number; readonly earlyAttempts: number };
}

/** Skip: this plugin has nothing to say about this pod, its Filter is left out. A status speaks for all nodes. */
export type PreFilterResult = Status | NamedNodes | 'Skip' | undefined;

/** No other nodes are looked at. */
export interface NamedNodes {
  readonly nodeNames: ReadonlySet<string>;
}

export interface PreFilterPlugin extends Plugin {
  preFilter(state: CycleState, pod: PodInfo, nodes: readonly NodeInfo[]): PreFilterResult;
}

export interface FilterPlugin extends Plugin, Partial<Pick<PreFilterPlugin, 'preFilter'>> {
  filter(state: CycleState, pod: PodInfo, node: NodeInfo): Status | undefined;
  /** All nodes that may pass the filter, where they are few and quickly found. */
  candidates?(state: CycleState, pod: PodInfo, index: NodeIndex): readonly NodeInfo[] | undefined;
}

export interface PreScorePlugin extends Plugin {
  /** `sizes`: how many nodes each of them stands for; absent: only for itself. */
  preScore(state: CycleState, pod: PodInfo, nodes: readonly NodeInfo[], sizes?: readonly number[]): 'Skip' | undefined;
}

export const maxNodeScore = 100;

export interface ScorePlugin extends Plugin {
  /**
   * Writes every node's score: higher is better; after `normalize` between 0 and maxNodeScore. All nodes in one call,
   * since hundreds are scored for every pod.
   */
  score(state: CycleState, pod: PodInfo, nodes: readonly NodeInfo[], scores: Float64Array): void;
  /** Scores depend on which other nodes there are; always so where they are normalised. */
  readonly compares?: true;
  /** Brings the scores of all nodes, in place, into 0..maxNodeScore. */
  normalize?(scores: Float64Array): void;
}

/** A pod that no node would take. */
export interface UnschedulablePod {
  readonly nodes: readonly NodeInfo[];
  /** Nodes that might take it if they had fewer pods. */
  readonly resolvable: readonly NodeInfo[];
  /** Why a node would not take it as the cache is now. */
  readonly refusal: (node: NodeInfo) => Status | undefined;
  /** What plugins noted when they were asked about nodes; those that were not asked noted nothing. */
  readonly state: CycleState;
  /** The plugin that kept it from all nodes before any was looked at. */
  readonly refusedBy: string | undefined;
  /** Pods of one sort are refused alike by a node that does not change; absent where other nodes have a say in it. */
  readonly sort?: number;
}

export interface PostFilterPlugin extends Plugin {
  /** Looks for room that can be made, or says why there is none. A long search returns steps. */
  postFilter(pod: PodInfo, unplaced: UnschedulablePod): Nomination | NoNomination | Steps<Nomination | NoNomination>;
}

/** Where a pod can be once others are gone. */
export interface Nomination {
  readonly nominated: NodeInfo;
  readonly victims: readonly PodInfo[];
  /** Sends them away, beside other work. */
  make(): void;
  readonly review?: Review<Nomination | NoNomination>;
}

/** Lets extenders have their say before room is made. */
export interface Review<Result> {
  /** All that the plugin chose from. */
  readonly candidates: readonly Candidate[];
  /** Chooses again, from what they made of these. */
  choose(candidates: readonly Candidate[]): Result;
}

export interface NoNomination {
  readonly message: string;
  /** No other plugin is asked, and what others have said is dropped. */
  readonly isFinal?: boolean;
  /** The node that was nominated for the pod is of no use to it any more. */
  readonly clearsNomination?: boolean;
  /** Room that is being made already. */
  readonly coming?: Nomination;
  readonly review?: Review<Nomination | NoNomination>;
}

/** Reserve, Permit and PreBind come after the choice of a node, and are left out where the plugin's PreFilter said Skip. */
export interface ReservePlugin extends Plugin {
  /** Sets aside in memory what the pod needs on its node, before the next pod is looked at; a status refuses after all. */
  reserve(state: CycleState, pod: PodInfo, node: NodeInfo): Status | undefined;
  /** The pod does not come after all. Also called where `reserve` refused, or was not asked since another one did. */
  unreserve(state: CycleState, pod: PodInfo, node: NodeInfo): void;
}

export interface PermitPlugin extends Plugin {
  /** The last word before the pod is bound, while its place is kept: yes, no, or wait (`Handle.waitingPods`). */
  permit(state: CycleState, pod: PodInfo, node: NodeInfo): Status | Wait | undefined;
}

/** The pod is refused unless the plugin allows it in time; 15 minutes at most. */
export interface Wait {
  readonly code: 'Wait';
  readonly timeoutMs: number;
}

export interface PreBindPlugin extends Plugin {
  /**
   * Does what has to be done before the pod is bound; other pods are scheduled meanwhile. The signal aborts when the pod is
   * gone. Rejects where it cannot be, and the pod is scheduled anew.
   */
  preBind(state: CycleState, pod: PodInfo, node: NodeInfo, signal: AbortSignal): Promise<void>;
  /** Skip: `preBind` has nothing to do for the pod, which is then not nominated for the time that it would take. */
  preBindPreFlight?(state: CycleState): 'Skip' | undefined;
}

export interface BindPlugin extends Plugin {
  /** Skip leaves the pod to the next one. Rejects where it cannot be, and the pod is scheduled anew. */
  bind(state: CycleState, pod: PodInfo, node: NodeInfo): Promise<'Skip' | undefined>;
}

export interface PostBindPlugin extends Plugin {
  postBind(state: CycleState, pod: PodInfo, node: NodeInfo): void;
}

export type AnyPlugin = Plugin &
  Partial<
    PreEnqueuePlugin &
      QueueSortPlugin &
      PreFilterPlugin &
      FilterPlugin &
      PostFilterPlugin &
      PreScorePlugin &
      ScorePlugin &
      ReservePlugin &
      PermitPlugin &
      PreBindPlugin &
      BindPlugin &
      PostBindPlugin
  >;

/** How pods of one scheduler name are placed. */
export interface Profile {
  readonly schedulerName: string;
  /** See `numFeasibleNodesToFind`. */
  readonly percentageOfNodesToScore: number;
  /** Those that are asked at each extension point, in this order. */
  readonly plugins: Readonly<Record<ExtensionPoint, readonly AnyPlugin[]>>;
  /** How much each one's score counts; 1 for those not named. */
  readonly weights: Readonly<Record<string, number>>;
}

export const hasPoint = (plugin: AnyPlugin, point: ExtensionPoint): boolean =>
  plugin[point === 'queueSort' ? 'less' : point] !== undefined;

/** Scales scores so that the best gets `maxNodeScore`; reversed, so that the worst does. */
export function normalizeByMaximum(scores: Float64Array, reverse: boolean): void {
  let most = 0;
  for (const score of scores) if (score > most) most = score;
  for (let i = 0; i < scores.length; i++) {
    const scaled = most === 0 ? 0 : Math.trunc((maxNodeScore * (scores[i] ?? 0)) / most);
    scores[i] = reverse ? maxNodeScore - scaled : scaled;
  }
}

/** Makes a plugin for one profile. */
export type PluginFactory = (handle: Handle) => AnyPlugin;
