import * as v from 'valibot';
import { strings, trueOrAbsent, validateJson } from '../../../lib/validate.ts';
import { humanDuration } from '../../schema/scalars/duration.ts';
import type { ConfigMap } from '../core/v1.gen.ts';

/** The ConfigMap with one key for each schedule, whose value is a BackupStatus in JSON. */
export const BACKUP_STATUS = { namespace: 'kube-system', name: 'skiff-backup-status' } as const;

export const REPOSITORY_SCHEDULE = 'repository';
/** Not a schedule: it exists from an incomplete or inconsistent `skiff backup create FILE` until a good one. */
export const BAD_FILE = 'file';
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
  /** The restic repositories or files in which damage was found. */
  readonly damaged?: readonly string[];
  /** The volumes of which the newest backup has no good copy. Only the first few are named. */
  readonly unprotected?: { readonly count: number; readonly names: readonly string[] };
}

export interface Attempts {
  readonly lastSuccess?: string;
  readonly lastAttempt?: string;
  /** Why the last attempt failed. */
  readonly failure?: string;
}

/** Times are in RFC 3339. */
export interface BackupStatus extends Verification, Attempts {
  /** Where the backups go. It has no credentials. */
  readonly target: string;
  /** The last good backup is overdue at this age. 0 if the schedule is off. */
  readonly maxAgeSeconds: number;
  /** When the schedule got this target. */
  readonly since: string;
  /** The schedule's own attempts, while the last one was manual. */
  readonly scheduled?: Attempts;
  /** The settings lost the schedule, although nobody turned it off. */
  readonly isEnded?: true;
  /** What the last attempt lacks. */
  readonly warnings?: readonly string[];
}

/** By schedule. A damaged record counts as a failed schedule, until its next attempt replaces it. */
export function backupStatusesIn(map: ConfigMap | undefined): Map<string, BackupStatus> {
  const since = map?.metadata.creationTimestamp ?? '';
  const damaged = { target: 'an unknown target', maxAgeSeconds: 0, since, failure: 'its record is damaged' };
  return new Map(Object.entries(map?.data ?? {}).map(([name, text]) => [name, parseStatus(text) ?? damaged]));
}

const time = v.pipe(
  v.string(),
  v.check((text) => !Number.isNaN(Date.parse(text))),
);

const attempts = { lastSuccess: v.optional(time), lastAttempt: v.optional(time), failure: v.optional(v.string()) };

const statusSchema = v.object({
  target: v.string(),
  maxAgeSeconds: v.number(),
  since: time,
  ...attempts,
  scheduled: v.optional(v.object(attempts)),
  isEnded: trueOrAbsent,
  unprotected: v.optional(v.object({ count: v.number(), names: strings })),
  warnings: v.optional(strings),
  lastVerified: v.optional(time),
  verifyingSince: v.optional(time),
  verifiedUpTo: v.optional(v.string()),
  damaged: v.optional(strings),
});

function parseStatus(text: string): BackupStatus | undefined {
  try {
    return validateJson(statusSchema, text);
  } catch {
    return undefined;
  }
}

export const describeTarget = (name: string, { target }: BackupStatus): string =>
  name.startsWith(ARCHIVE_SCHEDULE_PREFIX) ? `${target} on ${name.slice(ARCHIVE_SCHEDULE_PREFIX.length)}` : target;

const ageOf = (time: string, now: number) => humanDuration(Math.max(now - Date.parse(time), 0));

export const describeLastBackup = ({ lastSuccess }: BackupStatus, now: number): string =>
  lastSuccess ? `the last good backup is ${ageOf(lastSuccess, now)} old` : 'there is no good backup yet';

export const isActive = ({ maxAgeSeconds, isEnded }: BackupStatus): boolean => maxAgeSeconds > 0 && !isEnded;

/** What is wrong with a schedule. One that hangs, or whose server is gone, reports nothing and so becomes overdue. */
export function backupProblem(status: BackupStatus, now: number): string | undefined {
  const { failure, warnings = [], scheduled = status, since, maxAgeSeconds } = status;
  if (status.isEnded) return 'the settings no longer have this schedule';
  if (failure === SERVER_GONE) return failure;
  if (failure !== undefined) return `the last attempt failed: ${failure}`;
  if (scheduled.failure !== undefined) return `the last scheduled attempt failed: ${scheduled.failure}`;
  const maxAgeMs = maxAgeSeconds * 1000;
  if (maxAgeMs > 0 && now - Date.parse(scheduled.lastSuccess ?? since) > maxAgeMs)
    return `${status.scheduled ? 'no scheduled one' : 'none'} has succeeded in the last ${humanDuration(maxAgeMs)}`;
  return warnings.length > 0 ? `the last one had warnings: ${warnings.join('; ')}` : undefined;
}

/** For `skiff status` and the dashboard, after the word "Backups". */
export function describeBackups(name: string, status: BackupStatus, now: number): string {
  const { lastVerified, maxAgeSeconds, unprotected: { count = 0, names = [] } = {} } = status;
  if (name === BAD_FILE)
    return `to ${status.target}: the last one failed ${ageOf(status.lastAttempt ?? status.since, now)} ago: ${status.failure}`;
  const proof = lastVerified ? `last proven readable ${ageOf(lastVerified, now)} ago` : 'not yet proven readable';
  const problem = backupProblem(status, now);
  return [
    `to ${describeTarget(name, status)} (${maxAgeSeconds === 0 ? 'not scheduled, ' : ''}${proof}): `,
    describeLastBackup(status, now),
    problem ? `, and ${problem}` : '',
    count > 0 ? `. Not protected: ${names.join(', ')}` : '',
    count > names.length ? ` and ${count - names.length} more` : '',
  ].join('');
}
