import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command, Option } from 'commander';
import { loadKubeconfig } from '../../../kube/client/http/kubeconfig.ts';
import { printable } from '../../../kube/component-base/cli/printable.ts';
import { consoleProgress } from '../../../kube/component-base/cli/progress.ts';
import { table } from '../../../kube/component-base/cli/table.ts';
import { UsageError } from '../../../kube/component-base/cli/usage-error.ts';
import { outputOption } from '../../../kube/component-base/cli/values.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type Exec, loadBackupCommands, type RepositoryFlags } from '../../../machine/backup/exports.ts';
import { noClusterError } from '../../../machine/data-dir/no-cluster.ts';
import { clusterPaths } from '../../../machine/data-dir/paths.ts';
import {
  DEFAULT_KEEP,
  DEFAULT_SCHEDULE,
  parseBackupSchedule,
  parseKeep,
} from '../../../machine/settings/server/backup-values.ts';
import type { EtcdFlags } from '../../../machine/state-checks/open-etcd.ts';
import { exec } from '../../compose/exports.ts';
import { addSelectionFlags, type SelectionFlags, selectionOf } from '../flags/selection.ts';
import { addEtcdLocation } from './backup.ts';
import { dataDirOption } from './lifecycle.ts';

interface Flags {
  readonly dataDir: string;
  readonly repository?: string;
  readonly passwordFile?: string;
  readonly credentialsFile?: string;
  readonly caFile?: string;
}

interface SetupFlags extends Flags {
  readonly passwordFile: string;
  readonly schedule?: string;
  readonly keep?: string;
}

interface RestoreFlags extends Flags, EtcdFlags, SelectionFlags {
  readonly backup?: string;
  readonly lostNode?: string;
  readonly missing?: boolean;
  readonly all?: boolean;
}

const EXAMPLES = `
Examples:
  skiff backups setup /mnt/nas/skiff --password-file backup.password
  skiff backups restore --namespace shop --claim data --to-claim data-before
  skiff backups restore --missing
  skiff backups restore --all --repository /mnt/nas/skiff --password-file backup.password

For a backup in a single file, see "skiff backup".`;
const SETTINGS = ['repository', 'password-file', 'credentials-file', 'ca-file', 'schedule', 'keep'] as const;
const SELECTED = ['namespace', 'claim', 'toNamespace', 'toClaim', 'overwrite'];
const PART = ['namespace', 'claim', 'lostNode', 'missing', 'toNamespace', 'toClaim', 'toNode', 'dryRun'];

