// The backups of a repository as the source of a restore.
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { dumpArguments, IMAGE_FILE, loadVolume, streamRestic } from '../../../node/volumes/exports.ts';
import type { Backup, StoredVolume } from '../model/backup.ts';
import { type Catalog, loadRequestFor, repositoryOf, shortId, type VolumeEntry } from './catalog.ts';
import type { CommandContext } from './context.ts';
import { restoreOn } from './node-access.ts';
import { isDamaged } from './read-back.ts';
import { notesOf, objectsOf } from './read-backup.ts';

const storedVolume = (context: CommandContext, entry: VolumeEntry): StoredVolume => ({
  ...entry,
  async load(volumes, scratch) {
    const repository = await context.target.volume(repositoryOf(entry));
    await loadVolume({ ...context, volumes, name: entry.directory, repository }, loadRequestFor(entry), scratch);
  },
  ...(isImageName(entry.directory) && {
    async *exported() {
      const repository = await context.target.volume(repositoryOf(entry));
      yield* streamRestic(repository, dumpArguments(entry.snapshot, IMAGE_FILE), context);
    },
  }),
  send: (cluster, { node, directory, workspace }) =>
    restoreOn({ ...context, ...cluster }, node, directory, entry, workspace),
  isDamaged: () => isDamaged(context, entry),
});

export const backupOf = (context: CommandContext, catalog: Catalog): Backup => ({
  ...catalog,
  name: shortId(catalog.id),
  volumes: catalog.volumes.map((entry) => storedVolume(context, entry)),
  notes: () => notesOf(context, catalog),
  objects: () => objectsOf(context, catalog),
});
