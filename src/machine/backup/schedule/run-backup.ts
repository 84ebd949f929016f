// `skiff backups run`: a backup, the retention, and the record of both.
import { type BackupStatus, REPOSITORY_SCHEDULE } from '../../../kube/api/contracts/backup-status.ts';
import {
  type BackupResult,
  declareBackupSchedule,
  readBackupStatuses,
  recordBackupResult,
} from '../../../kube/client/backup-status.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { DEFAULT_KEEP, DEFAULT_SCHEDULE, parseBackupSchedule } from '../../settings/server/backup-values.ts';
import { TAKEOVER_MS, withRepositoryLock } from '../model/lock.ts';
import { backupsOf, shortId } from '../repository/catalog.ts';
import { type ClusterContext, listCatalogs } from '../repository/context.ts';
import { describeSize } from '../repository/describe.ts';
import { requireOutside } from '../repository/prepare.ts';
import { applyRetention } from '../repository/prune.ts';
import { readBack } from '../repository/read-back.ts';
import { despiteStaleLocks } from '../repository/stale-locks.ts';
import { takeBackup } from '../repository/take-backup.ts';
import { isMissing } from '../repository/target.ts';
import { maxAgeSeconds, nextBackupAt } from './timing.ts';

/** With `ifDue` it may do nothing, and a failure is only recorded. */
export async function runBackup(outer: ClusterContext, ifDue: boolean): Promise<void> {
  const { client, clock, flags, target, progress } = outer;
  const schedule = parseBackupSchedule(flags.backupSchedule || DEFAULT_SCHEDULE);
  const result = await withRepositoryLock(outer, ifDue ? TAKEOVER_MS : Number.POSITIVE_INFINITY, async (signal) => {
    const declaration = { target: target.name, maxAgeSeconds: maxAgeSeconds(schedule, clock.now()) };
    await declareBackupSchedule(client, REPOSITORY_SCHEDULE, declaration, clock.now());
    const status = (await readBackupStatuses(client)).get(REPOSITORY_SCHEDULE);
    if (ifDue && nextBackupAt(schedule, status, clock.now()) > clock.now()) return undefined;
    const outcome = await backUpAndPrune({ ...outer, signal }, status, ifDue).catch((error: unknown): BackupResult => {
      // It is no fault of the target, and is due again at the next start.
      outer.signal?.throwIfAborted();
      return { failure: messageOf(error) };
    });
    await recordBackupResult(client, REPOSITORY_SCHEDULE, outcome, clock.now());
    return outcome;
  });
  for (const warning of result?.warnings ?? []) progress.say(`Warning: ${warning}.`);
  if (result?.failure !== undefined && !ifDue) throw new Error(result.failure);
}

async function backUpAndPrune(
  context: ClusterContext,
  status: BackupStatus | undefined,
  isScheduled: boolean,
): Promise<BackupResult> {
  const { target, flags, progress } = context;
  const list = async () => backupsOf(await listCatalogs(context), context);
  const run = { damaged: status?.damaged ?? [], isManual: !isScheduled || undefined };
  // Later, a missing repository is a disk that is not mounted, and a new one there would hide that.
  if (status?.lastSuccess === undefined) {
    // `skiff up` takes the setting without the checks of `skiff backups setup`.
    requireOutside(context.paths, target.name);
    await target.create(target.cluster);
  }
  const taken = await despiteStaleLocks(target.cluster, context, () =>
    takeBackup(context, { ...run, previous: list() }),
  ).catch(async (error: unknown) => {
    // The parts fail side by side, and this one explains a wrong password or a missing repository.
    if (/wrong password/.test(messageOf(error)) || isMissing(error)) await list();
    throw error;
  });
  const { backup, addedBytes, gaps, inconsistencies } = taken;
  const { id, volumes } = backup;
  progress.say(
    `Wrote the backup ${shortId(id)} to ${target.name}: the objects and ${volumes.length} volumes, with ${describeSize(addedBytes)} of new data.`,
  );
  const warnings = [...taken.warnings];
  const problems = [
    ...(gaps.length > 0 ? [`the backup ${shortId(id)} lacks ${gaps.join('; ')}`] : []),
    ...inconsistencies,
  ];
  try {
    await readBack(context, backup, status);
  } catch (error) {
    context.signal?.throwIfAborted();
    // An old backup may be the only one that can be read, so none is deleted.
    return { failure: [messageOf(error), ...problems].join('; '), warnings };
  }
  try {
    const count = await applyRetention(context, flags.backupKeep || DEFAULT_KEEP, id);
    if (count > 0) progress.say(`Deleted ${count} old backups.`);
  } catch (error) {
    warnings.push(`old backups were not all deleted: ${messageOf(error)}`);
  }
  return { failure: problems.join('; ') || undefined, warnings };
}
