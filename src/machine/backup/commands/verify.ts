// `skiff backups verify`: restores a backup aside, one volume at a time, and deletes the copies.
import { existsSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { REPOSITORY_SCHEDULE } from '../../../kube/api/contracts/backup-status.ts';
import { recordBackupResult, recordVerification } from '../../../kube/client/backup-status.ts';
import { formatTime } from '../../../kube/schema/scalars/time.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { silentProgress } from '../../../lib/progress.ts';
import { loadVolume } from '../../../node/volumes/exports.ts';
import { describeAge, isGood } from '../model/backup.ts';
import { withOwnVolumes } from '../model/context.ts';
import { restore } from '../rebuild/restore.ts';
import { loadRequestFor, repositoryOf, shortId } from '../repository/catalog.ts';
import { type ClusterContext, type CommandContext, chooseBackup, withCluster } from '../repository/context.ts';
import { describeSize } from '../repository/describe.ts';
import { CLUSTER_REPOSITORY, isDamaged, recordDamage } from '../repository/read-back.ts';
import { verifiedAt } from '../repository/read-back-share.ts';
import { notesOf, objectsOf, withArchive } from '../repository/read-backup.ts';

export async function verifyBackup(
  context: CommandContext,
  id: string | undefined,
  dir: string | undefined,
): Promise<void> {
  const { progress, clock, signal, target, paths } = context;
  const isServer = existsSync(paths.adminKubeconfig);
  const scratchDir =
    dir === undefined && isServer
      ? paths.localVolumes
      : await mkdtemp(join(resolve(dir ?? '/var/tmp'), 'skiff-verify-'));
  await using _scratch = {
    [Symbol.asyncDispose]: async () => (scratchDir === paths.localVolumes ? undefined : removeTree(scratchDir)),
  };
  const backup = await chooseBackup(context, id);
  progress.say(`Verifying the backup ${shortId(backup.id)} from ${describeAge(backup.startedAt, clock.now())}.`);
  const [failures, startedAt]: [string[], string] = [[], formatTime(clock.now())];
  const check = (title: string, work: () => Promise<unknown>) =>
    progress.step(`Restore ${title}`, work).then(
      () => true,
      (error: unknown) => {
        signal?.throwIfAborted();
        failures.push(`${title}: ${messageOf(error)}`);
        return false;
      },
    );
  await check('the store and the keys', () =>
    withArchive(context, backup, (file) =>
      restore({ file, dataDir: paths.dataDir, progress: silentProgress, clock, signal, verifyOnly: true }),
    ),
  );
  await check('the objects', async () => {
    for await (const _ of objectsOf(context, backup));
  });
  const damaged = failures.length > 0 ? [CLUSTER_REPOSITORY] : [];
  // restic checks each piece against its hash as it reads it.
  for (const entry of backup.volumes) {
    const { claim, directory: name, bytes } = entry;
    const isRestored = await check(`${claim || name} (${describeSize(bytes)})`, async () => {
      const repository = await target.volume(repositoryOf(entry));
      await withOwnVolumes(scratchDir, (volumes) =>
        volumes.withScratch((scratch) =>
          loadVolume({ ...context, volumes, name, repository }, loadRequestFor(entry), scratch),
        ),
      );
    });
    // The failure may also be this machine's, such as a full disk.
    if (!isRestored && (await isDamaged(context, entry).catch(() => false))) damaged.push(repositoryOf(entry));
  }
  const record = async (cluster: ClusterContext) => {
    if (failures.length === 0 && id === undefined)
      await recordVerification(cluster.client, REPOSITORY_SCHEDULE, () => verifiedAt(startedAt));
    if (damaged.length === 0) return;
    await recordDamage(cluster, damaged);
    const failure = `the backup ${shortId(backup.id)} cannot be restored: ${failures.join('; ')}`;
    await recordBackupResult(cluster.client, REPOSITORY_SCHEDULE, { failure }, clock.now());
  };
  if (context.flags.backupRepository)
    await withCluster(context, record).catch((error: unknown) =>
      progress.say(`Warning: the result is not recorded in the cluster: ${messageOf(error)}`),
    );
  for (const note of await notesOf(context, backup)) progress.say(note);
  if (failures.length > 0)
    throw new Error(`these parts of the backup ${shortId(backup.id)} were not restored:\n  ${failures.join('\n  ')}`);
  if (backup.gaps > 0)
    throw new Error(`what the backup ${shortId(backup.id)} has can be restored, but it is incomplete`);
  progress.say(
    `The backup ${shortId(backup.id)} can be restored${isGood(backup) ? '' : ', but not all of its volumes are crash consistent'}.`,
  );
}
