import { access, constants } from 'node:fs/promises';
import { ImageStore } from '../../kubelet/containerd/image-store.ts';
import { CriClient } from '../../kubelet/cri/client.ts';
import { type ImageSummary, listImages, removeImage } from '../../kubelet/images/inventory.ts';
import { type LoadResult, loadImage } from '../../kubelet/images/load.ts';
import { ConfigurationError } from '../../utils/configuration-error.ts';
import { isErrno } from '../../utils/errno.ts';
import { clusterPaths } from '../data-dir/paths.ts';

export interface NodeImages {
  load(file: string, name: string | undefined): Promise<LoadResult>;
  list(): Promise<ImageSummary[]>;
  remove(reference: string, force: boolean): Promise<string[]>;
}

/** Connects to the containerd of this machine's node for the duration of `use`. */
export async function withNodeImages(dataDir: string, use: (images: NodeImages) => Promise<void>): Promise<void> {
  const { socket, dir } = clusterPaths(dataDir).containerd;
  const clients = { cri: new CriClient(socket), store: new ImageStore(socket) };
  try {
    await access(socket, constants.W_OK)
      .then(() => clients.cri.version())
      .catch((error: unknown) => Promise.reject(new ConfigurationError(whyUnreachable(error))));
    await use({
      load: (file, name) => loadImage({ socket, dataDir: dir }, file, name),
      list: () => listImages(clients),
      remove: (reference, force) => removeImage(clients, reference, force),
    });
  } finally {
    clients.cri.close();
    clients.store.close();
  }
}

function whyUnreachable(error: unknown): string {
  if (isErrno(error, 'ENOENT')) return 'No node runs on this machine: start one with "skiff up" first.';
  if (isErrno(error, 'EACCES')) return "Only root can manage the node's images: try again with sudo.";
  return 'containerd does not answer: see "skiff status".';
}
