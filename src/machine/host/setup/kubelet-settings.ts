import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { allFieldFlags, checkRuntimeFlags, loadKubeletConfig } from '../../../node/kubelet/exports.ts';
import type { ClusterSettings } from '../../data-dir/settings.ts';
import { flagName, type StoredFlags } from '../../settings/model/flags.ts';
import { reasons } from '../../settings/model/reasons.ts';
import { flagsOfNode, parseNodeFlag, parsePortForward } from '../../settings/node-values.ts';
import { registryFlagsOf } from '../../settings/registry-values.ts';
import { SettingValues } from '../../settings/values.ts';

/** Reads the kubelet's settings as the agents will. Throws a ConfigurationError. */
function load({ agentFlags = [] }: StoredFlags) {
  const flags: Record<string, string | string[]> = {};
  for (const flag of agentFlags) {
    const key = flagName(flag).replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
    const value = flag.slice(flag.indexOf('=') + 1);
    const isList = key === 'nodeLabels' || allFieldFlags[key]?.list;
    flags[key] = isList ? [flags[key] ?? [], value.split(',').filter(Boolean)].flat() : value;
  }
  return loadKubeletConfig(flags);
}

const FIXED_FOR_PODS = [
  { field: 'containerRuntimeEndpoint', reason: reasons.runtime },
  { field: 'cgroupDriver', reason: 'Running containers are in the cgroups of the present driver.' },
  { field: 'userNamespaces', reason: 'Running pods have ID ranges of the present size.' },
] as const;

/** Throws a ConfigurationError if `after` is invalid. */
export function kubeletFieldsNeedingNewPods(
  before: StoredFlags,
  after: StoredFlags,
): { readonly field: string; readonly reason: string }[] {
  const next = load(after).config;
  try {
    const old = load(before).config;
    return FIXED_FOR_PODS.filter(({ field }) => !deepEqual(old[field], next[field]));
  } catch (error) {
    // The change may be the cure for a file that is gone.
    if (error instanceof ConfigurationError) return [];
    throw error;
  }
}

/** Throws the ConfigurationError that the agent would end with, by which time its pods may have stopped. */
export function checkAgentRuntime(flags: StoredFlags, config = load(flags).config): void {
  const values = new SettingValues(flags.agentFlags);
  checkRuntimeFlags({
    isExternal: Boolean(config.containerRuntimeEndpoint),
    seLinux: values.get('selinux') === 'true',
    registries: registryFlagsOf(values),
  });
}

/** Returns the warnings. Throws a ConfigurationError. */
export function checkKubeletSettings(settings: ClusterSettings): readonly string[] {
  const { workers = [] } = settings;
  const { config, warnings } = load(settings);
  checkAgentRuntime(settings, config);
  const [unique] = (['containerRuntimeEndpoint', 'providerID'] as const).filter((field) => config[field]);
  if (unique && workers.length > 0)
    throw new ConfigurationError(`Several nodes cannot share one ${unique}: remove it from the kubelet configuration.`);
  const nodes = [settings.nodeName, ...workers.map(({ name }) => name)];
  const named = new Set(
    new SettingValues(settings.agentFlags).all('node-flag').map((flag) => parseNodeFlag(flag).node),
  );
  for (const node of named) checkAgentRuntime({ agentFlags: flagsOfNode(settings.agentFlags ?? [], node) });
  const targets = new SettingValues(settings.agentFlags).all('forward-port').map((flag) => parsePortForward(flag).node);
  const unknown = [...new Set([...named, ...targets])].filter((node) => !nodes.includes(node));
  return [
    ...warnings,
    ...unknown.map(
      (node) => `A setting names ${node}, which is no node of this machine. Its nodes: ${nodes.join(', ')}.`,
    ),
  ];
}
