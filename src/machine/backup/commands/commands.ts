// What the `skiff backup` and `skiff restore` commands load.
import type { Backup } from '../model/backup.ts';
import { chooseBackups } from '../repository/catalog.ts';
import { type ClusterContext, listCatalogs } from '../repository/context.ts';
import { backupOf } from '../repository/source.ts';
import { repositoryDestination } from '../schedule/repository.ts';
import { recordingDamage } from './damage.ts';

export { rebuild } from '../rebuild/rebuild.ts';
export { openTarget, withCluster } from '../repository/context.ts';
export { prepareRepository, requireManagedServer } from '../repository/prepare.ts';
export { runScheduled } from '../schedule/scheduled-command.ts';
export { createBackup, createFile, deleteFiles, forgetRepository, pruneBackups } from './change.ts';
export { listBackups } from './list.ts';
export { restoreFromFile, restoreInto, undoLast } from './restore.ts';
export { verifyBackup } from './verify.ts';

/** The backups that a restore may use, best first. */
export async function candidatesFor(context: ClusterContext, id: string | undefined): Promise<Backup[]> {
  const all = await listCatalogs(context);
  const chosen = chooseBackups(all, id, context);
  if (id === undefined && all.some(({ cluster, isExpired }) => !isExpired && cluster !== chosen[0].cluster))
    context.progress.say('The repository also has backups of another cluster, which only --backup ID selects.');
  return chosen.map((catalog) =>
    recordingDamage(context, repositoryDestination(context), catalog.id, backupOf(context, catalog)),
  );
}
