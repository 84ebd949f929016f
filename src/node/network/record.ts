import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { stateFile } from '../../lib/fs/state-file.ts';
import type { Fields } from '../../lib/json-fields.ts';
import { familyOfRange } from '../../lib/net/ip.ts';

/** The part of a cluster's paths that the network uses. */
export interface NetworkPaths {
  readonly clusterId: string;
  readonly cniConfDir: string;
  readonly cniStateDir: string;
}

/** The ranges an agent has claimed on this host. Written before the kernel is changed; teardown and status read it. */
export interface NetworkRecord {
  readonly clusterCIDRs: readonly string[];
  readonly serviceCIDRs: readonly string[];
  /** Empty until the Node has some, and with a third-party pod network. */
  readonly podCIDRs: readonly string[];
  /** What the node does not run: "pod-network", "proxy", "dns". `skiff status` skips their probes. */
  readonly disabled: readonly string[];
  /** The other nodes that `skiff status` probes. */
  readonly readyPeers?: readonly { readonly name: string; readonly podCIDRs: readonly string[] }[];
}

const FILE = 'network.json';

const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();

const encode = (record: NetworkRecord) => ({
  clusterCIDR: record.clusterCIDRs.join(),
  serviceCIDR: record.serviceCIDRs.join(),
  podCIDR: record.podCIDRs.join(),
  disabled: record.disabled,
  readyPeers: record.readyPeers,
  bootId: bootId(),
});

function decode(fields: Fields): NetworkRecord | undefined {
  const rangesOf = (key: string) => (fields.has(key) ? fields.string(key).split(',').filter(familyOfRange) : []);
  const record = {
    clusterCIDRs: rangesOf('clusterCIDR'),
    serviceCIDRs: rangesOf('serviceCIDR'),
    podCIDRs: rangesOf('podCIDR'),
    disabled: fields.has('disabled') ? fields.strings('disabled') : [],
    ...(fields.has('readyPeers') && {
      readyPeers: fields
        .objects('readyPeers')
        .map((peer) => ({ name: peer.string('name'), podCIDRs: peer.strings('podCIDRs') })),
    }),
  };
  const isValid =
    fields.string('bootId') === bootId() && record.clusterCIDRs.length > 0 && record.serviceCIDRs.length > 0;
  return isValid ? record : undefined;
}

const recordFile = stateFile({
  schema: { decode, encode },
  version: 1,
  durability: 'unsynced',
  onDamage: 'discard',
});

export const writeNetworkRecord = async (stateDir: string, record: NetworkRecord): Promise<void> =>
  recordFile.write(join(stateDir, FILE), record);

/** Undefined also for a record from before a reboot: nothing it describes exists any more. */
export const readNetworkRecord = async (stateDir: string): Promise<NetworkRecord | undefined> =>
  recordFile.read(join(stateDir, FILE));

export const hasExternalPodNetwork = async (stateDir: string): Promise<boolean> =>
  (await readNetworkRecord(stateDir))?.disabled.includes('pod-network') ?? false;

export const removeNetworkRecord = (stateDir: string): Promise<void> => rm(join(stateDir, FILE), { force: true });

/** Whether the last agent was of a release that kept no record and used the portmap plugin. */
export const predatesRecord = (stateDir: string): boolean => existsSync(stateDir) && !existsSync(join(stateDir, FILE));

/** host-local's data directory. It holds NETWORK/ADDRESS for each address in use. */
export const leasesDir = (stateDir: string): string => join(stateDir, 'leases');
