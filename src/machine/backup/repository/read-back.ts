// Finds damage in the repositories, and records it so that the next backup avoids it.
import { REPOSITORY_SCHEDULE, type Verification } from '../../../kube/api/contracts/backup-status.ts';
import { recordVerification } from '../../../kube/client/backup-status.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { runRestic } from '../../../node/volumes/exports.ts';
import { type Catalog, repositoryOf, type VolumeEntry } from './catalog.ts';
import type { ClusterContext, CommandContext } from './context.ts';
import { nextShare } from './read-back-share.ts';
import { readOwnParts } from './read-backup.ts';
import { isMissing } from './target.ts';

/** The next backup of a volume leaves its damaged repository, so only the latest names matter. */
const MAX_RECORDED = 1000;
/** Among the damaged repositories, the one with the objects and the keys. */
export const CLUSTER_REPOSITORY = 'cluster';

/** Reads all backups of the volume. Rejects if the target does not answer, which says nothing about the data. */
export async function isDamaged(context: CommandContext, entry: VolumeEntry): Promise<boolean> {
  const repository = await context.target.volume(repositoryOf(entry));
  const read = (...args: string[]) => runRestic(repository, [...args, '--no-lock', '--quiet'], context);
  try {
    await read('check', '--read-data');
    // The check does not miss a snapshot that is gone.
    const ids = (await read('list', 'snapshots')).split('\n');
    return ![entry.snapshot, entry.changes ?? []].flat().every((start) => ids.some((id) => id.startsWith(start)));
  } catch (error) {
    const isDamage = /contains errors|returned errors|damaged|invalid data|verification failed|wrong password/i;
    if (!isMissing(error) && !isDamage.test(messageOf(error))) throw error;
    // restic says the same if the connection broke off.
    await context.target.read(['cat', 'config']);
    return true;
  }
}

export const recordDamage = ({ client }: ClusterContext, names: readonly string[]): Promise<void> =>
  recordVerification(client, REPOSITORY_SCHEDULE, ({ damaged = [] }) => ({
    damaged: [...new Set([...damaged, ...names])].slice(-MAX_RECORDED),
  }));

const describeDamage = (entries: readonly VolumeEntry[]): string =>
  `the backups of ${entries.map(({ claim, directory }) => claim || directory).join(', ')} are damaged; the next backup uploads that data anew`;

/** Reads the schedule's share of a new backup, and rejects if that fails. */
export async function readBack(context: ClusterContext, backup: Catalog, status: Verification = {}): Promise<void> {
  const share = backup.isManual ? undefined : nextShare(backup.volumes, status, context.clock.now());
  if (share || status.damaged?.includes(CLUSTER_REPOSITORY))
    await readOwnParts(context, backup).catch(async (error: unknown) => {
      await recordDamage(context, [CLUSTER_REPOSITORY]);
      throw new Error(`its objects cannot be read back (${messageOf(error)}); if that lasts, set up a new repository`);
    });
  if (!share) return;
  const damaged: VolumeEntry[] = [];
  for (const entry of share.volumes) if (await isDamaged(context, entry)) damaged.push(entry);
  if (damaged.length === 0) return recordVerification(context.client, REPOSITORY_SCHEDULE, () => share.progress);
  await recordDamage(context, damaged.map(repositoryOf));
  throw new Error(describeDamage(damaged));
}
