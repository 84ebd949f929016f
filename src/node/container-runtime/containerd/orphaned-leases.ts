import { readdir, readFile, rm } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { rangesContain } from '../../../lib/net/ip.ts';
import type { CriClient } from '../cri/client.ts';
import type { Leak } from './leak-collector.ts';

interface Ipam {
  readonly dataDir?: string;
  readonly ranges?: readonly (readonly { readonly subnet: string }[])[];
}

interface ConfigList {
  readonly name: string;
  readonly plugins: readonly { readonly type: string; readonly ipam?: Ipam }[];
}

/**
 * Addresses that host-local has leased to a sandbox that does not exist. A CNI plugin outlives a killed containerd, and
 * may take an address that nobody will release. Only Skiff's own network is searched.
 */
export async function orphanedLeases(
  cniConfDir: string,
  cri: Pick<CriClient, 'listPodSandbox' | 'isCreatingSandbox'>,
): Promise<Leak[]> {
  const leases = await readLeases(cniConfDir);
  // In this order: a sandbox has its lease before the runtime lists it.
  if (leases.length === 0 || cri.isCreatingSandbox) return [];
  const known = new Set((await cri.listPodSandbox()).map(({ id }) => id));
  return leases
    .filter(({ owner }) => !known.has(owner))
    .map(({ file, owner }) => ({
      name: `lease ${file} of sandbox ${owner}`,
      async remove() {
        if ((await ownerOf(file)) === owner) await rm(file, { force: true });
      },
    }));
}

/** Writes the lost leases of running sandboxes again, or host-local would give their addresses to other pods. */
export async function restoreLeases(
  cniConfDir: string,
  cri: Pick<CriClient, 'listPodSandbox' | 'podSandboxStatus'>,
): Promise<void> {
  const network = await readNetwork(cniConfDir);
  if (!network) return;
  const leases = await readLeases(cniConfDir);
  for (const { id, state } of await cri.listPodSandbox()) {
    if (state !== 'SANDBOX_READY' || leases.filter(({ owner }) => owner === id).length >= network.subnets.length)
      continue;
    const addresses = (await cri.podSandboxStatus(id)).network;
    for (const { ip } of addresses ? [addresses, ...addresses.additionalIps] : []) {
      const file = join(network.dir, ip);
      if (rangesContain(network.subnets, ip) && !(await ownerOf(file)))
        replaceFile(file, `${id}\r\neth0`, { durability: 'unsynced' });
    }
  }
}

/** host-local continues after the address that it gave out last. Without that record it begins with the first. */
export async function startsOver(cniConfDir: string): Promise<boolean> {
  const network = await readNetwork(cniConfDir);
  if (!network) return false;
  return !isIP((await readFile(join(network.dir, 'last_reserved_ip.0'), 'utf8').catch(ignoreErrno('ENOENT'))) ?? '');
}

async function readNetwork(cniConfDir: string): Promise<{ dir: string; subnets: string[] } | undefined> {
  const text = await readFile(join(cniConfDir, '10-skiff.conflist'), 'utf8').catch(ignoreErrno('ENOENT'));
  const list: ConfigList | undefined = text ? jsonParse(text) : undefined;
  const { dataDir, ranges = [] } = list?.plugins.find(({ type }) => type === 'ptp')?.ipam ?? {};
  if (!list || !dataDir) return undefined;
  return { dir: join(dataDir, list.name), subnets: ranges.flat().map(({ subnet }) => subnet) };
}

async function readLeases(cniConfDir: string): Promise<{ file: string; owner: string }[]> {
  const dir = (await readNetwork(cniConfDir))?.dir;
  if (!dir) return [];
  const leases = [];
  for (const address of (await readdir(dir).catch(ignoreErrno('ENOENT'))) ?? []) {
    const owner = isIP(address) ? await ownerOf(join(dir, address)) : undefined;
    if (owner) leases.push({ file: join(dir, address), owner });
  }
  return leases;
}

/** A lease has the sandbox's ID on its first line. */
const ownerOf = async (file: string): Promise<string | undefined> =>
  /^[0-9a-f]{64}\b/.exec((await readFile(file, 'utf8').catch(ignoreErrno('ENOENT'))) ?? '')?.[0];
