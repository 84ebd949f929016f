// Restores everything, through `skiff restore`.
import { existsSync } from 'node:fs';
import { chmod, mkdir, open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { fsyncPath } from '../../../lib/fs/fsync.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { dumpArguments, IMAGE_FILE, loadVolume, streamRestic, VolumeDirectory } from '../../../node/volumes/exports.ts';
import { commandFor, shellQuote } from '../../data-dir/invocation.ts';
import type { EtcdFlags } from '../../state-checks/open-etcd.ts';
import { isInitialized } from '../../state-checks/store-record.ts';
import { describeAge, type VolumePlace } from '../model/backup.ts';
import {
  chooseBackups,
  isWrittenBy,
  loadRequestFor,
  repositoryOf,
  shortId,
  type VolumeEntry,
} from '../repository/catalog.ts';
import { differingFlags } from '../repository/config.ts';
import { type CommandContext, listCatalogs, storedFlags } from '../repository/context.ts';
import { isDamaged } from '../repository/read-back.ts';
import { notesOf, withArchive } from '../repository/read-backup.ts';
import { describeLeftOut } from '../restore/left-out.ts';
import { restore } from './restore.ts';
import type { OutsideVolume } from './restore-volumes.ts';

export interface RebuildOptions extends EtcdFlags {
  readonly backup?: string;
  readonly embedded?: boolean;
  readonly overwrite?: boolean;
}

export async function rebuild(context: CommandContext, options: RebuildOptions): Promise<void> {
  const { paths, progress, clock, signal } = context;
  const isNew = !isInitialized(paths);
  if (!options.overwrite && !isNew)
    throw new ConfigurationError(
      `${paths.dataDir} has a cluster. Pass --overwrite to replace all of it; what is replaced is kept.`,
    );
  const [backup, ...older] = chooseBackups(await listCatalogs(context), options.backup);
  progress.say(`Using the backup ${shortId(backup.id)} from ${describeAge(backup.startedAt, clock.now())}.`);
  const original = backup.restore && older.find((one) => !isWrittenBy(one, backup));
  if (original)
    progress.say(
      `A restored cluster took it. If that was a drill, the last backup of another one is ${shortId(original.id)}, from ${original.startedAt}.`,
    );
  // They are no reason to give up a damaged backup.
  for (const note of await notesOf(context, backup).catch((error: unknown) => [`Warning: ${messageOf(error)}`]))
    progress.say(note);
  const lost: VolumeEntry[] = [];
  // Only a new machine is known to lack the data. Any other may still have its own, which must stay.
  const empty = backup.leftOut.filter(
    ({ directory, isLocal }) =>
      isLocal && !isImageName(directory) && isNew && !existsSync(join(paths.localVolumes, directory)),
  );
  const outsideVolumes = [
    ...backup.volumes.map((entry) => outsideVolume(context, entry, lost)),
    ...empty.map(emptyVolume),
  ];
  await withArchive(context, backup, (file) =>
    restore({ ...options, file, dataDir: paths.dataDir, progress, clock, signal, outsideVolumes }),
  );
  for (const volume of backup.leftOut)
    progress.say(
      empty.includes(volume)
        ? `The volume ${volume.claim || volume.directory} opted out of backups, and is empty.`
        : describeLeftOut(volume),
    );
  describeNextBackups(context);
  if (lost.length > 0)
    throw new Error(
      `everything was restored but ${lost.map(({ claim, directory }) => claim || directory).join(', ')}, whose copy is damaged. Its pods use the data that their node still has, or else wait.\nOnce the cluster runs, try an earlier backup: ${commandFor(paths, 'backups restore --missing --backup ID')}`,
    );
}

/** The restored settings are those of the backup. Since then the repository may have moved, or its secrets changed. */
function describeNextBackups({ paths, progress, source }: CommandContext): void {
  const restored = storedFlags(paths);
  progress.say(
    `It will add its backups to ${restored.backupRepository}. Those that are there now stay until you delete them. For a drill, start this one without them instead: ${commandFor(paths, 'backups disable')}`,
  );
  const flags = differingFlags(restored, source);
  if (flags.length > 0)
    progress.say(
      `Warning: the backup's settings differ from those that this command used, so its backups may fail. To use these, start it with: ${commandFor(paths, ['up', ...flags.map(shellQuote)].join(' '))}`,
    );
}

const emptyVolume = ({ directory: name, node, isLocal }: VolumePlace): OutsideVolume => ({
  name,
  node,
  isLocal,
  async unpack(dir) {
    await mkdir(join(dir, name));
    // As a new volume has it, whatever the umask.
    await chmod(join(dir, name), 0o777);
    fsyncPath(dir);
  },
});

function outsideVolume(context: CommandContext, entry: VolumeEntry, lost: VolumeEntry[]): OutsideVolume {
  const { directory: name, node, isLocal, snapshot, bytes } = entry;
  return {
    name,
    node,
    isLocal,
    async isLost() {
      if (!(await isDamaged(context, entry))) return false;
      lost.push(entry);
      return true;
    },
    async unpack(dir, isPending) {
      const repository = await context.target.volume(repositoryOf(entry));
      const volumes = new VolumeDirectory({ path: dir, owner: 'restore' });
      if (isPending && isImageName(name)) {
        await volumes.requireRoom(bytes);
        await using file = await open(join(dir, name), 'wx', 0o600);
        await writeFile(file, streamRestic(repository, dumpArguments(snapshot, IMAGE_FILE), context));
        await file.sync();
        return fsyncPath(dir);
      }
      await volumes
        .withScratch(async (scratch) => {
          await loadVolume({ ...context, volumes, name, repository }, loadRequestFor(entry), scratch);
          await volumes.install(join(scratch, name), name);
        })
        .finally(() => removeTree(volumes.workPath()));
    },
  };
}
