// The backups of a repository as the source of a restore.

import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { isImageName } from '../../../kube/api/helpers/sized-volumes.ts';
import { IMAGE_FILE, loadVolume } from '../../../node/volumes/exports.ts';
import type { Backup, StoredVolume } from '../model/backup.ts';
import { type Catalog, loadRequestFor, repositoryOf, shortId, type VolumeEntry } from './catalog.ts';
import type { CommandContext } from './context.ts';
import { restoreOn } from './node-access.ts';
import { isDamaged } from './read-back.ts';
import { dump, notesOf, objectsOf } from './read-backup.ts';
import { withRepair } from './repair.ts';

const storedVolume = (context: CommandContext, entry: VolumeEntry): StoredVolume => ({
  ...entry,
  async load(volumes, scratch) {
    const repository = await context.target.volume(repositoryOf(entry));
    // Each try gets an empty directory.
    await withRepair(repository, context, () =>
      volumes.withScratch(async (dir) => {
        await loadVolume({ ...context, volumes, name: entry.directory, repository }, loadRequestFor(entry), dir);
        await rename(join(dir, entry.directory), join(scratch, entry.directory));
      }),
    );
  },
  ...(isImageName(entry.directory) && {
    exported: () => dump(context, repositoryOf(entry), entry.snapshot, IMAGE_FILE),
  }),
  send: async (cluster, { node, directory, workspace }) =>
    withRepair(await context.target.volume(repositoryOf(entry)), context, () =>
      restoreOn({ ...context, ...cluster }, node, directory, entry, workspace),
    ),
  isDamaged: () => isDamaged(context, entry),
});

export const backupOf = (context: CommandContext, catalog: Catalog): Backup => ({
  ...catalog,
  name: shortId(catalog.id),
  volumes: catalog.volumes.map((entry) => storedVolume(context, entry)),
  notes: () => notesOf(context, catalog),
  objects: () => objectsOf(context, catalog),
});
