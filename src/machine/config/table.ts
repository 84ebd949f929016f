// Looks settings up by their process and name, and derives the types of their values.

import type { KubeletFlags } from '../../node/kubelet/exports.ts';
import { type AgentSetting, agentSettings } from './agent.ts';
import type { FieldFlagName } from './kubelet.ts';
import type { Component, Setting } from './model/setting.ts';
import type { SettingType } from './model/types.ts';
import { serverSettings } from './server.ts';

export const settingsOf: Readonly<Record<Component, readonly Setting[]>> = {
  server: serverSettings,
  agent: agentSettings,
};

export const findSetting = (component: Component, name: string): Setting | undefined =>
  settingsOf[component].find((setting) => setting.name === name);

/** A name that both processes have has the same type in both. */
export const settingNamed = (name: string): Setting | undefined =>
  findSetting('server', name) ?? findSetting('agent', name);

type ServerSetting = (typeof serverSettings)[number];

export type SettingName<C extends Component = Component> = {
  server: ServerSetting['name'];
  agent: AgentSetting['name'] | FieldFlagName;
}[C];

export type CamelCase<Name> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Name;

export const camelCase = (name: string): string => name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());

type OptionsOf<S extends Setting> = {
  readonly [One in S as CamelCase<One['name']>]?: One['type'] extends SettingType<infer Value> ? Value : never;
};

/** What each process gets: a field for each setting, such as `requestTimeout?: number` for --request-timeout. */
export interface ComponentOptions {
  readonly server: OptionsOf<ServerSetting>;
  readonly agent: OptionsOf<AgentSetting> & KubeletFlags;
}

/** The server's settings whose names start with `Prefix`. */
export type ServerSection<Prefix extends string> = OptionsOf<Extract<ServerSetting, { name: `${Prefix}${string}` }>>;
