// Finds the blobs of a node's images in containerd's content store. `ctr images export` cannot do this: containerd
// does not fetch a layer that it has already unpacked from another image, whose blob may be compressed differently.

import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import * as v from 'valibot';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { listOf, validate } from '../../../lib/validate.ts';
import { contentPath } from '../containerd/content-path.ts';
import type { ImageRecord } from '../containerd/image-store.ts';
import type { Image as CriImage } from '../cri/types.ts';
import { LOADED_LABEL, namesOf, STAGING_REPOSITORY } from './loaded.ts';
import { type Descriptor, descriptorSchema, type SavedImage } from './saved-format.ts';

type Image = Pick<CriImage, 'id' | 'repoTags' | 'repoDigests'>;

/** An index may name further indexes. */
const MAX_DEPTH = 3;

export interface Content {
  has(digest: string): boolean;
  json(digest: string): unknown;
}

export const contentIn = (containerdDir: string): Content => ({
  has: (digest) => existsSync(contentPath(containerdDir, digest)),
  json: (digest) => jsonParse(readFileSync(contentPath(containerdDir, digest), 'utf8')),
});

export interface ImagePlan {
  readonly images: readonly SavedImage[];
  /** By digest: the manifests that were written for layers of other images. */
  readonly rewritten: ReadonlyMap<string, Buffer>;
  /** The first name of each image that lacks a blob. */
  readonly incomplete: readonly string[];
}

const descriptors = v.array(descriptorSchema);
const indexSchema = v.looseObject({ manifests: v.optional(descriptors) });
const configurationSchema = v.object({ rootfs: v.nullish(v.object({ diff_ids: listOf(v.string()) })) });

/** The manifests below `target` that the node has. */
function manifestsOf(content: Content, target: Descriptor, depth = MAX_DEPTH): Descriptor[] {
  if (depth === 0 || !content.has(target.digest)) return [];
  const { manifests, config } = validate(indexSchema, content.json(target.digest));
  if (!manifests) return config ? [target] : [];
  return manifests.flatMap((one) => manifestsOf(content, one, depth - 1));
}

/** The image's manifests, with their layers. Its ID is the digest of its configuration. */
function variantsOf(content: Content, { id }: Image, records: readonly ImageRecord[]) {
  if (!content.has(id)) return [];
  const diffIds = validate(configurationSchema, content.json(id)).rootfs?.diff_ids ?? [];
  return records
    .flatMap(({ target }) => manifestsOf(content, { ...target, size: Number(target.size) }))
    .flatMap((manifest) => {
      const fields = validate(v.looseObject({ config: descriptorSchema }), content.json(manifest.digest));
      if (fields.config.digest !== id) return [];
      const layers = diffIds.length > 0 ? validate(descriptors, fields.layers, 'layers') : [];
      return { manifest, config: fields.config, layers, diffIds };
    });
}

export function planImages(content: Content, all: readonly Image[], records: readonly ImageRecord[]): ImagePlan {
  const found = all.map((image) => {
    const own = records.filter(({ name }) => name === image.id || namesOf(image).includes(name));
    return { image, own, variants: variantsOf(content, image, own) };
  });
  const byDiffId = new Map<string | undefined, Descriptor>();
  for (const { layers, diffIds } of found.flatMap(({ variants }) => variants))
    for (const [i, layer] of layers.entries()) if (content.has(layer.digest)) byDiffId.set(diffIds[i], layer);
  const [images, incomplete, rewritten]: [SavedImage[], string[], Map<string, Buffer>] = [[], [], new Map()];
  for (const { image, own, variants } of found) {
    const names = namesOf(image).filter((name) => !name.startsWith(`${STAGING_REPOSITORY}:`));
    if (names[0] === undefined || names.includes(pauseImage)) continue;
    const [variant] = variants;
    const layers = variant?.layers.flatMap((one, i) =>
      content.has(one.digest) ? one : (byDiffId.get(variant.diffIds[i]) ?? []),
    );
    if (!variant || layers?.length !== variant.layers.length) {
      incomplete.push(names[0]);
      continue;
    }
    let { manifest } = variant;
    if (layers.some((one, i) => one !== variant.layers[i])) {
      const { mediaType } = manifest;
      const text = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, config: variant.config, layers }));
      manifest = { mediaType, digest: `sha256:${hash('sha256', text)}`, size: text.length };
      rewritten.set(manifest.digest, text);
    }
    const loaded = own.filter(({ labels, target }) => labels[LOADED_LABEL] === target.digest).map(({ name }) => name);
    images.push({ names, loaded, manifest, blobs: [image.id, ...layers.map(({ digest }) => digest)] });
  }
  return { images, rewritten, incomplete };
}
