// What `skiff config diff` shows and `skiff config apply` does.

import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import {
  changedNames,
  changesBetween,
  describeValues,
  editedFiles,
  entriesFor,
  inTime,
  isShared,
  readRecord,
  startedEntries,
  storedEntries,
  valuesIn,
  withSharedStore,
} from '../../cluster-settings/exports.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import { allFlags, type ClusterSettings, type RequestedSettings, resolveSettings } from '../../data-dir/settings.ts';
import { readMember } from '../../ha/etcd/exports.ts';
import type { Component } from '../../settings/model/flags.ts';
import { components, hasValue, overrideFlags, type StoredFlags } from '../../settings/model/flags.ts';
import { SettingValues } from '../../settings/values.ts';
import { type Installation, launchOf, valuesOf } from '../../supervisor/installation.ts';
import { componentState } from '../../supervisor/supervision.ts';
import { hasUnit } from '../../supervisor/systemd.ts';
import { checkServerSettings } from '../setup/check-server.ts';
import { requireLiveChange, whyNewPods } from '../setup/live-change.ts';
import { agentArgs } from '../setup/recorded-flags.ts';
import { optionalFlags, requireInstallation } from './current.ts';
import { flagsAfter, keptWithoutKey, withResets } from './declared.ts';

export interface Difference {
  readonly name: string;
  readonly from: string;
  readonly to: string;
  /** The machines that it changes. */
  readonly where: string;
}

export interface Declared {
  readonly settings: RequestedSettings;
  readonly etcdFlags: readonly string[];
  readonly ha: boolean;
  readonly service: boolean;
  readonly etcdPort: number | undefined;
  /** `up` follows, which itself refuses what needs new pods. */
  readonly isApplied?: boolean;
  readonly join: { readonly role: Component } | undefined;
}

export interface Plan extends Declared {
  readonly differences: readonly Difference[];
  /** What a reader of the differences would not expect. */
  readonly notes: readonly string[];
}

const HERE = 'this machine';

/** Changes nothing. Throws a ConfigurationError for what cannot be changed. */
export async function planConfig(dataDir: string, file: Declared): Promise<Plan> {
  const installation = requireInstallation(dataDir);
  const { paths, settings: stored } = installation;
  const before = optionalFlags(installation);
  const settings = {
    ...file.settings,
    serverFlags: withResets('server', before.serverFlags, file.settings.serverFlags ?? []),
    agentFlags: withResets('agent', before.agentFlags, file.settings.agentFlags ?? []),
  };
  const after = flagsAfter(before, settings);
  const states = await Promise.all(installation.components.map((component) => componentState(paths, component)));
  const running = states.some(({ mode }) => mode !== 'stopped');
  const next = stored && resolveSettings(stored, settings, { running, stopCommand: commandFor(paths, 'down') });
  const identity =
    stored && next ? compare(identityOf(stored), identityOf(next)) : agentIdentityChanges(installation, settings);
  if (running) await requireLiveChange(paths, before, after);
  const newPods = running && whyNewPods(paths, allFlags({ ...stored, ...before }), allFlags({ ...next, ...after }));
  if (stored && next && states[0]?.mode !== 'stopped') await checkServerSettings(paths, stored, next);
  const storedEtcd = readMember(paths)?.flags ?? [];
  const etcdFlags = withResets('etcd', storedEtcd, file.etcdFlags);
  const own = (flags: readonly string[]) => flags.filter((flag) => !isShared(new SettingValues([flag]).names[0] ?? ''));
  const shared = stored ? await clusterDifferences(installation, stored, after) : [];
  const differences = [
    ...shared,
    ...identity,
    ...machineChanges(installation, file),
    ...compare(own(before.serverFlags), own(after.serverFlags)).map((one) =>
      one.name === 'secrets-encryption' ? { ...one, where: 'all servers' } : one,
    ),
    ...compare(before.agentFlags, after.agentFlags),
    ...compare(storedEtcd, overrideFlags(storedEtcd, etcdFlags).filter(hasValue), 'etcd-flag '),
    ...components.flatMap((component) =>
      editedFiles(paths, component, new SettingValues(after[`${component}Flags`]), { samePathsOnly: true })
        .filter(({ name }) => !shared.some((one) => one.name === name))
        .map(({ name, paths }) => ({ name, from: paths.join(', '), to: 'its new content', where: HERE })),
    ),
  ];
  return {
    ...file,
    settings,
    etcdFlags,
    differences,
    notes: [...notesOn(before, file.settings), ...(newPods && !file.isApplied ? [newPods] : [])],
  };
}

