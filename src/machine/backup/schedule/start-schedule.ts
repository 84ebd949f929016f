// Connects the schedule of --backup-interval to its directory, the store and the cluster's record of backups.
import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { untilThawed } from '../../../control-plane/store/lmdb/lock-page.ts';
import type { Snapshot } from '../../../control-plane/store/snapshot.ts';
import { archiveScheduleOf } from '../../../kube/api/contracts/backup-status.ts';
import { declareBackupSchedule, readBackupStatuses, recordBackupResult } from '../../../kube/client/backup-status.ts';
import type { Client } from '../../../kube/client/client.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { originalServiceAccountKey } from '../../pki/service-account-key.ts';
import { SettingValues } from '../../settings/values.ts';
import { readLastStart } from '../../supervisor/launch-record.ts';
import { type RecipientFlags, readRecipients } from '../archive/recipients.ts';
import { readClusterFiles, streamBackup } from '../archive/writer.ts';
import { ChildDirectory } from './directory.ts';
import { runSchedule, type ScheduleRecord } from './schedule.ts';

const DEFAULT_RETENTION = 7;
const PROBE_MS = 20_000;

/** The server's flags for automatic backups. */
export interface BackupFlags extends RecipientFlags {
  /** Milliseconds; absent or 0: no scheduled backups. */
  readonly backupInterval?: number;
  readonly backupRetention?: number;
  readonly backupDir?: string;
}

export interface ScheduleContext {
  readonly snapshot: () => Promise<Snapshot>;
  /** Without it, results are only logged. */
  readonly client?: Client;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Refuses a --backup-dir that cannot be written, unless the server has run with it: a bad disk must not prevent a start. */
export async function checkNewDirectory({ backupDir }: BackupFlags, paths: ClusterPaths, clock: Clock): Promise<void> {
  if (backupDir === undefined) return;
  const dir = resolve(backupDir);
  const last = readLastStart(paths.dataDir, 'server');
  if (last && resolve(last.cwd, SettingValues.fromArgs(last.args).get('backup-dir') ?? paths.backups) === dir) return;
  await new ChildDirectory(dir, { clock, patienceMs: PROBE_MS }).probe().catch((error: unknown) => {
    throw new ConfigurationError(`cannot write backups to ${dir} (${messageOf(error)}): choose another --backup-dir`);
  });
}

export function startSchedule(
  flags: BackupFlags,
  paths: ClusterPaths,
  { intervalMs, encrypted }: { readonly intervalMs: number; readonly encrypted: boolean },
  { snapshot, client, clock, log }: ScheduleContext,
): { stop(): Promise<void> } {
  const files = readClusterFiles(paths);
  // A cluster that is created after a reset must not prune the backups of the one before it.
  const cluster = createHash('sha256')
    .update(originalServiceAccountKey((name) => files.get(`pki/${name}`)) ?? '')
    .digest('hex')
    .slice(0, 8);
  const stopped = new AbortController();
  const running = runSchedule({
    directory: new ChildDirectory(resolve(flags.backupDir ?? paths.backups), {
      clock,
      signal: stopped.signal,
      untilForkable: () => untilThawed(paths.database),
    }),
    prefix: `skiff-${hostname()}-${cluster}`,
    encrypted,
    intervalMs,
    retention: flags.backupRetention ?? DEFAULT_RETENTION,
    produce: async (output, signal) =>
      streamBackup(output, {
        snapshot,
        files: readClusterFiles(paths),
        dataDir: paths.dataDir,
        // Read for each backup, so that an edited recipients file takes effect without a restart.
        encryption: await readRecipients(flags),
        now: clock.now(),
        signal,
      }),
    record: client && recordOf(client, archiveScheduleOf(hostname()), clock),
    signal: stopped.signal,
    clock,
    log,
  });
  return {
    stop() {
      stopped.abort();
      return running;
    },
  };
}

export const recordOf = (client: Client, name: string, clock: Clock): ScheduleRecord => ({
  read: async () => (await readBackupStatuses(client)).get(name),
  declare: (schedule) => declareBackupSchedule(client, name, schedule, clock.now()),
  record: (result, time) => recordBackupResult(client, name, result, time),
});
