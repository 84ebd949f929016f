import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import type { Snapshot } from '../../control-plane/store/snapshot.ts';
import type { Clock } from '../../lib/async/clock.ts';
import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import type { Logger } from '../../lib/log.ts';
import type { ClusterPaths } from '../data-dir/paths.ts';
import { originalServiceAccountKey } from '../pki/service-account-key.ts';
import type { RecipientFlags } from './recipients.ts';

const DEFAULT_RETENTION = 7;

/** The server's flags for automatic backups. */
export interface BackupFlags extends RecipientFlags {
  /** Milliseconds; absent or 0: no scheduled backups. */
  readonly backupInterval?: number;
  readonly backupRetention?: number;
  readonly backupDir?: string;
}

export function checkBackupFlags(flags: BackupFlags): void {
  const { backupInterval, backupRetention, backupDir } = flags;
  if (backupInterval === undefined && (backupRetention ?? backupDir) !== undefined) {
    throw new ConfigurationError('--backup-dir and --backup-retention need --backup-interval');
  }
  if (backupInterval && backupInterval < 1000) throw new ConfigurationError('--backup-interval must be at least 1s');
}

/** Loads the backup code only where the flags ask for it. */
export async function startScheduledBackups(
  flags: BackupFlags,
  paths: ClusterPaths,
  { snapshot, clock, log }: { readonly snapshot: () => Promise<Snapshot>; readonly clock: Clock; readonly log: Logger },
): Promise<{ stop(): Promise<void> } | undefined> {
  if (!(flags.backupInterval || flags.backupRecipient?.length || flags.backupRecipientsFile?.length)) return undefined;
  const { readRecipients } = await import('./recipients.ts');
  // Also without a schedule: a wrong key must not first be noticed by an upgrade.
  const encrypted = (await readRecipients(flags)) !== undefined;
  if (!flags.backupInterval) return undefined;
  const { scheduleBackups } = await import('./schedule.ts');
  const { readClusterFiles, writeBackup } = await import('./writer.ts');
  const files = readClusterFiles(paths);
  // A cluster that is created after a reset must not prune the backups of the one before it.
  const cluster = createHash('sha256')
    .update(originalServiceAccountKey((name) => files.get(`pki/${name}`)) ?? '')
    .digest('hex')
    .slice(0, 8);
  return scheduleBackups({
    dir: resolve(flags.backupDir ?? paths.backups),
    prefix: `skiff-${hostname()}-${cluster}`,
    encrypted,
    intervalMs: flags.backupInterval,
    retention: flags.backupRetention ?? DEFAULT_RETENTION,
    write: async (file, signal) =>
      writeBackup(file, {
        snapshot,
        files: readClusterFiles(paths),
        dataDir: paths.dataDir,
        // Read for each backup, so that an edited recipients file takes effect without a restart.
        encryption: await readRecipients(flags),
        now: clock.now(),
        signal,
      }),
    clock,
    log,
  });
}
