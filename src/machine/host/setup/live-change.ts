// Refuses a change of settings that a running machine cannot take.

import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { stopFirst } from '../../data-dir/settings.ts';
import { changedSettings, namesOf, needsStop } from '../../settings/changes.ts';
import type { StoredFlags } from '../../settings/model/flags.ts';
import { componentState } from '../../supervisor/supervision.ts';
import { kubeletFieldsNeedingStop } from './kubelet-settings.ts';

/** Throws a ConfigurationError unless a restart of Skiff's processes is enough. */
export async function requireLiveChange(paths: ClusterPaths, before: StoredFlags, after: StoredFlags): Promise<void> {
  const changed = changedSettings(before, after);
  if (changed.length === 0) return;
  const refusal = (problem: string) => new ConfigurationError(`${problem}. ${stopFirst(commandFor(paths, 'down'))}`);
  if (changed.some(needsStop)) throw refusal(`Running pods depend on ${namesOf(changed.filter(needsStop))}`);
  const fields = changed.some(({ component }) => component === 'agent') ? kubeletFieldsNeedingStop(before, after) : [];
  if (fields.length > 0) throw refusal(`Running pods depend on the kubelet's ${fields.join(' and ')}`);
  for (const component of new Set(changed.map((one) => one.component)))
    if ((await componentState(paths, component)).mode === 'foreground')
      throw refusal(`"skiff ${component}" runs in the foreground with another ${namesOf(changed)}`);
}
