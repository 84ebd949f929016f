import type { Client } from '../../kube/client/client.ts';
import { runBackupCommand, startRepositorySchedule } from '../../machine/backup/exports.ts';
import type { ServerConfig } from './config.ts';
import type { Runtime } from './runtime.ts';

export function startBackupSchedule(
  { flags, paths }: ServerConfig,
  client: Client,
  { manager, clock, log }: Runtime,
): void {
  const run = (signal: AbortSignal) => runBackupCommand(paths.dataDir, signal);
  manager.add(
    'backup schedule',
    startRepositorySchedule({ flags, client, run, clock, log: log.child({ component: 'backups' }) }),
  );
}
