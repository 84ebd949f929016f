// The images of a saved cluster: their list, and the directory in which they wait for a node's first start.
import { join } from 'node:path';
import * as v from 'valibot';
import { type Schema, strings } from '../../../lib/validate.ts';

export interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

export interface SavedImage {
  /** Tags and repository digests. */
  readonly names: readonly string[];
  /** Those names that came from an archive. */
  readonly loaded: readonly string[];
  /** Of one platform. */
  readonly manifest: Descriptor;
  /** The digests of the configuration and the layers. */
  readonly blobs: readonly string[];
}

/** Has IMAGE_LIST, and each blob under its `blobName`. */
export const savedImagesDir = (containerdDir: string): string => join(containerdDir, 'saved-images');
export const IMAGE_LIST = 'images.json';
/** In the kubelet's directory: which credentials pulled each image. It is saved with the images. */
export const PULL_RECORDS_FILE = 'image-pulls.json';

export const descriptorSchema: Schema<Descriptor> = v.object({
  mediaType: v.string(),
  digest: v.string(),
  size: v.number(),
});

export const savedImageSchema: Schema<SavedImage> = v.object({
  names: strings,
  loaded: strings,
  manifest: descriptorSchema,
  blobs: strings,
});

export const digestsOf = ({ manifest, blobs }: SavedImage): string[] => [...new Set([manifest.digest, ...blobs])];
