// Finds damage in the repositories, so that the next backup avoids it.
import type { Verification } from '../../../kube/api/contracts/backup-status.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { runRestic } from '../../../node/volumes/exports.ts';
import { type Catalog, objectsRepositoryOf, repositoryOf, type VolumeEntry } from './catalog.ts';
import type { CommandContext } from './context.ts';
import { nextShare } from './read-back-share.ts';
import { readOwnParts } from './read-backup.ts';
import { isMissing } from './target.ts';

const DAMAGE =
  /contains errors|returned errors|damaged|invalid data|verification failed|wrong password|not found in|no matching ID|cannot dump|loading tree/i;

/** Rejects if the error says nothing about the data. */
async function showsDamage(context: CommandContext, error: unknown): Promise<true> {
  if (!isMissing(error) && !DAMAGE.test(messageOf(error))) throw error;
  // restic says the same if the connection broke off.
  await context.target.read(['cat', 'config']);
  return true;
}

export const areObjectsDamaged = (context: CommandContext, backup: Catalog): Promise<boolean> =>
  readOwnParts(context, backup).then(
    () => false,
    (error: unknown) => showsDamage(context, error),
  );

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
    return showsDamage(context, error);
  }
}

/** Reads the objects of a new backup, and the schedule's share of its volumes. */
export async function readBack(
  context: CommandContext,
  backup: Catalog,
  status: Verification = {},
  gaps: ReadonlyMap<string, string> = new Map(),
): Promise<{ verification: Verification; problems: string[] }> {
  const share = backup.isManual ? undefined : nextShare(backup.volumes, status, context.clock.now());
  const titles = new Map<string, string>();
  if (await areObjectsDamaged(context, backup)) titles.set(objectsRepositoryOf(backup), 'the objects');
  // restic cannot save a volume whose last snapshot has a damaged directory, and 0.14 does not say why.
  const isSuspicious = (gap = '') => DAMAGE.test(gap) || gap.includes('"during":"archival"');
  const unsaved = backup.volumes.filter(({ directory }) => isSuspicious(gaps.get(directory)));
  for (const entry of new Set([...unsaved, ...(share?.volumes ?? [])]))
    if (await isDamaged(context, entry)) titles.set(repositoryOf(entry), entry.claim || entry.directory);
  if (titles.size === 0) return { verification: share?.progress ?? {}, problems: [] };
  const problem = `the backups of ${[...titles.values()].join(', ')} are damaged; the next backup uploads that data anew`;
  return { verification: { damaged: [...titles.keys()] }, problems: [problem] };
}