/** The keys of `skiff up` that are no settings. A file can only turn these on. */
function machineChanges({ paths, components: running }: Installation, file: Declared): Difference[] {
  const member = readMember(paths);
  const hasEtcdKeys = file.etcdFlags.length > 0 || file.etcdPort !== undefined;
  if (hasEtcdKeys && !member && !file.ha && file.join?.role !== 'server')
    throw new ConfigurationError(
      'etcd-port and etcd-flag are for the etcd that Skiff runs on a server: add "ha: true" there.',
    );
  const role = running.includes('server') ? 'server' : 'agent';
  const hasService = running.every((component) => hasUnit(paths, component));
  const rows = [
    ['role', role, file.join?.role ?? role],
    ['ha', String(member !== undefined), String(member !== undefined || file.ha)],
    ['service', String(hasService), String(hasService || file.service)],
    ['etcd-port', String(member?.port ?? 'the default'), String(file.etcdPort ?? member?.port ?? 'the default')],
  ] as const;
  return rows.filter(([, from, to]) => from !== to).map(([name, from, to]) => ({ name, from, to, where: HERE }));
}

const identityOf = ({ securePort, nodeName, nodeIp, nodeCidr, workers = [] }: ClusterSettings): string[] =>
  Object.entries({
    'secure-port': securePort,
    'node-name': nodeName,
    'node-ip': nodeIp,
    'node-cidr': nodeCidr,
    nodes: workers.length + 1,
  }).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));

function agentIdentityChanges(installation: Installation, asked: RequestedSettings): Difference[] {
  const after = agentArgs(launchOf(installation, 'agent').args, { ...asked, agentFlags: [] });
  return compare(valuesOf(installation, 'agent').flags, SettingValues.fromArgs(after).flags);
}

function compare(before: readonly string[], after: readonly string[], prefix = ''): Difference[] {
  const [old, next] = [new SettingValues(before), new SettingValues(after)];
  const shown = (values: SettingValues, name: string) =>
    describeValues((values.byName.get(name) ?? []).map((text) => ({ text })));
  return [...new Set([...old.names, ...next.names])]
    .map((name) => ({ name: prefix + name, from: shown(old, name), to: shown(next, name), where: HERE }))
    .filter(({ from, to }) => from !== to);
}

/** Against the cluster's record, which this server may lag behind, and against each server's exceptions. */
async function clusterDifferences({ paths }: Installation, stored: ClusterSettings, after: StoredFlags) {
  const isRunning = (await componentState(paths, 'server')).mode !== 'stopped';
  const record = isRunning
    ? await withSharedStore(paths, async (store) => store && inTime(readRecord(store)))
    : undefined;
  const current = record ?? { settings: startedEntries(paths, stored.serverFlags), exceptions: [] };
  const wanted = storedEntries(paths, after.serverFlags);
  const difference = (name: string, entries: typeof wanted, where: string): Difference => {
    const [from, to] = [describeValues(valuesIn(entries, name)), describeValues(valuesIn(wanted, name))];
    return { name, from, to: from === to ? 'its new content' : to, where };
  };
  const machines = (name: string) =>
    changesBetween(current.settings, wanted).some((one) => one.name === name && one.change !== 'restart')
      ? 'all machines'
      : 'all servers';
  return [
    ...changedNames(current.settings, wanted).map((name) => difference(name, [...current.settings], machines(name))),
    ...current.exceptions
      .filter(({ name, server }) => changedNames(entriesFor(current, server), wanted).includes(name))
      .map((exception) => difference(exception.name, [exception], exception.server)),
  ];
}

function notesOn(stored: StoredFlags, file: StoredFlags): string[] {
  const [old, given] = [new SettingValues(stored.serverFlags), new SettingValues(file.serverFlags?.filter(hasValue))];
  return Object.entries(keptWithoutKey).flatMap(([name, note]) =>
    old.byName.has(name) && !given.byName.has(name) ? note : [],
  );
}
