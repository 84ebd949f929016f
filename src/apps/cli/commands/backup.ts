import { Command, Option } from 'commander';
import { consoleProgress } from '../../../kube/component-base/cli/progress.ts';
import { UsageError } from '../../../kube/component-base/cli/usage-error.ts';
import { repeatedOption } from '../../../kube/component-base/cli/values.ts';
import { realClock } from '../../../lib/async/clock.ts';
import { isErrno } from '../../../lib/errors/errno.ts';
import { isError } from '../../../lib/errors/is-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type CommandOptions, loadBackup, loadBackupRestore } from '../../../machine/backup/exports.ts';
import { loadSaveCluster } from '../../../machine/backup/saved/exports.ts';
import { defaultDataDir } from '../../../machine/data-dir/paths.ts';
import { etcdSettings } from '../../../machine/settings/server/etcd.ts';
import type { EtcdFlags } from '../../../machine/state-checks/open-etcd.ts';
import { addDriverFlags } from '../flags/driver.ts';
import { optionOf } from '../flags/settings.ts';

type Flags = EtcdFlags & { readonly dataDir: string };

/** Velero's command is the singular, and its verbs must not become files with the cluster's keys. */
function notAVerb(file: string): string {
  if (!/^(setup|create|run|list|ls|get|verify|restore|prune|delete|remove|rm|disable|help)$/.test(file)) return file;
  throw new UsageError(
    `"${file}" is not taken for a file. See "skiff backups --help", or write ./${file} for a file of that name.`,
  );
}

export function backupCommand(): Command {
  const command = new Command('backup')
    .summary('Write a backup of the cluster')
    .description('Write a consistent backup of a running or stopped cluster: objects, CAs, signing keys and settings.')
    .argument(
      '<file>',
      'Archive to write (tar.gz, mode 0600); replaces an older backup. "-" is standard output',
      notAVerb,
    )
    .option('--data-dir <dir>', 'Data directory of the server', defaultDataDir)
    .option('--volumes', 'Include the local volumes and snapshots of every node')
    .option('--strict', 'With --volumes: fail instead of leaving out volumes that cannot be read')
    .addOption(repeatedOption('-r, --recipient <key>', 'Encrypt to this age public key (repeatable)'))
    .addOption(
      repeatedOption('-R, --recipients-file <file>', 'Encrypt to the age public keys in this file (repeatable)'),
    )
    .option('--passphrase-file <file>', 'Encrypt with the passphrase in this file');
  return addEtcdLocation(command, 'etcd (only to override the flags that the server last ran with):').action(
    async (file: string, flags: Flags & { readonly volumes?: boolean; readonly strict?: boolean }) => {
      if (flags.strict && !flags.volumes) throw new UsageError('--strict needs --volumes');
      const { backup } = await loadBackup();
      checkBackupFile(file, process.stdout);
      // Standard error, because scripts often discard standard output.
      const write = (options: CommandOptions) => backup({ ...options, alert: console.error });
      await run(write, file, flags, file === '-' ? process.stderr : process.stdout);
    },
  );
}

export function saveCommand(): Command {
  return new Command('save')
    .summary('Save a prepared cluster, to start copies of it')
    .description(
      'Save the objects, volumes and images of a running cluster. Pods with volumes are paused while those are read.',
    )
    .argument('<file>', 'File to write (mode 0600); replaces an older saved cluster. It contains the Secrets')
    .option('--data-dir <dir>', 'Data directory', defaultDataDir)
    .addHelpText('after', '\nExamples:\n  skiff save prepared.skiff\n  skiff up --name copy --from prepared.skiff')
    .action(async (file: string, flags: Flags) => {
      checkSavedFile(file);
      await run((await loadSaveCluster()).saveCluster, file, flags, process.stdout);
    });
}

export function checkSavedFile(file: string): void {
  if (file === '' || file === '-') throw new UsageError('name a file: a saved cluster cannot go through a pipe');
}

export function restoreCommand(): Command {
  const command = new Command('restore')
    .summary('Restore a stopped cluster from a backup')
    .description('Restore a backup into a new or stopped cluster. What it replaces is kept in DATA_DIR/rollback.')
    .argument('<file>', 'Archive written by "skiff backup". "-" is standard input')
    .option('--data-dir <dir>', 'Data directory to restore into', defaultDataDir)
    .addOption(repeatedOption('-i, --identity <file>', 'Decrypt with the age secret keys in this file (repeatable)'))
    .option('--passphrase-file <file>', 'Decrypt with the passphrase in this file')
    .option('--verify-only', 'Check the archive and change nothing')
    .addOption(
      new Option('--embedded', 'Move a data directory from etcd to the embedded store').conflicts('etcdServers'),
    );
  addDriverFlags(command, 'native on Linux, else an engine');
  return addEtcdLocation(command, 'Restore into etcd:').action(async (file: string, flags: Flags) => {
    const { restore } = await loadBackupRestore();
    checkBackupFile(file, process.stdin);
    await run(restore, file, flags, process.stdout);
  });
}

/** The server's etcd flags, without the one that only a server acts on. */
export function addEtcdLocation(command: Command, heading: string): Command {
  for (const setting of etcdSettings) {
    if (setting.name !== 'etcd-compaction-interval') command.addOption(optionOf(setting).helpGroup(heading));
  }
  return command;
}

export function checkBackupFile(file: string, stream: { readonly isTTY?: boolean }): void {
  if (file === '') throw new UsageError('name a file, or "-" for a pipe');
  if (file === '-' && stream.isTTY)
    throw new UsageError('"-" is a terminal here: use a pipe or a redirection, or name a file');
}

/** The first SIGINT or SIGTERM lets the command remove its partial files; a second one ends it at once. */
async function run(
  command: (options: CommandOptions) => Promise<void>,
  file: string,
  flags: Flags,
  messages: NodeJS.WriteStream,
): Promise<void> {
  if (!flags.etcdServers?.length && Object.keys(flags).some((name) => name.startsWith('etcd'))) {
    throw new UsageError('the --etcd-* flags need --etcd-servers with at least one URL');
  }
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupted.abort());
  try {
    await command({
      ...flags,
      file,
      progress: consoleProgress(messages),
      clock: realClock,
      signal: interrupted.signal,
    });
  } catch (error) {
    if (isError(error) && error.name === 'AbortError') throw new Error('interrupted; nothing was changed');
    throw isErrno(error, 'EACCES') ? new Error(`${messageOf(error)}: try again with sudo`) : error;
  }
}
