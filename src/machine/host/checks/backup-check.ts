import {
  ARCHIVE_SCHEDULE_PREFIX,
  BACKUP_STATUS,
  type BackupStatus,
  backupProblem,
  describeLastBackup,
  describeTarget,
  SERVER_GONE,
} from '../../../kube/api/contracts/backup-status.ts';
import { humanDuration } from '../../../kube/schema/scalars/duration.ts';
import type { CheckResult } from '../../../lib/check-result.ts';

/** One check for each schedule. They only warn, because the cluster itself works. */
export function checkBackups(
  statuses: ReadonlyMap<string, BackupStatus>,
  logsCommand: string,
  now: number,
): CheckResult[] {
  return [...statuses].map(([name, status]) => {
    const problem = backupProblem(status, now);
    const message = `to ${describeTarget(name, status)}: ${describeLastBackup(status, now)}${describeVerified(status, now)}`;
    if (problem === undefined) return { name: 'backups', healthy: true, message };
    const warning = remedyFor(name, status, logsCommand);
    return { name: 'backups', healthy: true, message: `${message}, and ${problem}`, warning };
  });
}

const describeVerified = ({ lastVerified }: BackupStatus, now: number): string =>
  lastVerified
    ? ` (one was last proven readable ${humanDuration(Math.max(now - Date.parse(lastVerified), 0))} ago)`
    : '';

function remedyFor(name: string, { failure }: BackupStatus, logsCommand: string): string {
  if (failure === SERVER_GONE) {
    // The name of a ConfigMap's key needs no quoting.
    const forget = `kubectl -n ${BACKUP_STATUS.namespace} patch configmap ${BACKUP_STATUS.name} -p '{"data":{"${name}":null}}'`;
    return `Nothing backs up this cluster. Schedule backups on another server, or do without them: ${forget}`;
  }
  return name.startsWith(ARCHIVE_SCHEDULE_PREFIX)
    ? `Check that disk. The server tries again by itself; see its log on that machine: ${logsCommand}`
    : `Check the target, and see the server's log: ${logsCommand}`;
}
