// What the `skiff backups` commands load.
import { DEFAULT_KEEP } from '../settings/server/backup-values.ts';
import { chooseBackups, shortId } from './catalog.ts';
import { type ClusterContext, listCatalogs } from './context.ts';
import { withRepositoryLock } from './lock.ts';
import { applyRetention, deleteBackups } from './prune.ts';

export { openTarget, withCluster } from './context.ts';
export { listBackups } from './describe.ts';
export { prepareRepository, requireManagedServer } from './prepare.ts';
export { rebuild } from './rebuild.ts';
export { restoreMissing } from './restore-missing.ts';
export { restorePart } from './restore-part.ts';
export { runBackup } from './run-backup.ts';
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
