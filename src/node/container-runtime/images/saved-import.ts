// Imports the images that `skiff up --from` has left for a node. They are deleted last, so a crash loses none.

import { createReadStream } from 'node:fs';
import { readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pack } from 'tar-stream';
import * as v from 'valibot';
import { inParallel } from '../../../lib/async/in-parallel.ts';
import { ignoreErrno } from '../../../lib/errors/errno.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { validateJson } from '../../../lib/validate.ts';
import { blobName } from '../containerd/content-path.ts';
import { ctrImport } from './ctr-import.ts';
import { flushImages } from './flush.ts';
import type { ImageClients } from './inventory.ts';
import { untilCriSynced } from './load.ts';
import { LOADED_LABEL } from './loaded.ts';
import { digestsOf, IMAGE_LIST, type SavedImage, savedImageSchema, savedImagesDir } from './saved-format.ts';

const PARALLEL_IMPORTS = 4;

export async function importSavedImages({ cri, store }: ImageClients, dataDir: string): Promise<void> {
  const dir = savedImagesDir(dataDir);
  const list = await readFile(join(dir, IMAGE_LIST), 'utf8').catch(ignoreErrno('ENOENT'));
  const images = list === undefined ? [] : validateJson(v.object({ images: v.array(savedImageSchema) }), list).images;
  const importOne = async (image: SavedImage) => {
    const { names, loaded, manifest } = image;
    await ctrImport({ socket: cri.endpoint, dataDir }, () => layoutOf(dir, image), ['--all-platforms']).catch(
      (error: unknown) => Promise.reject(new Error(`cannot import the saved image ${names[0]}: ${messageOf(error)}`)),
    );
    const target = { ...manifest, size: String(manifest.size) };
    for (const name of names) {
      await store.put({ name, target, labels: loaded.includes(name) ? { [LOADED_LABEL]: target.digest } : {} });
      await untilCriSynced(async () => (await cri.imageStatus(name)) !== undefined);
    }
  };
  await inParallel(images, importOne, PARALLEL_IMPORTS);
  flushImages(dataDir);
  await rm(join(dir, IMAGE_LIST), { force: true });
  await rm(dir, { recursive: true });
}

/** An OCI image layout with the image under its first name. */
function layoutOf(dir: string, image: SavedImage): Readable {
  const tar = pack();
  const fill = async () => {
    for (const name of digestsOf(image).map(blobName)) {
      const { size } = await stat(join(dir, name));
      await new Promise<void>((resolve, reject) => {
        const entry = tar.entry({ name: `blobs/sha256/${name}`, size }, (error) => (error ? reject(error) : resolve()));
        const input = createReadStream(join(dir, name), { highWaterMark: 2 ** 20 }).on('error', reject);
        input.on('data', (chunk) => entry.write(chunk) || input.pause()).on('end', () => entry.end(undefined));
        entry.on('drain', () => input.resume()).on('error', () => input.destroy());
      });
    }
    const manifests = [{ ...image.manifest, annotations: { 'io.containerd.image.name': image.names[0] } }];
    const files = { 'oci-layout': { imageLayoutVersion: '1.0.0' }, 'index.json': { schemaVersion: 2, manifests } };
    for (const [name, value] of Object.entries(files)) tar.entry({ name }, JSON.stringify(value)).on('error', () => {});
    tar.finalize();
  };
  fill().catch((error: Error) => tar.destroy(error));
  return Readable.from(tar, { objectMode: false });
}
