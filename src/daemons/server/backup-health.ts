// Every server exports the cluster's record of backups as metrics, and clears it of schedules that no longer exist.

import {
  ARCHIVE_SCHEDULE_PREFIX,
  archiveScheduleOf,
  BACKUP_STATUS,
  BAD_FILE,
  type BackupStatus,
  backupProblem,
  backupStatusesIn,
  isActive,
  SERVER_GONE,
} from '../../kube/api/contracts/backup-status.ts';
import { leases } from '../../kube/api/coordination/v1.gen.ts';
import { configmaps } from '../../kube/api/core/v1.gen.ts';
import type { Client } from '../../kube/client/client.ts';
import { Informer } from '../../kube/client/informer.ts';
import { SyncLoop } from '../../kube/client/sync-loop.ts';
import type { Running } from '../../kube/component-base/component.ts';
import { labelText, Values } from '../../lib/metrics.ts';
import type { Runtime } from './runtime.ts';

/** As long as a server's identity Lease lasts. */
const GONE_AFTER_MS = 3_600_000;
const RECHECK_MS = 300_000;

type Statuses = ReadonlyMap<string, BackupStatus>;

export interface BackupHealthOptions extends Pick<Runtime, 'clock' | 'log' | 'registry'> {
  readonly client: Client;
  readonly hostname: string;
  /** Whether there may be other servers. */
  readonly shared: boolean;
}

export function keepBackupHealth(options: BackupHealthOptions): Running {
  const { client, clock, log, registry } = options;
  const { namespace, name } = BACKUP_STATUS;
  const filter = { namespace, fieldSelector: `metadata.name=${name}` };
  const informer = new Informer(client.resource(configmaps), filter, { clock, log });
  const statuses = () => backupStatusesIn(informer.store.get(namespace, name));
  registry.add({ render: (lines) => renderMetrics(lines, statuses(), clock.now()) });
  const loop = new SyncLoop('the record of backups', options, () => tidy(options, statuses()));
  informer.addHandler({ onAdd: () => loop.trigger(), onUpdate: () => loop.trigger() });
  informer.start();
  return {
    stop() {
      informer.stop();
      return loop.stop();
    },
  };
}

/** A server's schedule that has ended, or whose server is gone, is forgotten if another one remains. The last one fails instead. */
async function tidy(options: BackupHealthOptions, statuses: Statuses): Promise<number | undefined> {
  const { client, clock, shared } = options;
  const { recordBackupResult, removeBackupSchedule } = await import('../../kube/client/backup-status.ts');
  const own = archiveScheduleOf(options.hostname);
  const active = [...statuses].filter(([, status]) => isActive(status)).map(([name]) => name);
  if (statuses.get(own)?.isEnded && active.length > 0) await removeBackupSchedule(client, own);
  const others = [...statuses].filter(([name]) => name.startsWith(ARCHIVE_SCHEDULE_PREFIX) && name !== own);
  if (others.length === 0) return undefined;
  const isRecent = (time = '') => shared && clock.now() - Date.parse(time) < GONE_AFTER_MS;
  const labelSelector = 'apiserver.kubernetes.io/identity=kube-apiserver';
  const present = (await client.resource(leases).list('kube-system', { labelSelector })).items
    .filter(({ spec }) => isRecent(spec.renewTime))
    .map(({ metadata }) => archiveScheduleOf(metadata.labels?.['kubernetes.io/hostname'] ?? ''));
  // A starting server declares its schedule before it has a Lease.
  const gone = others.filter(([name, one]) => !present.includes(name) && !isRecent(one.lastSuccess ?? one.since));
  for (const [name, { failure }] of gone) {
    if (active.some((one) => !gone.some(([other]) => other === one))) await removeBackupSchedule(client, name);
    else if (failure !== SERVER_GONE) await recordBackupResult(client, name, { failure: SERVER_GONE }, clock.now());
  }
  return shared ? RECHECK_MS : undefined;
}

function renderMetrics(lines: string[], statuses: Statuses, now: number): void {
  if (statuses.size === 0) return;
  const last = new Values(
    'gauge',
    'skiff_backup_last_success_timestamp_seconds',
    "[ALPHA] When a schedule's last good backup was made; 0 before the first.",
  );
  const failing = new Values(
    'gauge',
    'skiff_backup_failing',
    "[ALPHA] 1 if a schedule's last attempt failed or had warnings, or its last good backup is overdue.",
  );
  const verified = new Values(
    'gauge',
    'skiff_backup_last_verified_timestamp_seconds',
    '[ALPHA] When a backup of a schedule was last proven readable; 0 before the first time.',
  );
  const unprotected = new Values(
    'gauge',
    'skiff_backup_unprotected_volumes',
    "[ALPHA] The volumes without a good copy in a schedule's newest backup, or whose schedule has ended.",
  );
  const secondsOf = (time: string | undefined) => (time ? Date.parse(time) / 1000 : 0);
  for (const [schedule, status] of statuses) {
    const labels = labelText({ schedule });
    failing.set(labels, Number(backupProblem(status, now) !== undefined));
    if (schedule === BAD_FILE) continue;
    last.set(labels, secondsOf(status.lastSuccess));
    verified.set(labels, secondsOf(status.lastVerified));
    unprotected.set(labels, status.unprotected?.count ?? 0);
  }
  for (const family of [last, failing, verified, unprotected]) family.render(lines);
}
