import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { builtInPoints, prerequisites, usesFilterResult } from './config/built-in-points.ts';
import { expand, scoreWeight } from './config/plugin-sets.ts';
import type { ProfileConfiguration } from './config/read.ts';
import {
  type AnyPlugin,
  byExtensionPoint,
  type ExtensionPoint,
  type Handle,
  hasPoint,
  type Profile,
} from './framework/types.ts';

type Names = Readonly<Record<ExtensionPoint, readonly string[]>>;

/** Instantiates and orders a profile's plugins. Throws a ConfigurationError with kube-scheduler's message. */
export function createProfile(configuration: ProfileConfiguration, handle: Handle): Profile {
  const { schedulerName, percentageOfNodesToScore, plugins, factories } = configuration;
  const made = new Map<string, AnyPlugin>();
  for (const [name, make] of factories) made.set(name, make(handle));
  const named = (name: string): AnyPlugin => {
    const plugin = made.get(name);
    if (!plugin) throw new ConfigurationError(`plugin "${name}" does not exist`);
    return plugin;
  };
  const names = withPrerequisites(
    expand(plugins, (name, point) => builtInPoints.get(name)?.includes(point) || hasPoint(named(name), point)),
  );
  const profile = `profile with scheduler name "${schedulerName}"`;
  const { length } = names.queueSort;
  if (length !== 1)
    throw new ConfigurationError(`only one queue sort plugin required for ${profile}, but got ${length}`);
  if (!names.bind.some((name) => hasPoint(named(name), 'bind')))
    throw new ConfigurationError(`at least one bind plugin is needed for ${profile}`);
  for (const [name, plugin] of made) made.set(name, withoutDisabled(plugin, name, names));
  return {
    schedulerName,
    percentageOfNodesToScore,
    plugins: byExtensionPoint((point) => names[point].map(named).filter((plugin) => hasPoint(plugin, point))),
    weights: Object.fromEntries(names.score.map((name) => [named(name).name, scoreWeight(plugins, name)])),
    preemptsForResizes: [names.filter, names.bind].every((point) => point.includes('DeferredPodScheduling')),
  };
}

function withPrerequisites(names: Names): Names {
  return byExtensionPoint((point) => {
    const [later] = prerequisites.find(([, earlier]) => earlier === point) ?? [];
    const needed = later ? names[later].filter((name) => builtInPoints.has(name)) : [];
    return [...new Set([...names[point], ...needed])].filter(
      (name) => !usesFilterResult(name, point) || names.filter.includes(name),
    );
  });
}

/** Rankings decide from a plugin's methods whether they can stand in for it, so it must have only the enabled ones. */
function withoutDisabled(plugin: AnyPlugin, name: string, names: Names): AnyPlugin {
  const disabled = (['preFilter', 'filter', 'preScore', 'score'] as const).filter(
    (point) => plugin[point] && !names[point].includes(name),
  );
  if (disabled.length === 0) return plugin;
  return { ...plugin, ...Object.fromEntries(disabled.map((point) => [point, undefined])) };
}
