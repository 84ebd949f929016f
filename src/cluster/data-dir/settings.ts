import { isIPv4 } from 'node:net';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { dns1123SubdomainProblems } from '../../api/names.ts';
import { overlap } from '../../network/range-conflicts.ts';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import { replaceFile } from '../../utils/replace-file.ts';
import { checkRange, readLoadBalancerAddresses } from '../addressing/ip-range.ts';
import { type Fields, readStateFile, stateFileText } from './files.ts';
import type { Component } from './layout.ts';

/** The options of `skiff up`, stored for later starts. */
export interface ClusterSettings {
  readonly securePort: number;
  readonly nodeName: string;
  /** Only if the user gave one. Otherwise server and agent follow the host's address. */
  readonly nodeIp?: string;
  readonly serviceClusterIpRange: string;
  readonly clusterCidr: string;
  /** Extra flags of `skiff server`, each "NAME=VALUE". */
  readonly serverFlags?: readonly string[];
  /** Extra flags of `skiff agent`, each "NAME=VALUE". */
  readonly agentFlags?: readonly string[];
}

export const defaultSettings = {
  securePort: 6443,
  serviceClusterIpRange: '10.96.0.0/16',
  clusterCidr: '10.244.0.0/16',
};

export const rangeSettings = [
  { key: 'serviceClusterIpRange', label: 'service range', flag: 'service-cluster-ip-range' },
  { key: 'clusterCidr', label: 'pod range', flag: 'cluster-cidr' },
] as const;

/** Settings that can change while the cluster is stopped. */
const mutableSettings = [
  { key: 'securePort', label: 'port' },
  { key: 'nodeName', label: 'node name' },
  { key: 'nodeIp', label: 'node address' },
] as const;

const fileOf = (dataDir: string) => join(dataDir, 'cluster.json');

/** Undefined if `skiff up` has not created a cluster here. Throws a ConfigurationError for a damaged file. */
export function readSettings(dataDir: string): ClusterSettings | undefined {
  const example = JSON.stringify({ nodeName: 'NAME', ...defaultSettings });
  return readStateFile(fileOf(dataDir), decodeSettings, `rewrite it as ${example}, with this cluster's values`);
}

export function storeSettings(dataDir: string, settings: ClusterSettings): void {
  replaceFile(fileOf(dataDir), stateFileText(settings));
}

function decodeSettings(fields: Fields): ClusterSettings {
  const flags = (key: string) => {
    const list = fields.strings(key);
    if (!list.every((flag) => flag.includes('='))) throw new Error(`${key} must be a list of "NAME=VALUE"`);
    return list;
  };
  return {
    securePort: fields.number('securePort'),
    nodeName: fields.string('nodeName'),
    ...(fields.has('nodeIp') && { nodeIp: fields.string('nodeIp') }),
    serviceClusterIpRange: fields.string('serviceClusterIpRange'),
    clusterCidr: fields.string('clusterCidr'),
    ...(fields.has('serverFlags') && { serverFlags: flags('serverFlags') }),
    ...(fields.has('agentFlags') && { agentFlags: flags('agentFlags') }),
  };
}

export const flagName = (flag: string): string => flag.split('=', 1)[0] ?? '';

/** A flag in `later` replaces all of its name in `earlier`. */
export function overrideFlags(earlier: readonly string[] = [], later: readonly string[] = []): string[] {
  const names = new Set(later.map(flagName));
  return [...earlier.filter((flag) => !names.has(flagName(flag))), ...later];
}

/** "NAME=" removes a stored flag. */
const hasValue = (flag: string) => flag !== `${flagName(flag)}=`;

/**
 * The settings for this start: `asked`, else `stored`, else the defaults. Throws a ConfigurationError for invalid
 * values, for a change of an address range and, while the cluster is `running`, for any change.
 */
