import type { Command } from 'commander';
import { parseCount, parseWait } from '../../component-base/cli/usage-error.ts';

/** BackupFlags of the server. */
export function addBackupFlags(command: Command): Command {
  return command
    .optionsGroup('Scheduled backups:')
    .option('--backup-interval <duration>', 'Time between backups, such as 6h (default: 0, no backups)', parseWait)
    .option('--backup-retention <count>', 'Number of scheduled backups to keep (default: 7)', parseCount)
    .option('--backup-dir <dir>', 'Directory for scheduled backups (default: DATA_DIR/backups)');
}
