import { AUTO_REGISTRY_FLAG } from '../../data-dir/settings.ts';
import { readMember } from '../../ha/etcd/exports.ts';
import type { Component } from '../../settings/model/flags.ts';
import type { Setting } from '../../settings/model/setting.ts';
import { findSetting } from '../../settings/table.ts';
import { SettingValues } from '../../settings/values.ts';
import { optionalFlags, requireInstallation } from './current.ts';

type Scalar = string | number | boolean;
type Values = Readonly<Record<string, Scalar | readonly Scalar[]>>;

/** Only where the text comes back the same, so that applying the file restarts nothing. */
function typed(text: string, setting: Setting | undefined): Scalar {
  const json = setting?.type.json;
  if (json === 'boolean' && (text === 'true' || text === 'false')) return text === 'true';
  return (json === 'integer' || json === 'number') && String(Number(text)) === text ? Number(text) : text;
}

function keysOf(component: Component | 'etcd', flags: readonly string[]): Record<string, Values[string] | Values> {
  const entries = [...new SettingValues(flags).byName].map(([name, texts]) => {
    const setting = component === 'etcd' ? undefined : findSetting(component, name);
    const values = texts.map((text) => typed(text, setting));
    const [only] = values;
    return {
      name,
      value: values.length === 1 && only !== undefined ? only : values,
      isOffered: setting?.upHeading !== undefined,
    };
  });
  const mapping = (isOffered: boolean) =>
    Object.fromEntries(entries.filter((one) => one.isOffered === isOffered).map(({ name, value }) => [name, value]));
  return {
    ...mapping(true),
    ...(entries.some(({ isOffered }) => !isOffered) && { [`${component}-flag`]: mapping(false) }),
  };
}

/** It leaves out the machine's name, addresses and number of nodes, which a file need not repeat. */
export function configFile(dataDir: string): object {
  const installation = requireInstallation(dataDir);
  const { serverFlags, agentFlags } = optionalFlags(installation);
  const server = new SettingValues(serverFlags);
  const registry = serverFlags.includes(AUTO_REGISTRY_FLAG) || Number(server.get('registry-port'));
  return {
    ...(registry && { registry }),
    ...keysOf('server', server.without('registry-port').flags),
    ...keysOf('agent', agentFlags),
    ...keysOf('etcd', readMember(installation.paths)?.flags ?? []),
  };
}