export function backupsCommand(): Command {
  const backups = new Command('backups')
    .description('Schedule incremental, encrypted backups to a directory or S3, and restore from them')
    .addHelpText('after', EXAMPLES);
  const command = (name: string, description: string) =>
    backups
      .command(name)
      .description(description)
      .option(...dataDirOption);
  const reading = (name: string, description: string) =>
    addS3Flags(
      command(name, description)
        .option('--repository <place>', "Another repository than the cluster's")
        .option('--password-file <file>', 'Its password'),
    );
  addS3Flags(command('setup', 'Create or open a repository, make it a setting of the cluster, and take a backup'))
    .argument('<repository>', 'A directory, or s3:https://HOST/BUCKET/PREFIX')
    .requiredOption('--password-file <file>', "The repository's password; created if it does not exist")
    .option('--schedule <time>', `A time of day, or a CronJob's schedule (default: ${DEFAULT_SCHEDULE})`)
    .option('--keep <counts>', `Which backups to keep (default: ${DEFAULT_KEEP})`)
    .action((repository: string, flags: SetupFlags) => setUp(backups, { ...flags, repository }));
  command('run', 'Take a backup now')
    .addOption(new Option('--if-due', "For the server's schedule").hideHelp())
    .action((flags: Flags & { readonly ifDue?: boolean }) => takeBackup(flags, flags.ifDue));
  reading('list', 'List the backups, or the volumes of one')
    .argument('[id]', 'A backup')
    .addOption(outputOption())
    .action((id: string | undefined, flags: Flags & { readonly output: string }) =>
      withTarget(flags, async (commands, context) => {
        const { json, rows, notes } = await commands.listBackups(context, id);
        console.log(
          flags.output === 'json' ? JSON.stringify(json, null, 2) : printable([table(rows), ...notes].join('\n')),
        );
      }),
    );
  const restoring = reading('restore', 'Restore a claim, namespaces, lost volumes, or everything').option(
    '--backup <id>',
    'Default: the newest that has what you select',
  );
  addSelectionFlags(restoring, 'Restore')
    .addOption(
      new Option('--missing', 'Restore the volumes that have no data, or whose node is down').conflicts(SELECTED),
    )
    .addOption(new Option('--lost-node <name>', 'The same for one node').conflicts(SELECTED).hideHelp())
    .addOption(
      new Option('--all', 'Restore everything into a new or stopped cluster, as "skiff restore" does').conflicts(PART),
    )
    .addOption(
      new Option('--embedded', 'With --all: move a data directory from etcd to the embedded store').conflicts(
        'etcdServers',
      ),
    );
  addEtcdLocation(restoring, 'With --all, restore into etcd:').action(restore);
  reading('verify', 'Restore a backup aside, one volume at a time, and delete the copies')
    .option('--backup <id>', 'Default: the newest')
    .option('--scratch-dir <dir>', 'With room for the largest volume (default: DATA_DIR/volumes, or else /var/tmp)')
    .action((flags: Flags & { readonly backup?: string; readonly scratchDir?: string }) =>
      withTarget(flags, (commands, context) => commands.verifyBackup(context, flags.backup, flags.scratchDir)),
    );
  const prune = (ids: readonly string[], flags: Flags) =>
    withTarget(flags, (commands, context) =>
      commands.withCluster(context, (cluster) => commands.pruneBackups(cluster, ids)),
    );
  command('prune', 'Delete the backups that the retention does not keep, as each run does').action((flags: Flags) =>
    prune([], flags),
  );
  command('delete', 'Delete backups, and the data that only they have').argument('<id...>', 'Backups').action(prune);
  command('disable', 'End the schedule, by way of "skiff up"; the repository stays').action(
    async ({ dataDir }: Flags) => {
      (await loadBackupCommands()).requireManagedServer({ paths: clusterPaths(dataDir) });
      await applySettings(backups, dataDir, {});
    },
  );
  return backups;
}

const addS3Flags = (command: Command): Command =>
  command
    .option('--credentials-file <file>', 'For S3: the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...')
    .option('--ca-file <file>', "The CA of the S3 server's certificate");

function repositoryFlags(flags: Flags): RepositoryFlags {
  const { repository, passwordFile, credentialsFile, caFile } = flags;
  if ([repository, passwordFile, credentialsFile, caFile].includes(''))
    throw new UsageError('a repository or file is empty: give one, or omit the flag.');
  return {
    // "sftp:host" must be refused, and not become a directory.
    backupRepository: repository && (/^[a-z0-9]+:/.test(repository) ? repository : resolve(repository)),
    backupPasswordFile: passwordFile && resolve(passwordFile),
    backupCredentialsFile: credentialsFile && resolve(credentialsFile),
    backupCaFile: caFile && resolve(caFile),
  };
}

type Commands = Awaited<ReturnType<typeof loadBackupCommands>>;
type Context = ReturnType<Commands['openTarget']>;

