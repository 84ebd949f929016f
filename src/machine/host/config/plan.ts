// What `skiff config diff` shows and `skiff config apply` does.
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
import { type ClusterSettings, type RequestedSettings, resolveSettings } from '../../data-dir/settings.ts';
import { readMember } from '../../ha/etcd/exports.ts';
import { components, hasValue, overrideFlags, type StoredFlags } from '../../settings/model/flags.ts';
import { SettingValues } from '../../settings/values.ts';
import { type Installation, launchOf, valuesOf } from '../../supervisor/installation.ts';
import { componentState } from '../../supervisor/supervision.ts';
import { requireLiveChange } from '../setup/live-change.ts';
import { agentArgs } from '../setup/recorded-flags.ts';
import { optionalFlags, requireInstallation } from './current.ts';
import { flagsAfter, withResets } from './declared.ts';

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
  const identity = stored
    ? compare(
        identityOf(stored),
        identityOf(resolveSettings(stored, settings, { running, stopCommand: commandFor(paths, 'down') })),
      )
    : agentIdentityChanges(installation, settings);
  if (running) await requireLiveChange(paths, before, after);
  const storedEtcd = readMember(paths)?.flags ?? [];
  const etcdFlags = withResets('etcd', storedEtcd, file.etcdFlags);
  const own = (flags: readonly string[]) => flags.filter((flag) => !isShared(new SettingValues([flag]).names[0] ?? ''));
  const differences = [
    ...(stored ? await clusterDifferences(installation, stored, after) : []),
    ...identity,
    ...compare(own(before.serverFlags), own(after.serverFlags)),
    ...compare(before.agentFlags, after.agentFlags),
    ...compare(storedEtcd, overrideFlags(storedEtcd, etcdFlags).filter(hasValue), 'etcd-flag '),
    ...components.flatMap((component) =>
      editedFiles(paths, component, new SettingValues(after[`${component}Flags`]), { samePathsOnly: true })
        .filter(({ name }) => component === 'agent' || !isShared(name))
        .map(({ name, paths }) => ({ name, from: paths.join(', '), to: 'its new content', where: HERE })),
    ),
  ];
  return { settings, etcdFlags, differences, notes: notesOn(before, after, paths) };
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

function notesOn(before: StoredFlags, after: StoredFlags, paths: Installation['paths']): string[] {
  const [old, next] = [new SettingValues(before.serverFlags), new SettingValues(after.serverFlags)];
  const kept = {
    'kubernetes-version': 'The cluster stays at its Kubernetes version.',
    'secrets-encryption': `Secrets stay encrypted. To end that: ${commandFor(paths, 'secrets-encrypt disable')}`,
  };
  return Object.entries(kept).flatMap(([name, note]) => (old.byName.has(name) && !next.byName.has(name) ? note : []));
}
