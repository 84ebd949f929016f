// What it takes to bring running processes from one set of flags to another. No I/O.

import type { StoredFlags } from './model/flags.ts';
import { type Component, components } from './model/flags.ts';
import type { Change, Setting } from './model/setting.ts';
import { findSetting } from './table.ts';
import { SettingValues } from './values.ts';

export interface ChangedSetting {
  readonly component: Component;
  readonly name: string;
  readonly change: Change;
}

const valuesIn = (flags: StoredFlags, component: Component) => new SettingValues(flags[`${component}Flags`]).byName;

function changeOf(setting: Setting | undefined, before: readonly string[], after: readonly string[]): Change {
  // A flag of a later release can only be on its way out.
  if (!setting) return 'restart';
  const has = (values: readonly string[], item: string) => values.join().split(',').includes(item);
  const differs = (item: string) => has(before, item) !== has(after, item);
  if (setting.podsFor?.some(differs)) return 'pods';
  return setting.nodesFor?.some(differs) ? 'nodes' : setting.change;
}

export function changedSettings(before: StoredFlags, after: StoredFlags): ChangedSetting[] {
  return components.flatMap((component) => {
    const [old, next] = [valuesIn(before, component), valuesIn(after, component)];
    return [...new Set([...old.keys(), ...next.keys()])].flatMap((name) => {
      const [from, to] = [old.get(name) ?? [], next.get(name) ?? []];
      if (from.join('\n') === to.join('\n')) return [];
      return { component, name, change: changeOf(findSetting(component, name), from, to) };
    });
  });
}

const PROXY = 'the proxy settings';

export const proxyChange = (component: Component): ChangedSetting => ({ component, name: PROXY, change: 'restart' });

export const needsNewPods = ({ change }: ChangedSetting): boolean => change === 'pods';

/** Whether a running process of this kind must restart. */
export const mustRestart = (component: Component, changed: readonly ChangedSetting[]): boolean =>
  changed.some((one) => one.component === component || one.change === 'nodes');

export const namesOf = (changed: readonly ChangedSetting[]): string =>
  [...new Set(changed.map(({ name }) => (name === PROXY ? name : `--${name}`)))].join(', ');
