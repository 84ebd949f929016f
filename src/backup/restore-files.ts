import { existsSync, rmSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import type { EtcdFlags } from '../cluster-state/open-etcd.ts';
import { etcdLocationFlags, writeStoreRecord } from '../cluster-state/store-record.ts';
import { commandFor } from '../data-dir/invocation.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { componentArgs, readSettings, storeSettings } from '../data-dir/settings.ts';
import { memberFiles } from '../etcd/record.ts';
import { flagValue } from '../supervisor/component-processes.ts';
import { type Launch, readLaunch, writeLaunch } from '../supervisor/launch-record.ts';
import { hasUnit } from '../supervisor/systemd.ts';
import { ConfigurationError } from '../utils/errors/configuration-error.ts';
import { replaceFile } from '../utils/fs/replace-file.ts';
import { restoredArgs } from './restore-plan.ts';
import type { Staging } from './staging.ts';

/** Stages the keys and the settings, pointed at the target store. Returns what the operator should check. */
export function stageFiles(
  files: ReadonlyMap<string, string>,
  target: EtcdFlags,
  paths: ClusterPaths,
  staging: Staging,
): string[] {
  const top = staging.directory('.');
  for (const [name, text] of files)
    replaceFile(join(name.startsWith('pki/') ? staging.directory('pki') : top, basename(name)), text);
  const notes = dropDamagedSettings(top);
  writeStoreRecord(top, target);
  const location = etcdLocationFlags(target);
  // Flags name addresses and files of one host, so a server that has run here keeps its own.
  let launch = readLaunch(paths.dataDir, 'server') ?? readLaunch(top, 'server');
  if (launch) {
    launch = { ...launch, args: restoredArgs(launch.args, location) };
    writeLaunch(top, 'server', launch);
  }
  // One of several servers must not take the node name and address of the one that wrote the backup.
  const isOneOfSeveral = existsSync(join(paths.dataDir, 'join')) || existsSync(memberFiles(paths).dir);
  const [first, second] = isOneOfSeveral ? [paths.dataDir, top] : [top, paths.dataDir];
  const settings = readSettings(first) ?? readSettings(second);
  if (settings) {
    const args = restoredArgs(
      (settings.serverFlags ?? []).map((flag) => `--${flag}`),
      location,
    );
    const restored = { ...settings, serverFlags: args.length > 0 ? args.map((arg) => arg.slice(2)) : undefined };
    storeSettings(top, restored);
    launch = { cwd: '/', args: [...componentArgs(restored, 'server'), ...componentArgs(restored, 'agent')] };
  }
  if (launch) notes.push(...hostSpecificFlags(launch));
  if (hasUnit(paths, 'server'))
    notes.push(`If the flags changed, update the systemd unit: ${commandFor(paths, 'service install')}`);
  return notes;
}

/** Settings that were already damaged when the backup was taken must not keep its objects and keys from being restored. */
function dropDamagedSettings(dir: string): string[] {
  const readers = { 'cluster.json': () => readSettings(dir), 'skiff-server.json': () => readLaunch(dir, 'server') };
  return Object.entries(readers).flatMap(([name, read]) => {
    try {
      read();
      return [];
    } catch (error) {
      if (!(error instanceof ConfigurationError)) throw error;
      rmSync(join(dir, name));
      return `Warning: ${name} in the backup is damaged and was not restored. Start the cluster with its original flags, address ranges and node name.`;
    }
  });
}

function hostSpecificFlags({ args, cwd }: Launch): string[] {
  return [...new Set(args.map((arg) => arg.split('=', 1)[0] ?? ''))].flatMap((flag) => {
    const value = flagValue(args, flag) ?? '';
    if (/^--(node-ip|advertise-address)$/.test(flag))
      return `The settings include ${flag}=${value}; change that on another host.`;
    if (!/^--[\w-]+(file|config)$/.test(flag) || existsSync(resolve(cwd, value))) return [];
    return `Warning: ${resolve(cwd, value)} (${flag}) is not in the backup and not on this host.`;
  });
}
