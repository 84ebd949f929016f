// A file as the whole configuration: what it leaves out returns to its default. No I/O.

import { type Component, flagName, hasValue, overrideFlags, type StoredFlags } from '../../settings/model/flags.ts';
import type { SettingName } from '../../settings/table.ts';
import { findSetting } from '../../settings/table.ts';

/** Leaving these out of a file changes nothing in the cluster, so they stay stored too. */
export const keptWithoutKey: Readonly<Partial<Record<SettingName, string>>> = {
  'kubernetes-version': 'The cluster stays at its Kubernetes version.',
  'secrets-encryption': 'The encryption of Secrets stays as it is; see "skiff help secrets-encrypt".',
};

/** `given`, and what resets each of `stored` that it lacks. */
export function withResets(
  component: Component | 'etcd',
  stored: readonly string[],
  given: readonly string[],
): string[] {
  const names = new Set(given.filter(hasValue).map(flagName));
  const resets = [...new Set(stored.map(flagName))].filter((name) => !names.has(name) && !(name in keptWithoutKey));
  const resetOf = (name: string) => (component === 'etcd' ? undefined : findSetting(component, name)?.resetValue) ?? '';
  return [...given.filter(hasValue), ...resets.map((name) => `${name}=${resetOf(name)}`)];
}

export const flagsAfter = (stored: StoredFlags, asked: StoredFlags): Required<StoredFlags> => ({
  serverFlags: overrideFlags(stored.serverFlags, asked.serverFlags).filter(hasValue),
  agentFlags: overrideFlags(stored.agentFlags, asked.agentFlags).filter(hasValue),
});
