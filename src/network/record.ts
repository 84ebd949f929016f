import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { familyOfRange } from '../utils/ip.ts';
import { readStateFile, writeStateFile } from './state-file.ts';

/** The part of a cluster's paths that the network uses. */
export interface NetworkPaths {
  readonly clusterId: string;
  readonly cniConfDir: string;
  readonly cniStateDir: string;
}

/** The ranges an agent has claimed on this host. Written before the kernel is changed; teardown and status read it. */
export interface NetworkRecord {
  readonly clusterCIDR: string;
  readonly serviceCIDR: string;
  /** Absent until the Node has one. */
  readonly podCIDR?: string;
}

const FILE = 'network.json';

const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
const isRange = (value: unknown): value is string => typeof value === 'string' && familyOfRange(value) !== undefined;

export function writeNetworkRecord(stateDir: string, record: NetworkRecord): Promise<void> {
  return writeStateFile(join(stateDir, FILE), { ...record, bootId: bootId() });
}

/** Undefined also for a record from before a reboot: nothing it describes exists any more. */
export async function readNetworkRecord(stateDir: string): Promise<NetworkRecord | undefined> {
  const stored = await readStateFile(join(stateDir, FILE));
  const { clusterCIDR, serviceCIDR, podCIDR } = stored;
  if (stored.bootId !== bootId() || !isRange(clusterCIDR) || !isRange(serviceCIDR)) return undefined;
  return { clusterCIDR, serviceCIDR, ...(isRange(podCIDR) && { podCIDR }) };
}

export const removeNetworkRecord = (stateDir: string): Promise<void> => rm(join(stateDir, FILE), { force: true });

/** Whether the last agent was of a release that kept no record and used the portmap plugin. */
export const predatesRecord = (stateDir: string): boolean => existsSync(stateDir) && !existsSync(join(stateDir, FILE));

/** host-local's data directory. It holds NETWORK/ADDRESS for each address in use. */
export const leasesDir = (stateDir: string): string => join(stateDir, 'leases');