/** The first SIGINT or SIGTERM lets the command run the pods' hooks and remove its files; a second one ends it at once. */
async function interruptibly(
  dataDir: string,
  work: (commands: Commands, base: Parameters<Commands['openTarget']>[0]) => Promise<void>,
): Promise<void> {
  const interrupted = new AbortController();
  const stop = () =>
    interrupted.abort(new Error('interrupted; no backup or volume is damaged. Run the command again to finish'));
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
  for (const signal of signals) process.once(signal, stop);
  const base = {
    paths: clusterPaths(dataDir),
    progress: consoleProgress(),
    clock: realClock,
    signal: interrupted.signal,
  };
  try {
    await work(await loadBackupCommands(), base);
  } catch (error) {
    interrupted.signal.throwIfAborted();
    throw isErrno(error, 'EACCES') ? new Error(`${messageOf(error)}: try again with sudo`) : error;
  } finally {
    for (const signal of signals) process.off(signal, stop);
  }
}

const withTarget = (flags: Flags, work: (commands: Commands, context: Context) => Promise<void>) =>
  interruptibly(flags.dataDir, (commands, base) => work(commands, commands.openTarget(base, repositoryFlags(flags))));

/** A setting that is left out returns to its default. */
async function applySettings(
  backups: Command,
  dataDir: string,
  values: Partial<Record<(typeof SETTINGS)[number], string>>,
): Promise<void> {
  const flags = SETTINGS.map((name) => `--server-flag=backup-${name}=${values[name] ?? ''}`);
  await backups.parent?.parseAsync(['up', `--data-dir=${dataDir}`, ...flags], { from: 'user' });
}

async function setUp(backups: Command, flags: SetupFlags): Promise<void> {
  const { dataDir, schedule, keep } = flags;
  if (schedule !== undefined) parseBackupSchedule(schedule);
  if (keep !== undefined) parseKeep(keep);
  const { backupRepository = '', backupPasswordFile = '', ...s3 } = repositoryFlags(flags);
  await interruptibly(dataDir, (commands, base) =>
    commands.prepareRepository(base, { backupRepository, backupPasswordFile, ...s3 }),
  );
  const files = {
    'password-file': backupPasswordFile,
    'credentials-file': s3.backupCredentialsFile,
    'ca-file': s3.backupCaFile,
  };
  await applySettings(backups, dataDir, { repository: backupRepository, ...files, schedule, keep });
  await takeBackup({ dataDir });
}

function takeBackup(flags: Flags, ifDue = false): Promise<void> {
  const execHook: Exec = (pod, name, command, timeoutMs) => {
    const config = loadKubeconfig(clusterPaths(flags.dataDir).adminKubeconfig);
    return exec(
      config,
      { pod, container: { name } },
      { command, stderr: () => {}, signal: AbortSignal.timeout(timeoutMs) },
    );
  };
  return withTarget(flags, (commands, context) =>
    commands.withCluster(context, (cluster) => commands.runBackup(cluster, execHook, ifDue)),
  );
}

async function restore(flags: RestoreFlags): Promise<void> {
  const { lostNode, all } = flags;
  if (!flags.etcdServers?.length && Object.keys(flags).some((name) => name.startsWith('etcd')))
    throw new UsageError('the --etcd-* flags need --etcd-servers with at least one URL');
  const isNewMachine = !existsSync(flags.dataDir);
  if (isNewMachine && !all) throw noClusterError(clusterPaths(flags.dataDir));
  if (isNewMachine && !flags.repository)
    throw new UsageError('on a new machine, --all needs --repository and --password-file');
  if (all) return withTarget(flags, (commands, context) => commands.rebuild(context, flags));
  if (flags.etcdServers?.length || 'embedded' in flags)
    throw new UsageError('--embedded and the --etcd-* flags need --all');
  if (flags.missing || lostNode !== undefined)
    return withTarget(flags, (commands, context) =>
      commands.withCluster(context, async (cluster) =>
        commands.restoreMissing(cluster, await commands.candidatesFor(cluster, flags.backup), lostNode, flags),
      ),
    );
  const selection = selectionOf(flags);
  if (!selection) throw new UsageError('select what to restore with --namespace, --missing or --all');
  await withTarget(flags, (commands, context) =>
    commands.withCluster(context, async (cluster) =>
      commands.restorePart(cluster, await commands.candidatesFor(cluster, flags.backup), selection, flags),
    ),
  );
}
