// Which backup restores a whole cluster if the user names none. No I/O.
import { isGood } from '../model/backup.ts';
import type { Contents } from '../repository/catalog.ts';

/** A much older backup is the greater loss, and a restored cluster that is alone for this long is no drill. */
const MAX_SETBACK_MS = 3 * 86_400_000;

/**
 * Sorts backups that come newest first, so that the original's precede a drill's, and good ones precede worse ones.
 * `ownRestore` is the last restore of the data directory, whose cluster is the one to bring back.
 */
export function bestFirst<T extends Contents>(backups: readonly T[], ownRestore: string | undefined): T[] {
  const since = Date.parse(backups[0]?.startedAt ?? '') - MAX_SETBACK_MS;
  const recent = backups.filter(({ startedAt }) => Date.parse(startedAt) >= since);
  const writers = [...(ownRestore ? [ownRestore] : []), undefined, ...backups.map(({ restore }) => restore).reverse()];
  const rank = (backup: T) => 2 * writers.indexOf(backup.restore) + Number(!isGood(backup));
  return [...new Set([...recent.sort((a, b) => rank(a) - rank(b)), ...backups])];
}
