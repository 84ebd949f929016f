// The flags that select a cluster: --name, --data-dir, --context and --kubeconfig.

import { type Command, Option } from 'commander';
import type { FlagSpelling } from '../../../kube/component-base/addon-cli.ts';
import { UsageError } from '../../../kube/component-base/cli/usage-error.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { selectDataDir } from '../../../machine/data-dir/cluster-name.ts';
import { resolveSymlinks } from '../../../machine/data-dir/files.ts';
import { readOwnership } from '../../../machine/data-dir/ownership-record.ts';
import { defaultDataDir } from '../../../machine/data-dir/paths.ts';
import { lineage } from './lineage.ts';

const GROUP = 'Cluster selection:';

/** These may create the cluster, so no context can select it and its name may be new. */
const CREATING = ['up', 'restore', 'service install', 'server', 'agent'];

/** These connect to registries, download sites or storage. */
const REACHING_OUT = [
  'addon',
  'backup',
  'backups',
  'compose',
  'dashboard',
  'driver',
  'federation',
  'image',
  'package',
  'restore',
];

interface Selection {
  /** Whether the action uses the context's credentials. Otherwise it needs the cluster's data directory. */
  readonly isClient: boolean;
  /** Of --context and --kubeconfig. */
  readonly prefix: string;
}

const selections = new WeakMap<Command, Selection>();
const nameFilters = new WeakMap<Command, (values: readonly string[]) => readonly string[]>();

function addContextFlags(command: Command, selection: Selection): Command {
  const { isClient, prefix } = selection;
  const context = isClient ? 'Kubeconfig context to use' : 'Kubeconfig context of a cluster on this machine';
  selections.set(command, selection);
  return command
    .addOption(new Option(`--${prefix}context <name>`, context).helpGroup(GROUP))
    .addOption(
      new Option(`--${prefix}kubeconfig <file>`, "Kubeconfig with that context (default: kubectl's)").helpGroup(GROUP),
    );
}

/** For a command that needs only the API, and so works with any cluster. Its action connects with `withCluster`. */
export function addClientFlags(command: Command, { prefix, alsoPlain }: FlagSpelling = { prefix: '' }): Command {
  command.option('--data-dir <dir>', 'Data directory', defaultDataDir);
  addContextFlags(command, { isClient: true, prefix: alsoPlain ? '' : prefix });
  for (const [flag, value] of alsoPlain ? Object.entries({ context: 'name', kubeconfig: 'file' }) : [])
    command
      .addOption(new Option(`--${prefix}${flag} <${value}>`, `The same as --${flag}`).helpGroup(GROUP))
      .on(`option:${prefix}${flag}`, (text: string) => {
        command.setOptionValueWithSource(flag, text, 'cli');
        valuesOf(command, flag).push(text);
      });
  return command;
}

/** For a command whose --name has a second meaning. `filter` returns the values that name clusters. */
export function filterClusterNames(command: Command, filter: (values: readonly string[]) => readonly string[]): void {
  nameFilters.set(command, filter);
}

/**
 * Gives the other selectors to every command that has --data-dir, and resolves them before its action.
 * An action without `addClientFlags` reads only `dataDir`.
 */
export function addClusterSelection(program: Command): void {
  const selectors = new Map<Command, () => Promise<void>>();
  const extend = (command: Command) => {
    if (findOption(command, 'data-dir')) selectors.set(command, addSelectors(command));
    command.commands.forEach(extend);
  };
  extend(program);
  // The program's hook runs before the commands' own, which may read the data directory.
  program.hook('preAction', (_, action) => selectors.get(action)?.());
  program.hook('preAction', (_, action) => useClusterProxy(action));
}

/** What a command downloads, builds or uploads for a cluster goes through that cluster's proxy. */
async function useClusterProxy(action: Command): Promise<void> {
  const name = lineage(action)[0]?.name() ?? '';
  const { dataDir = defaultDataDir, ...flags } = action.opts<Record<string, string | undefined>>();
  const hasContext = flags.context ?? flags.kubeconfig ?? flags.kubeContext;
  const isForeign = hasContext && action.getOptionValueSource('dataDir') !== 'cli';
  if (isForeign || !REACHING_OUT.includes(name)) return;
  const { applyProxySettings, readProxySettings } = await import('../../../machine/data-dir/proxy.ts');
  const settings = readProxySettings(dataDir);
  if (!settings) return;
  applyProxySettings(dataDir, settings);
  (await import('../../../machine/data-dir/proxy-exceptions.ts')).exemptCluster(dataDir);
}

