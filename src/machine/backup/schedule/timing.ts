// When the next scheduled backup is due. No I/O.
import type { BackupStatus } from '../../../kube/api/contracts/backup-status.ts';
import type { Schedule } from '../../../kube/api/helpers/cron-schedule.ts';

export const FIRST_RETRY_MS = 300_000;
/** For the backup itself, which may take hours. */
const MAX_ALLOWANCE_MS = 12 * 3_600_000;
const MIN_ALLOWANCE_MS = 300_000;
/** Enough to meet the weekend of an hourly schedule. */
const SAMPLES = 200;

/**
 * The first backup is due at once, and so is one that was missed. After a failure, the wait doubles with each attempt,
 * up to the next scheduled time.
 */
export function nextBackupAt(schedule: Schedule | undefined, status: BackupStatus | undefined, now: number): number {
  if (!schedule) return Number.POSITIVE_INFINITY;
  if (status?.scheduled) {
    // A manual run postpones nothing. After one that failed, or that may follow a repair, the schedule tries soon.
    const { target, maxAgeSeconds, since, scheduled, failure = scheduled.failure, lastAttempt = since } = status;
    const due = nextBackupAt(schedule, { target, maxAgeSeconds, since, ...scheduled }, now);
    return failure === undefined ? due : Math.min(due, Date.parse(lastAttempt) + FIRST_RETRY_MS);
  }
  const [succeeded, attempted] = [Date.parse(status?.lastSuccess ?? ''), Date.parse(status?.lastAttempt ?? '')];
  const after = (time: number) => schedule.next(time) ?? Number.POSITIVE_INFINITY;
  // A record from a clock that was far ahead must not stop the backups.
  if (!status || Number.isNaN(attempted) || attempted > now + FIRST_RETRY_MS) return now;
  if (status.failure === undefined) return after(attempted);
  const failingSince = Number.isNaN(succeeded) ? Date.parse(status.since) : after(succeeded);
  return Math.min(after(attempted), attempted + Math.max(FIRST_RETRY_MS, attempted - failingSince));
}

/** The age at which the last good backup is overdue: the schedule's longest gap, and time for a backup. */
export function maxAgeSeconds(schedule: Schedule | undefined, now: number): number {
  if (!schedule) return 0;
  let longest = 0;
  for (let time = schedule.next(now), i = 0; time !== undefined && i < SAMPLES; i++) {
    const next = schedule.next(time);
    longest = Math.max(longest, (next ?? time) - time);
    time = next;
  }
  return Math.round((longest + Math.min(Math.max(longest / 2, MIN_ALLOWANCE_MS), MAX_ALLOWANCE_MS)) / 1000);
}
