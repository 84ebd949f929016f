import { hostname } from 'node:os';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import { defaultSettings } from '../../data-dir/settings.ts';
import { isPortFree } from '../../host/exports.ts';
import type { Installation } from '../../supervisor/installation.ts';
import { valuesOf } from '../../supervisor/installation.ts';
import {
  type AddressFlags,
  DEFAULT_ETCD_PORT,
  etcdState,
  findEtcd,
  keptPrograms,
  type MemberSettings,
  memberAddress,
  mergeEtcdFlags,
  readMember,
} from '../etcd/exports.ts';
import type { MachineRequest } from './request.ts';

export function addressFlags(installation: Installation): AddressFlags {
  const values = valuesOf(installation, 'server');
  const clusterCidr = values.get('cluster-cidr') ?? defaultSettings.clusterCidr;
  return { advertiseAddress: values.get('advertise-address'), clusterCidr };
}

/** The member's settings for this start. Throws a ConfigurationError if etcd cannot run with them. */
export async function memberSettings(installation: Installation, request: MachineRequest): Promise<MemberSettings> {
  const { paths, settings } = installation;
  if (settings?.nodeCidr && !settings.nodeIp) {
    throw new ConfigurationError(
      `Only this host reaches the address of this server. Run "${commandFor(paths, 'down')}", and repeat the command with --node-ip ADDRESS.`,
    );
  }
  const stored = readMember(paths);
  const port = request.etcdPort ?? stored?.port ?? DEFAULT_ETCD_PORT + 2 * (settings?.ordinal ?? 0);
  const flags = mergeEtcdFlags(stored?.flags ?? [], request.etcdFlags);
  const { supervised, pid } = etcdState(paths);
  const isRunning = supervised || pid !== undefined;
  if (isRunning && stored?.state === 'member' && (port !== stored.port || flags.join() !== stored.flags.join())) {
    throw new ConfigurationError(
      `etcd runs with another --etcd-port or --etcd-flag. To change that, stop it first: ${commandFor(paths, 'down')}`,
    );
  }
  for (const one of [port, port + 1]) {
    if (one !== settings?.securePort && (isRunning || (await isPortFree(one)))) continue;
    throw new ConfigurationError(
      `Port ${one}, which etcd needs, is taken. Stop the program that has it, or choose two other ports with --etcd-port.`,
    );
  }
  return {
    name: valuesOf(installation, 'server').get('node-name') ?? hostname().toLowerCase(),
    address: memberAddress(addressFlags(installation), stored?.address),
    port,
    program: await findEtcd(stored?.program, ...keptPrograms(paths)),
    flags,
  };
}
