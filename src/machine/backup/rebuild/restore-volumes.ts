// Stages the volumes of a backup: those of this machine in place, and the others for the server to send.

import { randomUUID } from 'node:crypto';
import { existsSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync } from '../../../lib/fs/make-directory.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import type { Progress } from '../../../lib/progress.ts';
import { PENDING_DIR, PENDING_ID_FILE } from '../../../node/volumes/exports.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import type { Entry } from '../archive/archive.ts';
import type { BackupContents, BackupReader } from '../archive/reader.ts';
import type { Staging } from '../archive/staging.ts';
import { readStoredVolumes } from '../archive/stored-volumes.ts';
import { unpackVolumes } from '../archive/unpack-volumes.ts';
import { unpackStreams } from '../archive/volume-streams.ts';
import { isSameMachine, type Machines, type Placement, placeVolumes } from './volume-placement.ts';

export interface VolumeRestore {
  readonly paths: ClusterPaths;
  readonly reader: BackupReader;
  readonly contents: BackupContents;
  readonly staging: Staging;
  /** Printed at the end. */
  readonly notes: string[];
}

/** A volume whose data is not in the archive, but in a backup repository. */
export interface OutsideVolume {
  readonly name: string;
  readonly node: string;
  /** Whether it was on the machine that took the backup. */
  readonly isLocal: boolean;
  /** Creates `dir`/NAME. An image that is still to be sent to its node stays an exported stream. */
  unpack(dir: string, isPending: boolean): Promise<void>;
  /** Called after `unpack` has failed. If it is true, the restore goes on without the volume. */
  isLost?(): Promise<boolean>;
}

export interface StagedVolumes {
  readonly here: ReadonlySet<string>;
  readonly pending: ReadonlySet<string>;
  /** Ties the pending volumes to the restored store. Undefined without any. */
  readonly pendingId: string | undefined;
}

/** Without `machines`, this machine takes the place of the one that took the backup. */
export async function stageVolumes(
  restore: VolumeRestore,
  machines: Machines | undefined,
  progress: Progress,
  outside: readonly OutsideVolume[] = [],
): Promise<StagedVolumes> {
  const { paths, reader, contents, staging, notes } = restore;
  const { here, sent, stray } = await place(restore, machines);
  const skipped = stray.filter((name) => existsSync(join(paths.localVolumes, name)));
  const staysHere = ({ node, isLocal }: OutsideVolume) => (machines ? machines.target.includes(node) : isLocal);
  const leaving = outside.filter((one) => !staysHere(one)).map(({ name, node }) => [name, node] as const);
  const pending = new Map([...contents.remoteVolumes, ...sent, ...leaving]);
  const local = () => staging.directory('volumes');
  const pendingDir = () => join(local(), PENDING_DIR);
  if (pending.size > 0) makeDirectorySync(pendingDir(), 0o700);
  if (contents.volumes.length > 0) {
    let count = 0;
    await progress.step('Restore local volumes', (detail) =>
      unpackVolumes(without(skipped, reader.volumeEntries()), local(), () => detail(`${++count} files`)),
    );
    for (const name of sent.keys())
      if (existsSync(join(local(), name))) renameSync(join(local(), name), join(pendingDir(), name));
  }
  if (contents.hasStreams) {
    const targets = { local, pending: pendingDir, isPending: (name: string) => pending.has(name) };
    await progress.step('Restore sized volumes and those of other machines', (detail) =>
      unpackStreams(reader.streamEntries(), [...contents.truncated, ...skipped], targets, detail),
    );
  }
  for (const volume of outside) {
    const isPending = pending.has(volume.name);
    const dir = isPending ? pendingDir() : local();
    await progress
      .step(`Restore ${volume.name}`, () => volume.unpack(dir, isPending))
      .catch(async (error: unknown) => {
        if (!(await volume.isLost?.())) throw error;
        await removeTree(join(dir, volume.name));
        pending.delete(volume.name);
        if (pending.size === 0) await removeTree(pendingDir());
      });
  }
  for (const name of stray) {
    const outcome = skipped.includes(name) ? 'this machine keeps its own' : `it is unpacked in ${paths.localVolumes}`;
    notes.push(`Warning: no PersistentVolume uses the copy of ${name} that ${machines?.source[0]} had; ${outcome}.`);
  }
  const staged = {
    here: new Set([...here, ...outside.filter(staysHere).map(({ name }) => name)]),
    pending: new Set(pending.keys()),
  };
  if (pending.size === 0) return { ...staged, pendingId: undefined };
  const pendingId = randomUUID();
  replaceFile(join(pendingDir(), PENDING_ID_FILE), pendingId);
  notes.push(
    `Once it runs, the server sends their volumes to ${[...new Set(pending.values())].join(', ')}, and restarts the pods that use them. Follow that with: ${commandFor(paths, 'volume list')}`,
    `If one of those machines is lost, send its volumes to another node: ${commandFor(paths, 'volume move --from LOST --to OTHER')}`,
  );
  return { ...staged, pendingId };
}

async function place({ reader, contents }: VolumeRestore, machines: Machines | undefined): Promise<Placement> {
  const { volumes, gaps } = contents;
  if (!machines || isSameMachine(machines) || volumes.length === 0)
    return { here: volumes, sent: new Map(), stray: [] };
  return placeVolumes(volumes, await readStoredVolumes(reader.records()), machines, gaps.length > 0);
}

async function* without(names: readonly string[], entries: AsyncIterable<Entry>): AsyncIterable<Entry> {
  for await (const entry of entries) if (!names.includes(entry.name.split('/', 2)[1] ?? '')) yield entry;
}
