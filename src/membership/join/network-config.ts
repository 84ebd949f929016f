// The network settings that all nodes must share. Servers publish them, and agents take them over at every start.

import { join } from 'node:path';
import { defaultNetworkFlags } from '../../addressing/network-settings.ts';
import { PORT_GRANTS } from '../../api/contracts/port-grants.ts';
import { configmaps } from '../../api/core/v1.gen.ts';
import { isConflict, isNotFound, isReason } from '../../api/machinery/errors.ts';
import { type PolicyRule, rolebindings, roles } from '../../api/rbac/v1.gen.ts';
import type { Client } from '../../client/client.ts';
import { DEFAULT_CLUSTER_DOMAIN, parseClusterDomain } from '../../component-base/cluster-domain.ts';
import { readStateFile, stateFileText, unlessErrno } from '../../data-dir/files.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { defaultSettings } from '../../data-dir/settings.ts';
import { canonicalRange } from '../../network/host-state.ts';
import { deepEqual } from '../../schema/json/equal.ts';
import type { Clock } from '../../utils/async/clock.ts';
import { untilAborted } from '../../utils/async/until-aborted.ts';
import { ConfigurationError } from '../../utils/errors/configuration-error.ts';
import { messageOf } from '../../utils/errors/message-of.ts';
import { replaceFile } from '../../utils/fs/replace-file.ts';
import type { Logger } from '../../utils/log.ts';
import { ensure } from './cluster-info.ts';

const namespace = 'kube-system';
const name = 'skiff-network';
const FETCH_TIMEOUT_MS = 3000;
const RETRY_MS = 1000;

const sameRanges = (text: string) => text.split(',').map(canonicalRange).join();

/** By the name of the server's flag. `normalize` makes equal values compare equal. */
const networkFlags = {
  'cluster-cidr': { fallback: defaultSettings.clusterCidr, normalize: sameRanges },
  'service-cluster-ip-range': { fallback: defaultSettings.serviceClusterIpRange, normalize: sameRanges },
  'cluster-domain': { fallback: DEFAULT_CLUSTER_DOMAIN, normalize: parseClusterDomain },
  disable: { fallback: defaultNetworkFlags.disable, normalize: String },
  'pod-routing': { fallback: defaultNetworkFlags['pod-routing'], normalize: String },
  'vxlan-port': { fallback: defaultNetworkFlags['vxlan-port'], normalize: String },
};

export type NetworkConfig = Readonly<Record<keyof typeof networkFlags, string>>;

type Data = Readonly<Record<string, string | undefined>>;

/** Creates or updates the ConfigMap, and lets nodes read it and the port grants. */
export async function publishNetworkConfig(client: Client, config: NetworkConfig): Promise<void> {
  await Promise.all([
    allowNodes(client, 'skiff:network-config', { resourceNames: [name], verbs: ['get'] }),
    allowNodes(client, 'skiff:port-grants', { resourceNames: [PORT_GRANTS.name], verbs: ['list', 'watch'] }),
    ensure(client, configmaps, namespace, { metadata: { name }, data: config }),
  ]);
  const live = await client.resource(configmaps).get(namespace, name);
  if (deepEqual(live.data, config)) return;
  await client
    .resource(configmaps)
    .update({ ...live, data: config })
    .catch((error: unknown) => {
      // Another server of the cluster has just done the same.
      if (!isConflict(error)) throw error;
    });
}

async function allowNodes(
  client: Client,
  role: string,
  rule: Pick<PolicyRule, 'resourceNames' | 'verbs'>,
): Promise<void> {
  const apiGroup = 'rbac.authorization.k8s.io';
  const metadata = { name: role };
  await Promise.all([
    ensure(client, roles, namespace, { metadata, rules: [{ apiGroups: [''], resources: ['configmaps'], ...rule }] }),
    ensure(client, rolebindings, namespace, {
      metadata,
      roleRef: { apiGroup, kind: 'Role', name: role },
      subjects: [{ apiGroup, kind: 'Group', name: 'system:nodes' }],
    }),
  ]);
}

