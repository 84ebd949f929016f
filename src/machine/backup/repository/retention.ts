// Which backups a cluster keeps. `restic forget` cannot decide that, because it takes every snapshot for good. No I/O.
import type { KeepRule } from '../../settings/server/backup-values.ts';
import { isGood } from '../model/backup.ts';
import { type Catalog, isWrittenBy, type Writer } from './catalog.ts';

/** In the server's time zone. A week starts on Monday. */
function periodOf(period: KeepRule['period'], { id, startedAt }: Catalog): string {
  const time = new Date(startedAt);
  if (period === 'last') return id;
  if (period === 'weekly') time.setDate(time.getDate() - ((time.getDay() + 6) % 7));
  const length = { yearly: 1, monthly: 2, weekly: 3, daily: 3, hourly: 4 }[period];
  return [time.getFullYear(), time.getMonth(), time.getDate(), time.getHours()].slice(0, length).join();
}

/** The newest backup in each of the last periods that have one. */
const keptBy = (rules: readonly KeepRule[], backups: readonly Catalog[]): Catalog[] =>
  rules.flatMap(({ period, count }) =>
    [...Map.groupBy(backups, (one) => periodOf(period, one)).values()]
      .slice(0, count)
      .flatMap((some) => some.slice(0, 1)),
  );

/**
 * `all` is newest first. The rules also apply to the good backups and to the scheduled ones by themselves, so no other
 * kind displaces those. Each volume keeps its last consistent copy.
 */
export function unwantedBackups(all: readonly Catalog[], writer: Writer, rules: readonly KeepRule[]): Catalog[] {
  const own = all.filter((one) => !one.isExpired && isWrittenBy(one, writer));
  const scheduled = own.filter(({ isManual }) => !isManual);
  const kinds = [own, scheduled, own.filter(isGood), scheduled.filter(isGood)];
  const lastConsistent = (own[0]?.volumes ?? []).map(({ directory }) =>
    own.find(({ volumes }) => volumes.some((one) => one.directory === directory && one.isConsistent)),
  );
  const kept = new Set([...kinds.flatMap((backups) => keptBy(rules, backups)), ...lastConsistent]);
  return own.filter((one) => !kept.has(one));
}
