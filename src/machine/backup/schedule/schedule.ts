import { join } from 'node:path';
import type { BackupStatus } from '../../../kube/api/contracts/backup-status.ts';
import type { BackupResult, BackupSchedule } from '../../../kube/client/backup-status.ts';
import type { Clock } from '../../../lib/async/clock.ts';
import { within } from '../../../lib/async/hedge.ts';
import { untilAborted } from '../../../lib/async/until-aborted.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import type { Logger } from '../../../lib/log.ts';
import { fileTimestamp } from '../archive/writer.ts';
import type { BackupDirectory, Listing, Produce } from './directory.ts';

const RETRY_MS = 300_000;
/** A store that takes no writes must not hold up its own backup. */
const RECORD_WAIT_MS = 5000;
const WAS_MISSING = 'the directory was missing, and was created without the earlier backups; is its disk mounted?';

/** This schedule's entry in the cluster's record of backups. */
export interface ScheduleRecord {
  read(): Promise<BackupStatus | undefined>;
  declare(schedule: BackupSchedule): Promise<void>;
  record(result: BackupResult, time: number): Promise<void>;
}

export interface ScheduleOptions {
  readonly directory: BackupDirectory;
  /** Starts the file names. Retention counts only these files, so servers and clusters can share a directory. */
  readonly prefix: string;
  readonly encrypted?: boolean;
  readonly intervalMs: number;
  readonly retention: number;
  readonly produce: Produce;
  readonly record?: ScheduleRecord;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly log: Logger;
}

/**
 * Writes a backup whenever the newest is older than the interval, so restarts neither skip nor repeat one. Resolves after
 * the signal, and never rejects.
 */
export async function runSchedule(options: ScheduleOptions): Promise<void> {
  const { directory, prefix, intervalMs, record, signal, clock, log } = options;
  const maxAgeSeconds = Math.ceil((intervalMs + Math.max(intervalMs / 2, RETRY_MS)) / 1000);
  let lastSuccess: number | undefined;
  let unrecorded: { readonly result: BackupResult; readonly time: number } | undefined;
  let publishing: Promise<void> | undefined;
  const briefly = <T>(work: Promise<T>) => {
    const failure = (err: unknown) => void (signal.aborted || log.warn({ err }, 'cannot update the record of backups'));
    return within(clock, RECORD_WAIT_MS, untilAborted(work, signal).catch(failure));
  };
  const send = async () => {
    const latest = unrecorded;
    await record?.declare({ target: directory.path, maxAgeSeconds, lastSuccess });
    if (latest) await record?.record(latest.result, latest.time);
    if (unrecorded === latest) unrecorded = undefined;
  };
  const publish = () => {
    publishing ??= send().finally(() => {
      publishing = undefined;
    });
    return briefly(publishing);
  };

  const status = record && (await briefly(record.read()));
  const before = status?.target === directory.path ? status : undefined;
  let hadBackups = before?.lastSuccess !== undefined;
  let isFirst = true;
  /** Returns undefined if no backup was due. */
  const attempt = async (): Promise<BackupResult | undefined> => {
    const mayWait = isFirst && before?.failure === undefined;
    isFirst = false;
    const listing = await directory.list(`${prefix}-`);
    const files = backupsIn(listing, options);
    lastSuccess ??= files.findLast(({ name, time }) => time <= clock.now() && name.endsWith(extension(options)))?.time;
    if (mayWait && lastSuccess !== undefined && lastSuccess + intervalMs > clock.now()) return undefined;
    const warnings = await backUpAndPrune(options, files);
    if (listing.wasMissing && hadBackups) warnings.push(WAS_MISSING);
    [lastSuccess, hadBackups] = [clock.now(), true];
    return { warnings };
  };

  await publish();
  while (!signal.aborted) {
    const result = await attempt().catch((error: unknown): BackupResult => {
      if (!signal.aborted) log.error({ err: error, dir: directory.path }, 'scheduled backup failed');
      return { failure: messageOf(error) };
    });
    if (signal.aborted) return;
    if (result) unrecorded = { result, time: clock.now() };
    const due =
      result?.failure === undefined ? (lastSuccess ?? 0) + intervalMs : clock.now() + Math.min(intervalMs, RETRY_MS);
    // In steps, each of which repairs the record. `left` ends the wait if the clock was set back.
    for (let left = intervalMs; left > 0 && !signal.aborted; left -= RETRY_MS) {
      await publish();
      await clock.sleep(Math.max(Math.min(due - clock.now(), left, RETRY_MS), 0), signal);
      if (clock.now() >= due) break;
    }
  }
}

/** Returns warnings. The new file stays even if the clock was set back. */
async function backUpAndPrune(options: ScheduleOptions, older: readonly { name: string }[]): Promise<string[]> {
  const { directory, prefix, retention, clock, log } = options;
  const file = `${prefix}-${fileTimestamp(clock.now())}${extension(options)}`;
  await directory.write(file, options.produce);
  log.info({ file: join(directory.path, file) }, 'scheduled backup written');
  const others = older.map(({ name }) => name).filter((name) => name !== file);
  return directory.remove(others.reverse().slice(retention - 1)).then(
    () => [],
    (error: unknown) => [`older backups were not deleted: ${messageOf(error)}`],
  );
}

const extension = ({ encrypted }: ScheduleOptions) => (encrypted ? '.tar.gz.age' : '.tar.gz');

/** Oldest first. Those dated in the future by a wrong clock come before the rest, or they would displace every new one. */
function backupsIn({ names }: Listing, { prefix, clock }: ScheduleOptions): { name: string; time: number }[] {
  const stamp = /^-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)\.tar\.gz(?:\.age)?$/;
  return names
    .filter((name) => name.startsWith(prefix) && stamp.test(name.slice(prefix.length)))
    .sort()
    .map((name) => ({ name, time: Date.parse(name.slice(prefix.length).replace(stamp, '$1-$2-$3:$4:$5')) }))
    .sort((a, b) => Number(b.time > clock.now()) - Number(a.time > clock.now()));
}
