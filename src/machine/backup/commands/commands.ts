// What the `skiff backups` commands load.
import { DEFAULT_KEEP } from '../../settings/server/backup-values.ts';
import { chooseBackups, shortId } from '../repository/catalog.ts';
import { type ClusterContext, listCatalogs } from '../repository/context.ts';
import { applyRetention, deleteBackups } from '../repository/prune.ts';
import { withRepositoryLock } from '../schedule/lock.ts';

export { rebuild } from '../rebuild/rebuild.ts';
export { openTarget, withCluster } from '../repository/context.ts';
export { listBackups } from '../repository/describe.ts';
export { prepareRepository, requireManagedServer } from '../repository/prepare.ts';
export { restoreMissing } from '../restore/restore-missing.ts';
export { restorePart } from '../restore/restore-part.ts';
export { runBackup } from '../schedule/run-backup.ts';
export { verifyBackup } from './verify.ts';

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
