// What the `skiff backups` commands load.
import { DEFAULT_KEEP } from '../../settings/server/backup-values.ts';
import type { Backup } from '../model/backup.ts';
import { withRepositoryLock } from '../model/lock.ts';
import { chooseBackups, shortId } from '../repository/catalog.ts';
import { type ClusterContext, listCatalogs } from '../repository/context.ts';
import { applyRetention, deleteBackups } from '../repository/prune.ts';
import { backupOf } from '../repository/source.ts';

export { rebuild } from '../rebuild/rebuild.ts';
export { openTarget, withCluster } from '../repository/context.ts';
export { listBackups } from '../repository/describe.ts';
export { prepareRepository, requireManagedServer } from '../repository/prepare.ts';
export { runBackup } from '../schedule/run-backup.ts';
export { restoreFromFile, restoreInto, undoLast } from './restore.ts';
export { verifyBackup } from './verify.ts';

/** The backups that a restore may use, best first. */
export async function candidatesFor(context: ClusterContext, id: string | undefined): Promise<Backup[]> {
  const all = await listCatalogs(context);
  const chosen = chooseBackups(all, id, context);
  if (id === undefined && all.some(({ cluster, isExpired }) => !isExpired && cluster !== chosen[0].cluster))
    context.progress.say('The repository also has backups of another cluster, which only --backup ID selects.');
  return chosen.map((catalog) => backupOf(context, catalog));
}

/** Deletes those backups, or without any what the retention does not keep. */
export async function pruneBackups(outer: ClusterContext, ids: readonly string[]): Promise<void> {
  await withRepositoryLock(outer, Number.POSITIVE_INFINITY, async (signal) => {
    const context = { ...outer, signal };
    const all = await listCatalogs(context);
    const chosen = [...new Set(ids.map((id) => chooseBackups(all, id)[0].id))];
    if (chosen.length === 0)
      return context.progress.say(
        `Deleted ${await applyRetention(context, context.flags.backupKeep || DEFAULT_KEEP)} old backups.`,
      );
    await deleteBackups(context, chosen);
    context.progress.say(`Deleted ${chosen.map(shortId).join(', ')}.`);
  });
}
