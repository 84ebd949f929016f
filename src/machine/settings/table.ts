// Looks settings up by their process and name.

import { agentSettings } from './agent.ts';
import type { FieldFlagName } from './kubelet.ts';
import type { Component } from './model/flags.ts';
import { flagName } from './model/flags.ts';
import type { Setting } from './model/setting.ts';
import { serverSettings } from './server.ts';

export type SettingName = (typeof serverSettings | typeof agentSettings)[number]['name'] | FieldFlagName;

export const settingsOf: Readonly<Record<Component, readonly Setting[]>> = {
  server: serverSettings,
  agent: agentSettings,
};

export const findSetting = (component: Component, name: string): Setting | undefined =>
  settingsOf[component].find((setting) => setting.name === name);

/** Replaces the paths in "NAME=VALUE". */
export function mapFlagPaths(component: Component, flag: string, map: (path: string) => string): string {
  const name = flagName(flag);
  const value = flag.slice(name.length + 1);
  const mapPaths = findSetting(component, name)?.type.mapPaths;
  return mapPaths && value !== '' ? `${name}=${mapPaths(value, map)}` : flag;
}