const findOption = (command: Command, name: string) => command.options.find((option) => option.name() === name);

function addSelectors(command: Command): () => Promise<void> {
  const path = lineage(command).map((one) => one.name());
  const creates = CREATING.includes(path.join(' '));
  const hasOwnName = findOption(command, 'name') !== undefined;
  if (!hasOwnName) command.option('--name <cluster>', 'Name of a cluster on this machine; see "skiff list"');
  if (!creates && !selections.has(command) && !findOption(command, 'kubeconfig'))
    addContextFlags(command, { isClient: false, prefix: '' });
  const selection = selections.get(command);
  const names = valuesOf(command, 'name');
  const dirs = valuesOf(command, 'data-dir');
  const contexts = selection ? valuesOf(command, `${selection.prefix}context`) : [];
  const files = selection ? valuesOf(command, `${selection.prefix}kubeconfig`) : [];
  if (!hasOwnName) for (const flag of ['data-dir', 'name']) findOption(command, flag)?.helpGroup(GROUP);
  if (findOption(command, 'data-dir')?.hidden)
    for (const flag of ['name', 'context', 'kubeconfig']) findOption(command, flag)?.hideHelp();

  return async () => {
    // The --name of `compose run` is a container's.
    const isOfCluster = findOption(command, 'name')?.flags.endsWith('<cluster>');
    const name = single('name', isOfCluster ? (nameFilters.get(command)?.(names) ?? names) : []);
    // Stored flags of a component may repeat --data-dir.
    const given = creates ? dirs.at(-1) : single('data-dir', dirs, resolveSymlinks);
    // `up` also reads both from its --config file.
    if (creates && hasOwnName) return;
    let dataDir = name === undefined ? given : selectDataDir(name, given);
    if (!creates && name !== undefined && given !== undefined) requireNamed(name, given);
    const context = single(`${selection?.prefix}context`, contexts);
    let kubeconfig = single(`${selection?.prefix}kubeconfig`, files, resolveSymlinks);
    if (selection && (dataDir ?? context ?? kubeconfig) === undefined)
      kubeconfig = selectTestCluster(command, selection);
    if (selection && (context ?? kubeconfig) !== undefined) {
      const { dataDirOfContext } = await import('./context-cluster.ts');
      dataDir = dataDirOfContext({ ...selection, name, dataDir, context, kubeconfig });
    }
    if (dataDir !== undefined) command.setOptionValueWithSource('dataDir', dataDir, 'cli');
  };
}

/** Under `skiff test`, a command without selectors must not act on the user's default cluster. */
function selectTestCluster(command: Command, { isClient, prefix }: Selection): string | undefined {
  const kubeconfig = process.env.SKIFF_TEST_KUBECONFIG;
  if (!kubeconfig) return undefined;
  const option = findOption(command, `${prefix}kubeconfig`);
  if (!isClient || !option)
    throw new UsageError(
      'This command needs a data directory, which the cluster of "skiff test" lacks. To use another cluster, give its --name.',
    );
  command.setOptionValueWithSource(option.attributeName(), kubeconfig, 'cli');
  return kubeconfig;
}

const givenValues = new WeakMap<Command, Map<string, string[]>>();

/** Collects every value of a flag from now on. Commander keeps only the last. */
function valuesOf(command: Command, flag: string): string[] {
  const byFlag = givenValues.get(command) ?? new Map<string, string[]>();
  givenValues.set(command, byFlag);
  return getOrCreate(byFlag, flag, () => {
    const values: string[] = [];
    command.on(`option:${flag}`, (value: string) => values.push(value));
    return values;
  });
}

function single(flag: string, values: readonly string[], canonical = (value: string) => value): string | undefined {
  // Usually an unset shell variable. It must not select the default cluster.
  if (values.includes('') && /context|kubeconfig/.test(flag))
    throw new UsageError(`--${flag} is empty: give a value, or omit the flag.`);
  if (new Set(values.map(canonical)).size > 1)
    throw new UsageError(`--${flag} has several values (${values.join(', ')}): give one.`);
  return values.at(-1);
}

function requireNamed(name: string, dataDir: string): void {
  const record = readOwnership(dataDir);
  if (record && record.name !== name && resolveSymlinks(selectDataDir(name, undefined)) !== resolveSymlinks(dataDir))
    throw new UsageError(`The cluster in ${dataDir} is not named ${name}: omit --name or --data-dir.`);
}
