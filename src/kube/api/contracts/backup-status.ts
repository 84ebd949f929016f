// The health of every backup schedule. It is in the cluster, so that it outlives the server that wrote it.
import { Fields } from '../../../lib/json-fields.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { humanDuration } from '../../schema/scalars/duration.ts';
import type { ConfigMap } from '../core/v1.gen.ts';

/** The ConfigMap with one key for each schedule, whose value is a BackupStatus in JSON. */
export const BACKUP_STATUS = { namespace: 'kube-system', name: 'skiff-backup-status' } as const;

export const REPOSITORY_SCHEDULE = 'repository';
/** With a server's host name, the name of its --backup-interval. */
export const ARCHIVE_SCHEDULE_PREFIX = 'archive-';

export const archiveScheduleOf = (host: string): string => ARCHIVE_SCHEDULE_PREFIX + host.replace(/[^\w.-]/g, '-');

/** The failure of the cluster's last schedule, once no server runs it. */
export const SERVER_GONE = 'its server has left the cluster, or has been down for an hour';

/** What reading the backups back has shown. */
export interface Verification {
  /** All data of a backup was read without an error at this time or later. */
  readonly lastVerified?: string;
  /** When the schedule began its present round through the volumes, and the last one that it has read. */
  readonly verifyingSince?: string;
  readonly verifiedUpTo?: string;
  /** The restic repositories in which damage was found. */
  readonly damaged?: readonly string[];
}

/** Times are in RFC 3339. */
export interface BackupStatus extends Verification {
  /** Where the backups go. It has no credentials. */
  readonly target: string;
  /** The last good backup is overdue at this age. 0 if the schedule is off. */
  readonly maxAgeSeconds: number;
  /** When the schedule got this target. */
  readonly since: string;
  readonly lastSuccess?: string;
  readonly lastAttempt?: string;
  /** Why the last attempt failed. */
  readonly failure?: string;
  /** What the last attempt lacks. */
  readonly warnings?: readonly string[];
}

/** By schedule. A damaged record counts as a failed schedule, until its next attempt replaces it. */
export function backupStatusesIn(map: ConfigMap | undefined): Map<string, BackupStatus> {
  const since = map?.metadata.creationTimestamp ?? '';
  const damaged = { target: 'an unknown target', maxAgeSeconds: 0, since, failure: 'its record is damaged' };
  return new Map(Object.entries(map?.data ?? {}).map(([name, text]) => [name, parseStatus(text) ?? damaged]));
}

function parseStatus(text: string): BackupStatus | undefined {
  try {
    const fields = new Fields(jsonParse(text));
    const time = (key: string) => {
      if (Number.isNaN(Date.parse(fields.string(key)))) throw new Error(`${key} must be a time`);
      return fields.string(key);
    };
    return {
      target: fields.string('target'),
      maxAgeSeconds: fields.number('maxAgeSeconds'),
      since: time('since'),
      ...(fields.has('lastSuccess') && { lastSuccess: time('lastSuccess') }),
      ...(fields.has('lastAttempt') && { lastAttempt: time('lastAttempt') }),
      ...(fields.has('failure') && { failure: fields.string('failure') }),
      ...(fields.has('warnings') && { warnings: fields.strings('warnings') }),
      ...(fields.has('lastVerified') && { lastVerified: time('lastVerified') }),
      ...(fields.has('verifyingSince') && { verifyingSince: time('verifyingSince') }),
      ...(fields.has('verifiedUpTo') && { verifiedUpTo: fields.string('verifiedUpTo') }),
      ...(fields.has('damaged') && { damaged: fields.strings('damaged') }),
    };
  } catch {
    return undefined;
  }
}

export const describeTarget = (name: string, { target }: BackupStatus): string =>
  name.startsWith(ARCHIVE_SCHEDULE_PREFIX) ? `${target} on ${name.slice(ARCHIVE_SCHEDULE_PREFIX.length)}` : target;

export const describeLastBackup = ({ lastSuccess }: BackupStatus, now: number): string =>
  lastSuccess
    ? `the last good backup is ${humanDuration(Math.max(now - Date.parse(lastSuccess), 0))} old`
    : 'there is no good backup yet';

/** What is wrong with a schedule. One that hangs, or whose server is gone, reports nothing and so becomes overdue. */
export function backupProblem(status: BackupStatus, now: number): string | undefined {
  const { failure, warnings = [], lastSuccess, since, maxAgeSeconds } = status;
  if (failure === SERVER_GONE) return failure;
  if (failure !== undefined) return `the last attempt failed: ${failure}`;
  const maxAgeMs = maxAgeSeconds * 1000;
  if (maxAgeMs > 0 && now - Date.parse(lastSuccess ?? since) > maxAgeMs)
    return `none has succeeded in the last ${humanDuration(maxAgeMs)}`;
  return warnings.length > 0 ? `the last one had warnings: ${warnings.join('; ')}` : undefined;
}
