// Deletes backups. A catalogue is marked as expired first and removed last, so a kill at any step leaves every listed
// backup whole, and the next run finishes the work.
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type Repository, runRestic } from '../../../node/volumes/exports.ts';
import { parseKeep } from '../../settings/server/backup-values.ts';
import { withOwnVolumes } from '../model/context.ts';
import {
  CATALOG_TAG,
  type Catalog,
  catalogsIn,
  clusterTag,
  EXPIRED_TAG,
  parseSnapshots,
  type ResticSnapshot,
  repositoryOf,
} from './catalog.ts';
import { type ClusterContext, type CommandContext, listCatalogs } from './context.ts';
import { unwantedBackups } from './retention.ts';
import { despiteStaleLocks } from './stale-locks.ts';
import { isMissing } from './target.ts';

/** A restored copy of the cluster may be writing to the same target. Its snapshots have no catalogue until it ends. */
const UNFINISHED_MS = 24 * 3_600_000;

/** The IDs of those snapshots that no backup needs: released by an expired one, or left by a run long ago. */
export function unusedSnapshots(
  snapshots: readonly ResticSnapshot[],
  used: readonly string[],
  released: readonly string[],
  now: number,
): string[] {
  // restic 0.14 reports only the start of a new snapshot's ID.
  const among = (ids: readonly string[], id: string) => ids.some((one) => id.startsWith(one));
  return snapshots
    .filter(({ id, time }) => !among(used, id) && (among(released, id) || now - time > UNFINISHED_MS))
    .map(({ id }) => id);
}

/** The same for one volume. What interrupted runs have left goes with its last backup, since no later deletion comes by. */
export function unusedOfVolume(
  name: string,
  snapshots: readonly ResticSnapshot[],
  { live, expired }: Readonly<Record<'live' | 'expired', readonly Catalog[]>>,
  now: number,
): string[] {
  const of = (catalogs: readonly Catalog[]) =>
    catalogs.flatMap(({ volumes }) => volumes.filter((entry) => repositoryOf(entry) === name));
  const used = of(live).flatMap(({ snapshot, changes = [] }) => [snapshot, changes].flat());
  const released = of(expired).flatMap(({ snapshot, changes = [], draft = [] }) => [snapshot, changes, draft].flat());
  if (used.length > 0) return unusedSnapshots(snapshots, used, released, now);
  // A later one may belong to a run of a restored copy.
  const last = snapshots.reduce(
    (time, one) => (released.some((id) => one.id.startsWith(id)) ? Math.max(time, one.time) : time),
    0,
  );
  return unusedSnapshots(
    snapshots,
    [],
    snapshots.filter(({ time }) => time <= last).map(({ id }) => id),
    now,
  );
}

/** Expires the backups of this cluster that the policy does not keep, but never `spared`. Returns their number. */
export async function applyRetention(context: ClusterContext, keep: string, spared?: string): Promise<number> {
  const all = await listCatalogs(context);
  const unwanted = unwantedBackups(all, context, parseKeep(keep)).map(({ id }) => id);
  const ids = unwanted.filter((id) => !(spared && id.startsWith(spared)));
  if (ids.length > 0 || all.some((one) => one.isExpired && one.cluster === context.cluster))
    await deleteBackups(context, ids);
  return ids.length;
}

/** Also finishes earlier deletions. */
export async function deleteBackups(context: CommandContext, ids: readonly string[]): Promise<void> {
  const { target, clock, paths } = context;
  const cacheDir = await withOwnVolumes(paths.localVolumes, (volumes) => volumes.makeWorkDirectory('restic-cache'));
  const run = (repository: Repository, ...args: string[]) =>
    runRestic(repository, [...args, '--quiet'], { ...context, cacheDir });
  const list = async (repository: Repository) =>
    parseSnapshots(await run(repository, 'snapshots', '--json', '--no-lock'));
  const change = (repository: Repository, ...args: string[]) =>
    despiteStaleLocks(repository, context, () => run(repository, ...args));
  if (ids.length > 0) await change(target.cluster, 'tag', `--add=${EXPIRED_TAG}`, ...ids);
  const snapshots = await list(target.cluster);
  const { true: expired = [], false: live = [] } = Object.groupBy(
    catalogsIn(snapshots),
    ({ isExpired }) => `${isExpired}`,
  );
  // restic only warns if it cannot change a tag.
  if (live.some(({ id }) => ids.includes(id))) throw new Error(`cannot write to ${target.name}`);
  const failures: string[] = [];
  const stuck = new Set<string>();
  for (const name of new Set(expired.flatMap(({ volumes }) => volumes.map(repositoryOf)))) {
    try {
      const repository = await target.volume(name);
      const unused = unusedOfVolume(name, await list(repository), { live, expired }, clock.now());
      await change(repository, ...(unused.length > 0 ? ['forget', '--prune', ...unused] : ['prune']));
    } catch (error) {
      context.signal?.throwIfAborted();
      if (isMissing(error)) continue;
      stuck.add(name);
      failures.push(`${name}: ${messageOf(error)}`);
    }
  }
  const done = expired.filter(({ volumes }) => !volumes.some((entry) => stuck.has(repositoryOf(entry))));
  const clusters = new Set(done.map(({ cluster }) => clusterTag(cluster)));
  const data = snapshots.filter(({ tags }) => !tags.includes(CATALOG_TAG) && tags.some((tag) => clusters.has(tag)));
  const parts = (catalogs: readonly Catalog[]) => catalogs.flatMap(({ archive, objects }) => [archive, objects]);
  const unused = [...unusedSnapshots(data, parts(live), parts(done), clock.now()), ...done.map(({ id }) => id)];
  if (unused.length > 0) await change(target.cluster, 'forget', '--prune', ...unused);
  if (failures.length > 0) throw new Error(failures.join('; '));
}
