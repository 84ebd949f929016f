import { type Command, Option } from 'commander';
import { printable } from '../../../kube/component-base/cli/printable.ts';
import { table } from '../../../kube/component-base/cli/table.ts';
import { outputOption } from '../../../kube/component-base/cli/values.ts';
import { addSourceFlags, checkSource, clusterCommand, type Flags, isFileName, refuseFlags } from './flags.ts';
import { withTarget } from './run.ts';

export const listCommand = (): Command =>
  addSourceFlags(clusterCommand('list', 'List the backups, or the volumes of one').addOption(outputOption()))
    .argument('[backup]', 'An ID or a file')
    .action((id: string | undefined, flags: Flags & { readonly output: string }, command: Command) => {
      checkSource(command, isFileName(id) ? id : undefined);
      return withTarget(flags, async (commands, context) => {
        const { json, rows, notes } = await commands.listBackups(context, id);
        console.log(
          flags.output === 'json' ? JSON.stringify(json, null, 2) : printable([table(rows), ...notes].join('\n')),
        );
      });
    });

export function verifyCommand(): Command {
  const command = clusterCommand('verify', 'Restore a backup aside, one volume at a time, and delete the copies')
    .argument('[backup]', 'An ID or a file (default: the newest backup)')
    .option('--scratch-dir <dir>', 'With room for the largest volume (default: DATA_DIR/volumes, or else /var/tmp)')
    .addOption(new Option('--backup <id>').hideHelp());
  return addSourceFlags(command).action(
    (id: string | undefined, flags: Flags & { readonly backup?: string; readonly scratchDir?: string }) => {
      if (id !== undefined) refuseFlags(command, ['backup'], 'names a second backup: give one');
      checkSource(command, isFileName(id) ? id : undefined);
      return withTarget(flags, (commands, context) =>
        commands.verifyBackup(context, id ?? flags.backup, flags.scratchDir),
      );
    },
  );
}

export const deleteCommand = (): Command =>
  clusterCommand('delete', 'Delete backups, and the data that only they have')
    .argument('<id...>', 'Backups')
    .action(prune);

/** Without IDs, it applies the retention. */
export const prune = (ids: readonly string[], flags: Flags): Promise<void> =>
  withTarget(flags, (commands, context) =>
    commands.withCluster(context, (cluster) => commands.pruneBackups(cluster, ids)),
  );
