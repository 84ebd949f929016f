// Writes the record of contracts/backup-status.ts. `now` is in milliseconds since the epoch.
import {
  BACKUP_STATUS,
  BAD_FILE,
  type BackupStatus,
  backupStatusesIn,
  describeLastBackup,
  describeTarget,
  isActive,
  type Verification,
} from '../api/contracts/backup-status.ts';
import { type ConfigMap, configmaps, events } from '../api/core/v1.gen.ts';
import { isWriteRace, unlessNotFound } from '../api/machinery/errors.ts';
import { formatTime } from '../schema/scalars/time.ts';
import type { Client } from './client.ts';
import { truncateNote } from './event-series.ts';
import { retryOnConflict } from './retry.ts';

const { namespace, name: MAP_NAME } = BACKUP_STATUS;
/** With texts of at most 1 KiB, the failure and the warnings stay under 13 KiB. */
const MAX_WARNINGS = 10;
/** The next backup leaves a damaged repository, so only the latest names matter. */
const MAX_DAMAGED = 1000;
const RACES = { attempts: 20, retryIf: isWriteRace };

export interface BackupSchedule extends Pick<BackupStatus, 'target' | 'maxAgeSeconds'> {
  /** The time of a backup that is in the target, and that the record may not know of. */
  readonly lastSuccess?: number;
}

export interface BackupResult {
  readonly failure?: string;
  readonly warnings?: readonly string[];
  readonly isManual?: boolean;
  /** The fields that change. Its `damaged` is added to the record's. */
  readonly verification?: Verification;
}

const readMap = (client: Client) => client.resource(configmaps).get(namespace, MAP_NAME).catch(unlessNotFound);

export const readBackupStatuses = async (client: Client): Promise<Map<string, BackupStatus>> =>
  backupStatusesIn(await readMap(client));

/** Writes only if something has changed, so call it before each attempt. A new target starts without a history. */
export async function declareBackupSchedule(
  client: Client,
  name: string,
  schedule: BackupSchedule,
  now: number,
): Promise<BackupStatus | undefined> {
  const target = truncateNote(schedule.target);
  const { status } = await change(client, name, (old) => {
    const kept: BackupStatus = old?.target === target ? old : { target, maxAgeSeconds: 0, since: formatTime(now) };
    const found = schedule.lastSuccess === undefined ? '' : formatTime(schedule.lastSuccess);
    const isNewer = found > (kept.lastSuccess ?? '');
    const isTurnedOff = schedule.maxAgeSeconds === 0 && kept.maxAgeSeconds > 0;
    return {
      ...kept,
      maxAgeSeconds: schedule.maxAgeSeconds,
      isEnded: undefined,
      ...(isNewer && { lastSuccess: found }),
      ...(isTurnedOff && { failure: undefined, warnings: undefined, scheduled: undefined, unprotected: undefined }),
    };
  });
  return status;
}

function withVerification(old: BackupStatus, found: Verification = {}): BackupStatus {
  const damaged = [...new Set([...(old.damaged ?? []), ...(found.damaged ?? [])])].slice(-MAX_DAMAGED);
  return { ...old, ...found, damaged: damaged.length > 0 ? damaged : undefined };
}

export function withResult(old: BackupStatus, result: BackupResult, now: number): BackupStatus {
  const [{ failure, warnings = [] }, time] = [result, formatTime(now)];
  const more = warnings.length - MAX_WARNINGS;
  const shown = [...warnings.slice(0, MAX_WARNINGS).map(truncateNote), ...(more > 0 ? [`and ${more} more`] : [])];
  // The backup that "skiff backup setup" takes stands in for the schedule's first.
  const scheduled = old.scheduled ?? {
    lastAttempt: old.lastAttempt ?? time,
    lastSuccess: old.lastSuccess,
    failure: old.failure,
  };
  return {
    ...withVerification(old, result.verification),
    scheduled: result.isManual && isActive(old) ? scheduled : undefined,
    lastAttempt: time,
    lastSuccess: failure === undefined ? time : old.lastSuccess,
    failure: failure === undefined ? undefined : truncateNote(failure),
    warnings: shown.length > 0 ? shown : undefined,
  };
}

/** Also emits an Event. A schedule that is not declared, such as one that was just removed, gets no record. */
export async function recordBackupResult(
  client: Client,
  name: string,
  result: BackupResult,
  now: number,
): Promise<void> {
  const { map, status } = await change(client, name, (old) => old && withResult(old, result, now));
  if (!map || !status) return;
  const [{ failure, warnings }, time] = [status, formatTime(now)];
  const subject = `The backup to ${describeTarget(name, status)}`;
  const withWarnings = warnings ? `, with warnings: ${warnings.join('; ')}` : '';
  const lastGood = name === BAD_FILE ? '' : `, and ${describeLastBackup(status, now)}`;
  const [type, reason, message] =
    failure === undefined
      ? ['Normal', 'BackupSucceeded', `${subject} succeeded${withWarnings}`]
      : ['Warning', 'BackupFailed', `${subject} failed${lastGood}: ${failure}`];
  // The record has the result, so a refused Event is no failure of the caller.
  await countEvent(client, map, name, { type, reason, message: truncateNote(message) }, time).catch(() => undefined);
}

export async function recordVerification(client: Client, name: string, found: Verification): Promise<void> {
  await change(client, name, (old) => old && withVerification(old, found));
}

export async function endBackupSchedule(
  client: Client,
  name: string,
  unprotected: Verification['unprotected'],
): Promise<void> {
  await change(client, name, (old) => old && { ...old, isEnded: true, unprotected });
}

export async function removeBackupSchedule(client: Client, name: string): Promise<void> {
  await change(client, name, () => undefined);
}

function change(
  client: Client,
  name: string,
  edit: (old: BackupStatus | undefined) => BackupStatus | undefined,
): Promise<{ map: ConfigMap | undefined; status: BackupStatus | undefined }> {
  const api = client.resource(configmaps);
  return retryOnConflict(async () => {
    const map = await readMap(client);
    const old = backupStatusesIn(map).get(name);
    const status = edit(old);
    if (JSON.stringify(status) === JSON.stringify(old)) return { map, status };
    const { [name]: _, ...others } = map?.data ?? {};
    const data = status ? { ...others, [name]: JSON.stringify(status) } : others;
    const writing = map ? api.update({ ...map, data }) : api.create(namespace, { metadata: { name: MAP_NAME }, data });
    return { map: await writing, status };
  }, RACES);
}

/** A schedule has one Event for each reason, however often it runs. */
function countEvent(
  client: Client,
  about: ConfigMap,
  schedule: string,
  fields: { readonly type: string; readonly reason: string; readonly message: string },
  time: string,
): Promise<unknown> {
  const api = client.resource(events);
  const name = `${MAP_NAME}.${schedule}.${fields.reason}`.toLowerCase();
  const involvedObject = { apiVersion: 'v1', kind: 'ConfigMap', ...BACKUP_STATUS, uid: about.metadata.uid };
  const latest = { ...fields, involvedObject, lastTimestamp: time, source: { component: 'skiff-backup' } };
  return retryOnConflict(async () => {
    const old = await api.get(namespace, name).catch(unlessNotFound);
    return old
      ? api.update({ ...old, ...latest, count: (old.count ?? 0) + 1 })
      : api.create(namespace, { metadata: { name }, ...latest, firstTimestamp: time, count: 1 });
  }, RACES);
}
