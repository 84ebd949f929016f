// The restic repositories as a destination.
import { messageOf } from '../../../lib/errors/message-of.ts';
import { describeSize } from '../model/backup.ts';
import {
  abandonedRepositories,
  backupsOf,
  type Catalog,
  objectsRepositoryOf,
  repositoryOf,
  shortId,
  type Writer,
} from '../repository/catalog.ts';
import { type ClusterContext, type CommandContext, listCatalogs, withCluster } from '../repository/context.ts';
import { requireOutside } from '../repository/prepare.ts';
import { deleteBackups } from '../repository/prune.ts';
import { readBack } from '../repository/read-back.ts';
import { fillReserve, withReserve } from '../repository/reserve.ts';
import { takeBackup } from '../repository/take-backup.ts';
import { type Destination, markDamage, type Run, type Written } from './destination.ts';
import { repositoryPlan } from './flags.ts';

const partOf: Destination['partOf'] = (backup, volume) => (volume ? repositoryOf(volume) : objectsRepositoryOf(backup));

export function repositoryDestination(opened: CommandContext): Destination {
  const { target, flags } = opened;
  // Each call of restic costs half a second.
  let listed: Catalog[] | undefined;
  let writer: Writer | undefined;
  return {
    plan: repositoryPlan(target.name, flags),
    partOf,
    writer: async () => writer ?? withCluster(opened, async (cluster) => cluster),
    async list(damaged = []) {
      listed = await listCatalogs(opened);
      const live = listed.filter(({ isExpired }) => !isExpired);
      const known = [...damaged, ...abandonedRepositories(live)];
      return live.map((backup) => markDamage(backup, partOf, known));
    },
    write: (base, run) =>
      withCluster({ ...opened, ...base }, (cluster) => {
        writer = cluster;
        return write(cluster, run);
      }),
    async remove(base, ids, sweep) {
      if (ids.length > 0 || sweep || listed?.some(({ isExpired }) => isExpired)) {
        const context = { ...opened, ...base };
        await withReserve(target.name, async () =>
          deleteBackups(context, ids, sweep && { volumes: sweep, writer: await this.writer() }),
        );
      } else await fillReserve(target.name);
    },
  };
}

async function write(context: ClusterContext, { isManual, status }: Run): Promise<Written> {
  const { target, progress } = context;
  const list = async () => backupsOf(await listCatalogs(context), context);
  const run = { damaged: status?.damaged ?? [], isManual: isManual || undefined };
  // Later, a missing repository is a disk that is not mounted, and a new one there would hide that.
  if (status?.lastSuccess === undefined) {
    // `skiff up` takes the setting without the checks of `skiff backup setup`.
    requireOutside(context.paths, target.name);
    await target.create(target.cluster);
  }
  const { backup, addedBytes, gaps, inconsistencies, warnings } = await takeBackup(context, {
    ...run,
    previous: list(),
  });
  const id = shortId(backup.id);
  progress.say(
    `Wrote the backup ${id} to ${target.name}: the objects and ${backup.volumes.length} volumes, with ${describeSize(addedBytes)} of new data.`,
  );
  const { verification, problems } = await readBack(context, backup, status, gaps).catch((error: unknown) => {
    context.signal?.throwIfAborted();
    return { verification: undefined, problems: [`it cannot be read back: ${messageOf(error)}`] };
  });
  return { id, gaps: [...gaps.values()], problems: [...problems, ...inconsistencies], warnings, verification };
}
