// Refuses a change of settings that a running machine cannot take.

import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { editedFiles } from '../../cluster-settings/exports.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { stopFirst } from '../../data-dir/settings.ts';
import { type ChangedSetting, changedSettings, namesOf, needsStop } from '../../settings/changes.ts';
import type { StoredFlags } from '../../settings/model/flags.ts';
import { type Component, overrideFlags } from '../../settings/model/flags.ts';
import { findSetting } from '../../settings/table.ts';
import { SettingValues } from '../../settings/values.ts';
import { componentState } from '../../supervisor/supervision.ts';
import { kubeletFieldsNeedingStop } from './kubelet-settings.ts';
import { requireTokensKept } from './token-change.ts';

const reasonOf = ({ component, name }: ChangedSetting) => findSetting(component, name)?.reason;

/** A file that was edited is a change too, so the flags name the content that the process has. */
function asStarted(paths: ClusterPaths, component: Component, stored: StoredFlags): string[] {
  const flags = stored[`${component}Flags`];
  const edited = editedFiles(paths, component, new SettingValues(flags));
  return overrideFlags(
    flags,
    edited.flatMap(({ previous }) => previous),
  );
}

/** Throws a ConfigurationError unless a restart of Skiff's processes is enough. */
export async function requireLiveChange(paths: ClusterPaths, stored: StoredFlags, after: StoredFlags): Promise<void> {
  const before = { serverFlags: asStarted(paths, 'server', stored), agentFlags: asStarted(paths, 'agent', stored) };
  const changed = changedSettings(before, after);
  if (changed.length === 0) return;
  const refusal = (problem: string) => new ConfigurationError(`${problem} ${stopFirst(commandFor(paths, 'down'))}`);
  const fixed = changed.find(({ change }) => change === 'never');
  if (fixed) throw new ConfigurationError(`--${fixed.name} cannot change in an existing cluster. ${reasonOf(fixed)}`);
  const fields = changed.some(({ component }) => component === 'agent') ? kubeletFieldsNeedingStop(before, after) : [];
  const blocked = changed.some(needsStop)
    ? changed.filter(needsStop).map((one) => `--${one.name} cannot change while the cluster runs. ${reasonOf(one)}`)
    : fields.map(({ field, reason }) => `The kubelet's ${field} cannot change while the cluster runs. ${reason}`);
  if (blocked.length > 0) throw refusal(blocked.join(' '));
  requireTokensKept(paths, before, after);
  for (const component of new Set(changed.map((one) => one.component)))
    if ((await componentState(paths, component)).mode === 'foreground')
      throw refusal(`"skiff ${component}" runs in the foreground with another ${namesOf(changed)}.`);
}