export function settleSettings(
  stored: ClusterSettings | undefined,
  asked: Partial<ClusterSettings>,
  options: { readonly running: boolean },
): ClusterSettings {
  const base: ClusterSettings = stored ?? { ...defaultSettings, nodeName: hostname().toLowerCase() };
  const nodeIp = asked.nodeIp === 'auto' ? undefined : (asked.nodeIp ?? base.nodeIp);
  const serverFlags = overrideFlags(base.serverFlags, asked.serverFlags).filter(hasValue);
  const agentFlags = overrideFlags(base.agentFlags, asked.agentFlags).filter(hasValue);
  const settings: ClusterSettings = {
    securePort: asked.securePort ?? base.securePort,
    nodeName: asked.nodeName ?? base.nodeName,
    ...(nodeIp !== undefined && { nodeIp }),
    serviceClusterIpRange: asked.serviceClusterIpRange ?? base.serviceClusterIpRange,
    clusterCidr: asked.clusterCidr ?? base.clusterCidr,
    ...(serverFlags.length > 0 && { serverFlags }),
    ...(agentFlags.length > 0 && { agentFlags }),
  };
  validate(settings);
  if (!stored) return settings;
  for (const { key, label } of rangeSettings) {
    if (settings[key] === stored[key]) continue;
    throw new ConfigurationError(
      `This cluster was made with the ${label} ${stored[key]}, and its objects have addresses in that range. ` +
        `To use ${settings[key]}, delete the cluster with "skiff reset".`,
    );
  }
  const changes = options.running ? describeChanges(stored, settings) : [];
  if (changes.length > 0)
    throw new ConfigurationError(
      `The cluster runs with ${changes.join(' and ')}. To change that, stop it first: skiff down.`,
    );
  return settings;
}

function describeChanges(before: ClusterSettings, after: ClusterSettings): string[] {
  const changedFlags = (a: readonly string[] = [], b: readonly string[] = []) => {
    const values = (flags: readonly string[], name: string) => flags.filter((flag) => flagName(flag) === name).join();
    return [...new Set([...a, ...b].map(flagName))].filter((name) => values(a, name) !== values(b, name));
  };
  const flags = [
    ...changedFlags(before.serverFlags, after.serverFlags),
    ...changedFlags(before.agentFlags, after.agentFlags),
  ];
  return [
    ...mutableSettings
      .filter(({ key }) => before[key] !== after[key])
      .map(({ key, label }) => `${label} ${before[key] ?? 'auto'}, not ${after[key] ?? 'auto'}`),
    ...flags.map((name) => `another --${name}`),
  ];
}

function validate(settings: ClusterSettings): void {
  const { nodeIp, nodeName, serviceClusterIpRange, clusterCidr } = settings;
  for (const { key, flag } of rangeSettings) checkRange(settings[key], flag);
  if (overlap(serviceClusterIpRange, clusterCidr)) {
    throw new ConfigurationError(
      `The service range ${serviceClusterIpRange} and the pod range ${clusterCidr} share addresses: choose ranges that do not overlap.`,
    );
  }
  const balancers = settings.serverFlags?.findLast((flag) => flagName(flag) === 'load-balancer-ip-range');
  if (balancers) {
    readLoadBalancerAddresses(balancers.slice(balancers.indexOf('=') + 1), [serviceClusterIpRange, clusterCidr]);
  }
  if (nodeIp !== undefined && !isIPv4(nodeIp)) {
    throw new ConfigurationError(`--node-ip "${nodeIp}" is not an IPv4 address.`);
  }
  // The name is also a label value, which has at most 63 characters.
  if (dns1123SubdomainProblems(nodeName).length > 0 || nodeName.length > 63) {
    throw new ConfigurationError(
      `"${nodeName}" cannot be the name of a node (a-z, 0-9, "-" and "." only, at most 63): choose one with --node-name.`,
    );
  }
}

/** The flags with which `skiff up` starts a component. */
export function componentArgs(settings: ClusterSettings, component: Component): string[] {
  const isServer = component === 'server';
  return [
    ...(isServer ? [`secure-port=${settings.securePort}`] : []),
    `node-name=${settings.nodeName}`,
    ...(settings.nodeIp ? [`${isServer ? 'advertise-address' : 'node-ip'}=${settings.nodeIp}`] : []),
    ...rangeSettings.map(({ key, flag }) => `${flag}=${settings[key]}`),
    ...(settings[`${component}Flags`] ?? []),
  ].map((flag) => `--${flag}`);
}
