import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import { unlessErrno } from '../../../lib/errors/errno.ts';
import { boltDamage, readBucket } from '../../../lib/fs/bolt.ts';
import { imagesWithDamagedManifest, META_DB } from './damaged-manifests.ts';
import { damagedImageOf } from './layer-stamp.ts';

// Damage to containerd's databases and images, which nothing can rebuild. `dataDir` is DATA_DIR/containerd.

const SNAPSHOTTERS = ['overlayfs', 'native'].map((name) => `io.containerd.snapshotter.v1.${name}`);
const DATABASES = [META_DB, ...SNAPSHOTTERS.map((dir) => `${dir}/metadata.db`)];
/** Holds the cause, for damage that only containerd finds. */
const NOTE = 'skiff-damage';
/** Inside the root, which may be a file system of its own. */
const SET_ASIDE = 'skiff-set-aside';

const inRoot = (dataDir: string, ...names: string[]) => join(dataDir, 'root', ...names);
const namesIn = (dir: string) => unlessErrno(['ENOENT'], () => readdirSync(dir)) ?? [];
const hasContent = (file: string) => Boolean(statSync(file, { throwIfNoEntry: false })?.size);
const hasLayers = (dataDir: string, snapshotter: string) =>
  namesIn(inRoot(dataDir, snapshotter, 'snapshots')).some((name) => /^\d+$/.test(name));

export function noteDamage(dataDir: string, cause: string | undefined): void {
  if (cause === undefined) rmSync(inRoot(dataDir, NOTE), { force: true });
  else unlessErrno(['ENOSPC', 'ENOENT'], () => writeFileSync(inRoot(dataDir, NOTE), cause));
}

/** containerd would begin a new database, and then delete all layers as garbage or collide with them. */
export function lostDatabase(dataDir: string): string | undefined {
  const lost = SNAPSHOTTERS.filter((dir) => hasLayers(dataDir, dir))
    .flatMap((dir) => [META_DB, `${dir}/metadata.db`])
    .find((name) => !hasContent(inRoot(dataDir, name)));
  return lost && `${lost} is missing or empty`;
}

/** The cause, if the data is damaged. */
export function runtimeDamage(dataDir: string, isRunning: boolean): string | undefined {
  for (const name of DATABASES) {
    const cause = hasContent(inRoot(dataDir, name)) && boltDamage(inRoot(dataDir, name));
    if (cause) return `${name}: ${cause}`;
  }
  for (const dir of SNAPSHOTTERS) {
    const file = inRoot(dataDir, dir, 'metadata.db');
    const isBare = () => !hasLayers(dataDir, dir);
    // Twice, since the first layer may be on its way.
    if (hasContent(file) && isBare() && readBucket(file, 'v1', 'snapshots').size > 0 && isBare())
      return `the layers in ${dir} are missing`;
  }
  const snapshots = inRoot(dataDir, 'io.containerd.snapshotter.v1.overlayfs', 'snapshots');
  for (const name of namesIn(snapshots)) {
    const image = /^\d+$/.test(name) && damagedImageOf(join(snapshots, name));
    if (image) return `files of the image ${image} were changed or lost in ${join(snapshots, name)}`;
  }
  // The pause image is replaced instead. Each image also has its ID as a name.
  const [image] = imagesWithDamagedManifest(dataDir, (name) => name !== pauseImage && !name.startsWith('sha256:'));
  if (image) return `the manifest or configuration of the image ${image} was changed or lost`;
  if (isRunning && !existsSync(inRoot(dataDir, META_DB))) return `${META_DB} is missing`;
  return lostDatabase(dataDir) ?? unlessErrno(['ENOENT'], () => readFileSync(inRoot(dataDir, NOTE), 'utf8'));
}

/** Moves all data into a directory with the name `label`, and returns its path. No container may run. */
export function setRuntimeDataAside(dataDir: string, label: string): string {
  const target = inRoot(dataDir, SET_ASIDE, label);
  mkdirSync(target, { recursive: true, mode: 0o700 });
  noteDamage(dataDir, 'a repair was interrupted');
  for (const name of namesIn(inRoot(dataDir)))
    if (name.startsWith('io.containerd.')) renameSync(inRoot(dataDir, name), join(target, name));
  noteDamage(dataDir, undefined);
  return target;
}
