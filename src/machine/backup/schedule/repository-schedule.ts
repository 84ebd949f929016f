// A server's part: it starts `skiff backups run` when a backup is due. Every server does, and a Lease lets one work.
// The server itself never touches the target, so no fault there can block it.
import { untilThawed } from '../../../control-plane/store/lmdb/lock-page.ts';
import { REPOSITORY_SCHEDULE } from '../../../kube/api/contracts/backup-status.ts';
import {
  declareBackupSchedule,
  readBackupStatuses,
  recordBackupResult,
  removeBackupSchedule,
} from '../../../kube/client/backup-status.ts';
import type { Client } from '../../../kube/client/client.ts';
import { SyncLoop, type SyncLoopContext } from '../../../kube/client/sync-loop.ts';
import type { Running } from '../../../kube/component-base/component.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { runProgram } from '../../../lib/process/run.ts';
import { clusterPaths } from '../../data-dir/paths.ts';
import { DEFAULT_SCHEDULE, parseBackupSchedule, parseLocation } from '../../settings/server/backup-values.ts';
import { skiffCommandLine } from '../../supervisor/launch-record.ts';
import type { RepositoryFlags } from '../repository/config.ts';
import { FIRST_RETRY_MS, maxAgeSeconds, nextBackupAt } from './timing.ts';

/** Lets the nodes connect after a start. */
const START_DELAY_MS = 30_000;
/** The wall clock may step, and another server may die during its backup. */
const RECHECK_MS = 60_000;
const MAX_RUN_MS = 7 * 24 * 3_600_000;
/** The command runs the pods' after-hooks when it is told to end. */
const GRACE_MS = 5000;

export interface ScheduleOptions extends SyncLoopContext {
  readonly flags: RepositoryFlags;
  readonly client: Client;
  /** Takes a backup if it is still due. It rejects only if it could not record the result. */
  readonly run: (signal: AbortSignal) => Promise<void>;
}

export function startRepositorySchedule(options: ScheduleOptions): Running {
  const { flags, client, run, clock } = options;
  const stopped = new AbortController();
  const schedule = parseBackupSchedule(flags.backupSchedule || DEFAULT_SCHEDULE);
  const target = flags.backupRepository && parseLocation(flags.backupRepository).text;
  const read = async () => (await readBackupStatuses(client)).get(REPOSITORY_SCHEDULE);
  const declaration = target && { target, maxAgeSeconds: maxAgeSeconds(schedule, clock.now()) };
  const notBefore = clock.now() + START_DELAY_MS;
  const loop = new SyncLoop('the backup schedule', options, async () => {
    if (!declaration) return void (await removeBackupSchedule(client, REPOSITORY_SCHEDULE));
    await declareBackupSchedule(client, REPOSITORY_SCHEDULE, declaration, clock.now());
    const before = await read();
    const waitMs = Math.max(nextBackupAt(schedule, before, clock.now()), notBefore) - clock.now();
    if (waitMs > 0) return Math.min(waitMs, RECHECK_MS);
    await run(stopped.signal).catch(async (error: unknown) => {
      if (!stopped.signal.aborted)
        await recordBackupResult(client, REPOSITORY_SCHEDULE, { failure: messageOf(error) }, clock.now());
    });
    const after = await read();
    if (after?.lastAttempt === before?.lastAttempt) return RECHECK_MS;
    if (after?.failure === undefined) return 0;
    options.log.error({ error: after.failure }, 'scheduled backup failed');
    // The fault may be this server's, so another one gets the first retry.
    const retryMs = nextBackupAt(schedule, after, clock.now()) - clock.now();
    return retryMs < FIRST_RETRY_MS - RECHECK_MS ? Math.max(retryMs, 0) : retryMs + RECHECK_MS;
  });
  loop.trigger();
  return {
    stop() {
      stopped.abort();
      return loop.stop();
    },
  };
}

export async function runBackupCommand(dataDir: string, signal: AbortSignal): Promise<void> {
  await untilThawed(clusterPaths(dataDir).database);
  const [program, ...args] = skiffCommandLine(['backups', 'run', `--data-dir=${dataDir}`, '--if-due']);
  const limits = { timeoutMs: MAX_RUN_MS, gracePeriodMs: GRACE_MS };
  const outcome = await runProgram(program, args, { cwd: '/', signal, ...limits });
  if (outcome.code !== 0) throw new Error(outcome.stderr || `the backup was ended by ${outcome.signal}`);
}
