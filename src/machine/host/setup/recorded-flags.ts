// Carries the flags of `skiff server` and `skiff agent` over to `skiff up`. No I/O.

import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { type RequestedSettings, rangeSettings } from '../../data-dir/settings.ts';
import { isNodeName } from '../../data-dir/worker-settings.ts';
import { flagName, hasValue, overrideFlags } from '../../settings/model/flags.ts';
import { SettingValues } from '../../settings/values.ts';

const settingFlags = ['secure-port', 'node-name', 'advertise-address', ...rangeSettings.map(({ flag }) => flag)];

/**
 * The settings with which `skiff up` continues a server that ran with `own`, after `inherited` from its cluster. The
 * advertised address becomes the node's if it is one of `addresses`.
 */
export function serverSettings(
  own: readonly string[],
  inherited: readonly string[],
  addresses: readonly string[],
): RequestedSettings {
  const [all, given] = [new SettingValues([...inherited, ...own]), new SettingValues(own)];
  const port = all.get('secure-port');
  return {
    ...Object.fromEntries(rangeSettings.map(({ key, flag }) => [key, all.get(flag)])),
    securePort: port === undefined ? undefined : Number(port),
    nodeName: given.get('node-name'),
    nodeIp: addresses.find((address) => address === given.get('advertise-address')),
    serverFlags: own.filter((flag) => !settingFlags.includes(flagName(flag))),
  };
}

/** The arguments of a joined node's agent, after `skiff up` has asked for changes. "NAME=" removes a flag. */
export function agentArgs(previous: readonly string[], asked: RequestedSettings): readonly string[] {
  const { nodeName, nodeIp, agentFlags = [], serverFlags = [] } = asked;
  const [ofServer] = [
    ...serverFlags.map(flagName),
    ...(asked.securePort === undefined ? [] : ['secure-port']),
    ...(asked.nodes === undefined ? [] : ['nodes']),
    ...(asked.workerNames === undefined ? [] : ['worker-names']),
    ...(asked.nodeCidr === undefined ? [] : ['node-cidr']),
  ];
  if (ofServer)
    throw new ConfigurationError(
      `--${ofServer} is a flag of a server, and this machine runs only an agent: remove it.`,
    );
  const changes = [
    ...(nodeName === undefined ? [] : [`node-name=${nodeName}`]),
    ...(nodeIp === undefined ? [] : [`node-ip=${nodeIp === 'auto' ? '' : nodeIp}`]),
    ...rangeSettings.flatMap(({ key, flag }) => (asked[key] === undefined ? [] : `${flag}=${asked[key]}`)),
    ...agentFlags,
  ];
  const before = SettingValues.fromArgs(previous).flags;
  const flags = overrideFlags(before, changes).filter(hasValue);
  const name = new SettingValues(flags).get('node-name');
  if (name !== undefined && !isNodeName(name)) {
    throw new ConfigurationError(
      `"${name}" cannot be the name of a node (a-z, 0-9, "-" and "." only, at most 63): choose one with --node-name.`,
    );
  }
  return flags.toSorted().join() === before.toSorted().join() ? previous : flags.map((flag) => `--${flag}`);
}
