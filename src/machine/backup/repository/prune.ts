// Deletes backups. A catalogue is marked as expired first and removed last, so a kill at any step leaves every listed
// backup whole, and the next run finishes the work.
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type Repository, runRestic } from '../../../node/volumes/exports.ts';
import { withOwnVolumes } from '../model/context.ts';
import {
  abandonedRepositories,
  CATALOG_TAG,
  type Catalog,
  CLUSTER_REPOSITORY,
  catalogsIn,
  clusterTag,
  EXPIRED_TAG,
  isWrittenBy,
  objectsRepositoryOf,
  parseSnapshots,
  type ResticSnapshot,
  repositoryOf,
  type Writer,
} from './catalog.ts';
import { type CommandContext, isSkippedSnapshot } from './context.ts';
import { withRepair } from './repair.ts';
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

/** On a full target, what failed runs have left of these volumes and of the objects goes at once. */
export interface Sweep {
  readonly writer: Writer;
  readonly volumes: readonly string[];
}

/** Also finishes earlier deletions. */
export async function deleteBackups(context: CommandContext, ids: readonly string[], sweep?: Sweep): Promise<void> {
  const { target, clock, paths } = context;
  const cacheDir = await withOwnVolumes(paths.localVolumes, (volumes) => volumes.makeWorkDirectory('restic-cache'));
  let isListWhole = true;
  const onMessage = (line: string) => {
    if (isSkippedSnapshot(line)) isListWhole = false;
  };
  const run = (repository: Repository, ...args: string[]) =>
    runRestic(repository, [...args, '--quiet'], { ...context, cacheDir, onMessage });
  const list = async (repository: Repository) =>
    parseSnapshots(await run(repository, 'snapshots', '--json', '--no-lock'));
  const change = (repository: Repository, ...args: string[]) =>
    withRepair(repository, context, () => run(repository, ...args));
  if (ids.length > 0) await change(target.cluster, 'tag', `--add=${EXPIRED_TAG}`, ...ids);
  const snapshots = await list(target.cluster);
  const catalogs = catalogsIn(snapshots);
  const live = catalogs.filter(({ isExpired }) => !isExpired);
  // A sweep must not take another cluster's unfinished backup for a leftover.
  const expired = catalogs.filter(
    ({ isExpired, cluster }) => isExpired && (!sweep || cluster === sweep.writer.cluster),
  );
  // restic only warns if it cannot change a tag.
  if (live.some(({ id }) => ids.includes(id))) throw new Error(`cannot write to ${target.name}`);
  const isAlone = sweep && live.every((one) => one.cluster !== sweep.writer.cluster || isWrittenBy(one, sweep.writer));
  // Data without a catalogue never gets too old while a catalogue cannot be read, and is at once if nobody else writes.
  const now = isListWhole ? clock.now() + (isAlone ? UNFINISHED_MS : 0) : 0;
  const [abandoned, inUse] = [abandonedRepositories(live), new Set(live.flatMap(repositoriesOf))];
  const failures = new Map<string, string>();
  const prune = async (name: string, choose: (snapshots: ResticSnapshot[]) => string[]) => {
    try {
      const repository = await target.volume(name);
      const unused = choose(name === CLUSTER_REPOSITORY ? snapshots : await list(repository));
      // Repacking needs room, and in a damaged repository it could lose what can still be read.
      const limit = sweep ? ['--max-repack-size=0'] : [];
      const mayPrune = !(abandoned.has(name) && inUse.has(name));
      if (unused.length > 0) await change(repository, 'forget', ...(mayPrune ? ['--prune', ...limit] : []), ...unused);
      else if (mayPrune) await change(repository, 'prune', ...limit);
    } catch (error) {
      context.signal?.throwIfAborted();
      const [, id] = /<snapshot\/(\w+)>.*invalid data/.exec(messageOf(error)) ?? [];
      const remedy = id ? `; restic cannot delete a damaged snapshot, so remove the file snapshots/${id}* there` : '';
      if (!isMissing(error)) failures.set(name, `${name}: ${messageOf(error)}${remedy}`);
    }
  };
  const affected = [...expired, ...live.filter((one) => sweep && isWrittenBy(one, sweep.writer))];
  for (const name of new Set([
    ...affected.flatMap(({ volumes }) => volumes.map(repositoryOf)),
    ...(sweep?.volumes ?? []),
  ]))
    await prune(name, (all) => unusedOfVolume(name, all, { live, expired }, now));
  const clusters = new Set((sweep ? [sweep.writer] : expired).map(({ cluster }) => clusterTag(cluster)));
  const isData = ({ tags }: ResticSnapshot) => !tags.includes(CATALOG_TAG) && tags.some((tag) => clusters.has(tag));
  const parts = (catalogs: readonly Catalog[]) => catalogs.flatMap(({ archive, objects }) => [archive, objects]);
  const unusedData = (all: ResticSnapshot[]) => unusedSnapshots(all.filter(isData), parts(live), parts(expired), now);
  for (const name of new Set(affected.map(objectsRepositoryOf)))
    if (name !== CLUSTER_REPOSITORY) await prune(name, unusedData);
  const done = expired.filter((one) => !repositoriesOf(one).some((name) => failures.has(name)));
  await prune(CLUSTER_REPOSITORY, (all) => [...unusedData(all), ...done.map(({ id }) => id)]);
  if (failures.size > 0) throw new Error([...failures.values()].join('; '));
}

const repositoriesOf = (backup: Catalog) => [objectsRepositoryOf(backup), ...backup.volumes.map(repositoryOf)];
