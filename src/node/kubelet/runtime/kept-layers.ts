// A stop of the node removes its containers. A writable layer that is to be carried over waits in its pod's directory,
// and is deleted with that.
import { mkdir, readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { removeTree } from '../../../lib/fs/remove-tree.ts';
import type { CriClient } from '../../container-runtime/cri/client.ts';
import type { RuntimePod } from '../container/state.ts';
import { findLayer, type LayerOf, layerOf, moveLayer } from './carry-over.ts';

export interface KeptLayer {
  readonly directory: string;
  /** The ID of the image below it. */
  readonly imageId: string;
}

const layersDir = (podsDir: string, uid: string, container: string) =>
  join(podsDir, basename(uid), 'kept-layers', basename(container));

/** A layer's directory is named HASH@IMAGE_ID, so that one rename records everything. See `containerHash`. */
export async function keptLayer(
  podsDir: string,
  uid: string,
  { name, hash }: { readonly name: string; readonly hash: string },
): Promise<KeptLayer | undefined> {
  const parent = layersDir(podsDir, uid, name);
  const found = (await readdir(parent).catch(ignoreErrno('ENOENT')))?.find((one) => one.startsWith(`${hash}@`));
  if (!found) return undefined;
  return { directory: join(parent, found), imageId: decodeURIComponent(found.slice(hash.length + 1)) };
}

export const discardKeptLayer = (podsDir: string, uid: string, container: string): Promise<void> =>
  removeTree(layersDir(podsDir, uid, container));

/** Call when a pod's containers have stopped, and before they are removed. Safe to repeat. */
export async function keepLayers(
  cri: Pick<CriClient, 'endpoint' | 'listContainers'>,
  podsDir: string,
  { uid, sandboxes, containers }: RuntimePod,
  directoryOf: LayerOf = (id) => layerOf(cri.endpoint, id),
): Promise<void> {
  for (const name of new Set(sandboxes.flatMap(({ controlled = [] }) => controlled))) {
    const own = containers.filter((one) => one.name === name);
    const [newest] = own;
    if (!newest || (await keptLayer(podsDir, uid, newest))) continue;
    const same = own.filter(({ hash }) => hash === newest.hash);
    // An empty layer is kept too, for its image.
    const source = (await findLayer(same, directoryOf)) ?? (await directoryOf(newest.id));
    if (!source) continue;
    const listed = (await cri.listContainers({ podSandboxId: newest.sandboxId })).find(({ id }) => id === newest.id);
    const parent = layersDir(podsDir, uid, name);
    await removeTree(parent);
    await mkdir(parent, { recursive: true, mode: 0o700 });
    await moveLayer(source, join(parent, `${newest.hash}@${encodeURIComponent(listed?.imageRef ?? '')}`));
    // containerd measures the directory until the instance is removed.
    await mkdir(source);
  }
}
