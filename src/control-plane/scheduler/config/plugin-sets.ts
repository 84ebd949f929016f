import { quote } from '../../../kube/schema/messages/quote.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { byExtensionPoint, type ExtensionPoint } from '../framework/types.ts';

export interface PluginSet {
  readonly enabled?: readonly EnabledPlugin[];
  /** "*" disables all that are enabled by default. */
  readonly disabled?: readonly { readonly name?: string }[];
}

export interface EnabledPlugin {
  readonly name?: string;
  /** Score weight; 1 if absent or 0. */
  readonly weight?: number;
}

/** The plugins of each extension point. `multiPoint` enables all points that a plugin implements. */
export type Plugins = Readonly<Partial<Record<ExtensionPoint | 'multiPoint', PluginSet>>>;

/** The default plugins, in call order. https://kubernetes.io/docs/reference/scheduling/config/#scheduling-plugins */
const defaults: readonly EnabledPlugin[] = [
  { name: 'SchedulingGates' },
  { name: 'PrioritySort' },
  { name: 'NodeUnschedulable' },
  { name: 'NodeName' },
  { name: 'TaintToleration', weight: 3 },
  { name: 'NodeAffinity', weight: 2 },
  { name: 'NodePorts' },
  { name: 'NodeResourcesFit', weight: 1 },
  { name: 'VolumeRestrictions' },
  { name: 'NodeVolumeLimits' },
  { name: 'VolumeBinding' },
  { name: 'VolumeZone' },
  { name: 'PodTopologySpread', weight: 2 },
  { name: 'InterPodAffinity', weight: 2 },
  // Before preemption, because deallocating an unused claim is cheaper than evicting a pod.
  { name: 'DynamicResources', weight: 2 },
  { name: 'DefaultPreemption' },
  { name: 'NodeResourcesBalancedAllocation', weight: 1 },
  { name: 'ImageLocality', weight: 1 },
  { name: 'DefaultBinder' },
  { name: 'NodeDeclaredFeatures' },
  // No-ops unless their feature gates are on.
  { name: 'DeferredPodScheduling' },
  { name: 'GangScheduling' },
];

/**
 * Merges a profile's plugins with the defaults. Disabled ones are removed, re-enabled ones keep their position, and the
 * rest are appended.
 */
export function withDefaults(plugins: Plugins = {}): Plugins {
  const { enabled = [], disabled = [] } = plugins.multiPoint ?? {};
  const without = new Set(disabled.map(({ name }) => name));
  const rest = [...enabled];
  const merged = defaults.flatMap((plugin) => {
    if (without.has('*') || without.has(plugin.name)) return [];
    // The last entry for a name replaces the default. `expand` rejects duplicates.
    const at = rest.findLastIndex(({ name }) => name === plugin.name);
    return at < 0 ? [plugin] : rest.splice(at, 1);
  });
  return { ...plugins, multiPoint: { enabled: [...merged, ...rest], disabled } };
}

export const enabledPlugins = (plugins: Plugins): ReadonlySet<string> =>
  new Set(Object.values(plugins).flatMap(({ enabled = [] }) => enabled.map(nameOf)));

/**
 * The plugin names at each extension point, in call order: `multiPoint` plugins that the point also names, then the
 * other `multiPoint` plugins, then the rest of the point's. `has` says whether a plugin implements a point. Throws a
 * ConfigurationError with kube-scheduler's message.
 */
export function expand(
  plugins: Plugins,
  has: (plugin: string, point: ExtensionPoint) => boolean,
): Readonly<Record<ExtensionPoint, readonly string[]>> {
  const everywhere = (plugins.multiPoint?.enabled ?? []).map(nameOf);
  return byExtensionPoint((point) => {
    const own = (plugins[point]?.enabled ?? []).map(nameOf);
    const without = new Set((plugins[point]?.disabled ?? []).map(nameOf));
    for (const name of own) {
      if (!has(name, point))
        throw new ConfigurationError(`plugin ${quote(name)} does not extend ${typeOf(point)} plugin`);
    }
    refuseTwice(own, point);
    if (without.has('*')) return own;
    const general = everywhere.filter((name) => has(name, point) && !without.has(name));
    refuseTwice(
      general.filter((name) => !own.includes(name)),
      point,
    );
    return [
      ...own.filter((name) => general.includes(name)),
      ...general.filter((name) => !own.includes(name)),
      ...own.filter((name) => !general.includes(name)),
    ];
  });
}

/** A plugin's weight from the score point, or else from `multiPoint`. */
export function scoreWeight({ score, multiPoint }: Plugins, plugin: string): number {
  const entry = [...(score?.enabled ?? []), ...(multiPoint?.enabled ?? [])].find(({ name }) => name === plugin);
  return entry?.weight || 1;
}

function refuseTwice(names: readonly string[], point: ExtensionPoint): void {
  const twice = names.find((name, i) => names.indexOf(name) < i);
  if (twice !== undefined)
    throw new ConfigurationError(`plugin ${quote(twice)} already registered as ${quote(typeOf(point))}`);
}

const nameOf = ({ name = '' }: EnabledPlugin): string => name;

/** kube-scheduler's interface name, such as "PreFilterPlugin". */
const typeOf = (point: ExtensionPoint): string => `${point.charAt(0).toUpperCase()}${point.slice(1)}Plugin`;