/** The network components that the servers have turned off; none if the client may not read the ConfigMap. */
export async function readDisabledComponents(client: Client): Promise<readonly string[]> {
  try {
    return (await client.resource(configmaps).get(namespace, name)).data?.disable?.split(',') ?? [];
  } catch (error) {
    if (isNotFound(error) || isReason(error, 'Forbidden')) return [];
    throw error;
  }
}

/** The server's values, else the agent's flags, else the defaults. Throws if a flag contradicts the server. */
export function mergeNetworkConfig(flags: Partial<NetworkConfig>, published: Data): NetworkConfig {
  const valueFor = (flag: keyof NetworkConfig): string => {
    const { fallback, normalize } = networkFlags[flag];
    const [own, cluster] = [flags[flag], published[flag]];
    if (own !== undefined && cluster !== undefined && normalize(own) !== normalize(cluster))
      throw new ConfigurationError(
        `--${flag} ${own} conflicts with the cluster's ${cluster}: omit the flag to use the cluster's.`,
      );
    return cluster ?? own ?? fallback;
  };
  return {
    'cluster-cidr': valueFor('cluster-cidr'),
    'service-cluster-ip-range': valueFor('service-cluster-ip-range'),
    'cluster-domain': valueFor('cluster-domain'),
    disable: valueFor('disable'),
    'pod-routing': valueFor('pod-routing'),
    'vxlan-port': valueFor('vxlan-port'),
  };
}

const savedFile = ({ agentDir }: Pick<ClusterPaths, 'agentDir'>) => join(agentDir, 'network-config.json');

function readSaved(paths: Pick<ClusterPaths, 'agentDir'>): Data | undefined {
  return readStateFile(
    savedFile(paths),
    (fields) =>
      Object.fromEntries(
        Object.keys(networkFlags)
          .filter((flag) => fields.has(flag))
          .map((flag) => [flag, fields.string(flag)]),
      ),
    'delete it',
  );
}

/** The settings of the agent's last start. */
export const lastNetworkConfig = (paths: Pick<ClusterPaths, 'agentDir'>): NetworkConfig =>
  mergeNetworkConfig({}, readSaved(paths) ?? {});

/**
 * The settings for this start of an agent. While no server answers it uses its flags and the values of its last start,
 * and waits only if it has neither.
 */
export async function loadNetworkConfig(
  flags: Partial<NetworkConfig>,
  context: {
    readonly client: Client;
    readonly paths: Pick<ClusterPaths, 'agentDir'>;
    readonly clock: Clock;
    readonly log: Logger;
  },
): Promise<NetworkConfig> {
  const { client, paths, clock, log } = context;
  const given = Object.fromEntries(Object.entries(flags).filter(([, value]) => value !== undefined));
  for (let attempt = 0; ; attempt++) {
    const result = await untilAborted(
      client.resource(configmaps).get(namespace, name),
      AbortSignal.timeout(FETCH_TIMEOUT_MS),
    ).catch((error: unknown) => ({ error }));
    if (!('error' in result)) {
      const config = mergeNetworkConfig(flags, result.data ?? {});
      unlessErrno(['ENOSPC', 'EROFS'], () => replaceFile(savedFile(paths), stateFileText(config)));
      return config;
    }
    const known = { ...readSaved(paths), ...given };
    // An older server, or an authorizer other than RBAC.
    const isFinal = isNotFound(result.error) || isReason(result.error, 'Forbidden');
    const canStart = isFinal || known['cluster-cidr'] !== undefined;
    const next = canStart ? 'using the flags, the last known values or the defaults' : 'retrying';
    if (attempt === 0 || canStart)
      log.warn(`cannot read ConfigMap ${namespace}/${name}, ${next}: ${messageOf(result.error)}`);
    if (canStart) return mergeNetworkConfig({}, known);
    await clock.sleep(RETRY_MS);
  }
}
