// `skiff backups list`.
import { formatSize } from '../../../kube/api/helpers/sized-volumes.ts';
import { ageOf } from '../model/backup.ts';
import { chooseBackups, repositoryOf, shortId, type VolumeEntry } from './catalog.ts';
import { type CommandContext, listCatalogs } from './context.ts';
import { notesOf } from './read-backup.ts';

export const describeSize = (bytes: number): string =>
  bytes < 2 ** 20 ? `${Math.ceil(bytes / 1024)}Ki` : formatSize(bytes);

export interface Listing {
  readonly json: unknown;
  readonly rows: readonly (readonly string[])[];
  readonly notes: readonly string[];
}

/** All backups, or the volumes of one. */
export async function listBackups(context: CommandContext, id: string | undefined): Promise<Listing> {
  const [all, now] = [await listCatalogs(context), context.clock.now()];
  if (id !== undefined) {
    const [backup] = chooseBackups(all, id);
    const notes = await notesOf(context, backup);
    const rows = backup.volumes.map(({ claim, directory, node, bytes, takenAt, isConsistent }) => [
      ...[claim || '-', directory, node, describeSize(bytes), ageOf(takenAt, now), isConsistent ? 'yes' : 'no'],
    ]);
    for (const { claim, directory, node } of backup.leftOut)
      rows.push([claim || '-', directory, node, 'opted out', '-', '-']);
    return {
      json: { ...backup, notes },
      rows: [['CLAIM', 'VOLUME', 'NODE', 'SIZE', 'AGE', 'CONSISTENT'], ...rows],
      notes,
    };
  }
  const live = all.filter(({ isExpired }) => !isExpired);
  // A volume leaves a repository only because of damage.
  const left = new Set(
    live.flatMap(({ volumes }) =>
      volumes.flatMap(({ directory, generation }) =>
        generation ? repositoryOf({ directory, generation: generation - 1 }) : [],
      ),
    ),
  );
  const stateOf = (gaps: number, volumes: readonly VolumeEntry[]) =>
    Object.entries({
      'not read': gaps,
      inconsistent: volumes.filter(({ isConsistent }) => !isConsistent).length,
      'possibly damaged': volumes.filter((entry) => left.has(repositoryOf(entry))).length,
    }).flatMap(([state, count]) => (count > 0 ? `${count} ${state}` : []));
  const rows = live.map(({ id, startedAt, cluster, restore, volumes, gaps }) => [
    ...[
      shortId(id),
      startedAt,
      ageOf(startedAt, now),
      [cluster, restore ?? []].flat().map(shortId).join('/'),
      String(volumes.length),
    ],
    describeSize(volumes.reduce((sum, { bytes }) => sum + bytes, 0)),
    stateOf(gaps, volumes).join(', ') || 'complete',
  ]);
  return { json: live, rows: [['ID', 'TIME', 'AGE', 'CLUSTER', 'VOLUMES', 'SIZE', 'STATE'], ...rows], notes: [] };
}
