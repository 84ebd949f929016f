import type { Clock } from '../../../lib/async/clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import type { BackupFlags, ScheduleContext } from './start-schedule.ts';

export type { BackupFlags };

export function checkBackupFlags(flags: BackupFlags): void {
  const { backupInterval, backupRetention, backupDir } = flags;
  if (backupInterval === undefined && (backupRetention ?? backupDir) !== undefined) {
    throw new ConfigurationError('--backup-dir and --backup-retention need --backup-interval');
  }
  if (backupInterval && backupInterval < 1000) throw new ConfigurationError('--backup-interval must be at least 1s');
}

export async function checkBackupDirectory(flags: BackupFlags, paths: ClusterPaths, clock: Clock): Promise<void> {
  if (flags.backupInterval) await (await import('./start-schedule.ts')).checkNewDirectory(flags, paths, clock);
}

/** Loads the backup code only where the flags ask for it. */
export async function startScheduledBackups(
  flags: BackupFlags,
  paths: ClusterPaths,
  context: ScheduleContext,
): Promise<{ stop(): Promise<void> } | undefined> {
  if (!(flags.backupInterval || flags.backupRecipient?.length || flags.backupRecipientsFile?.length)) return undefined;
  const { readRecipients } = await import('../archive/recipients.ts');
  // Also without a schedule: a wrong key must not first be noticed by an upgrade.
  const encrypted = (await readRecipients(flags)) !== undefined;
  if (!flags.backupInterval) return undefined;
  await checkBackupDirectory(flags, paths, context.clock);
  const { startSchedule } = await import('./start-schedule.ts');
  return startSchedule(flags, paths, { intervalMs: flags.backupInterval, encrypted }, context);
}
