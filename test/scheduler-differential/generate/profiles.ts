import type { Chance } from '../../fuzz/chance.ts';
import { nodeTerm, topologyKeys } from './placement.ts';
import { some } from './world.ts';

/** A profile of a KubeSchedulerConfiguration. */
export interface Profile {
  readonly schedulerName: string;
  readonly plugins?: { readonly score: { readonly enabled: Weights } };
  readonly pluginConfig?: readonly { readonly name: string; readonly args: Args }[];
}

type Weights = readonly { readonly name: string; readonly weight: number }[];

interface ScoringStrategy {
  readonly type: string;
  readonly resources: Weights;
  readonly requestedToCapacityRatio?: { readonly shape: readonly { utilization: number; score: number }[] };
}

interface Args {
  readonly resources?: Weights;
  readonly scoringStrategy?: ScoringStrategy;
  readonly [field: string]: unknown;
}

const BALANCED = 'NodeResourcesBalancedAllocation';
const scorers = [
  'TaintToleration',
  'NodeAffinity',
  'NodeResourcesFit',
  'PodTopologySpread',
  'InterPodAffinity',
  BALANCED,
  'ImageLocality',
];
const resources = ['cpu', 'memory', 'ephemeral-storage', 'example.com/gpu', 'hugepages-2Mi'];

export const balancedResourcesOf = (profile: Profile | undefined): readonly string[] =>
  profile?.pluginConfig?.find(({ name }) => name === BALANCED)?.args.resources?.map(({ name }) => name) ?? [
    'cpu',
    'memory',
  ];

export const scoringStrategyOf = ({ pluginConfig }: Profile): ScoringStrategy =>
  pluginConfig?.find(({ name }) => name === 'NodeResourcesFit')?.args.scoringStrategy ?? {
    type: 'LeastAllocated',
    resources: ['cpu', 'memory'].map((name) => ({ name, weight: 1 })),
  };

export const weightOf = ({ plugins }: Profile, plugin: 'ImageLocality' | 'NodeResourcesFit'): number =>
  plugins?.score.enabled.find(({ name }) => name === plugin)?.weight ?? 1;

/** The default profile, then others with each scoring strategy. */
export const profilesOf = (chance: Chance): [Profile, ...Profile[]] => [
  { schedulerName: 'default-scheduler' },
  ...['LeastAllocated', 'MostAllocated', 'RequestedToCapacityRatio'].flatMap((type) =>
    [1, 2, 3].map((i) => profileOf(chance, `${type.toLowerCase()}-${i}`, type)),
  ),
];

function profileOf(chance: Chance, schedulerName: string, type: string): Profile {
  const shape = some(chance, [0, 15, 40, 70, 100], 4)
    .sort((a, b) => a - b)
    .map((utilization) => ({ utilization, score: chance.below(11) }));
  const scoringStrategy = {
    type,
    resources: some(chance, resources, 5).map((name) => ({ name, weight: 1 + chance.below(5) })),
    ...(type === 'RequestedToCapacityRatio' && { requestedToCapacityRatio: { shape } }),
  };
  const ignored = chance.pick([
    {},
    {},
    { ignoredResources: ['example.com/gpu'] },
    { ignoredResourceGroups: ['example.com'] },
  ]);
  const addedAffinity = {
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 1 + chance.below(100), preference: nodeTerm(chance) }],
    ...(chance.oneIn(2) && {
      requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [nodeTerm(chance), nodeTerm(chance)] },
    }),
  };
  const defaultConstraints = some(chance, topologyKeys, 2).map((topologyKey) => ({
    topologyKey,
    maxSkew: 1 + chance.below(2),
    whenUnsatisfiable: chance.pick(['DoNotSchedule', 'ScheduleAnyway']),
  }));
  const others = [
    { name: BALANCED, args: { resources: some(chance, resources, 5).map((name) => ({ name, weight: 1 })) } },
    { name: 'NodeAffinity', args: { addedAffinity } },
    { name: 'PodTopologySpread', args: { defaultingType: 'List', defaultConstraints } },
    {
      name: 'InterPodAffinity',
      args: { hardPodAffinityWeight: chance.pick([0, 1, 50]), ignorePreferredTermsOfExistingPods: chance.oneIn(2) },
    },
  ];
  return {
    schedulerName,
    plugins: { score: { enabled: some(chance, scorers, 4).map((name) => ({ name, weight: 1 + chance.below(9) })) } },
    pluginConfig: [
      { name: 'NodeResourcesFit', args: { scoringStrategy, ...ignored } },
      ...others.filter(() => chance.oneIn(2)),
    ],
  };
}
