import type { ExtensionPoint } from '../framework/types.ts';

type Points = readonly ExtensionPoint[];

const filtering: Points = ['preFilter', 'filter'];
const scoring: Points = ['preScore', 'score'];
const binding: Points = ['reserve', 'preBind'];

/**
 * The extension points at which kube-scheduler 1.34 to 1.38 accepts each plugin. Where Skiff's plugin has no method,
 * it needs none for the same result.
 */
export const builtInPoints: ReadonlyMap<string, Points> = new Map(
  Object.entries<Points>({
    SchedulingGates: ['preEnqueue'],
    PrioritySort: ['queueSort'],
    NodeUnschedulable: filtering,
    NodeName: filtering,
    TaintToleration: [...filtering, ...scoring],
    NodeAffinity: [...filtering, ...scoring],
    NodePorts: filtering,
    NodeResourcesFit: [...filtering, ...scoring],
    VolumeRestrictions: filtering,
    NodeVolumeLimits: filtering,
    VolumeBinding: [...filtering, ...scoring, ...binding],
    VolumeZone: filtering,
    PodTopologySpread: [...filtering, ...scoring],
    InterPodAffinity: [...filtering, ...scoring],
    DynamicResources: ['preEnqueue', ...filtering, 'postFilter', 'score', ...binding],
    DefaultPreemption: ['preEnqueue', 'postFilter', 'reserve'],
    NodeResourcesBalancedAllocation: scoring,
    ImageLocality: ['score'],
    DefaultBinder: ['bind'],
    NodeDeclaredFeatures: filtering,
    DeferredPodScheduling: [...filtering, 'bind'],
    GangScheduling: ['preEnqueue', 'reserve', 'permit'],
  }),
);

/**
 * A built-in plugin that runs at the first point also runs at the second, which prepares its state. Without that,
 * kube-scheduler either computes the state late or fails every pod.
 */
export const prerequisites = [
  ['filter', 'preFilter'],
  ['score', 'preScore'],
  ['preBind', 'reserve'],
] as const satisfies readonly Points[];

/** VolumeBinding scores and binds the volumes that its filter chose, so without that it does neither. */
export const usesFilterResult = (plugin: string, point: ExtensionPoint): boolean =>
  plugin === 'VolumeBinding' && [...scoring, ...binding].includes(point);
