// The images of a saved cluster: their list, and the directory in which they wait for a node's first start.
import { join } from 'node:path';
import type { Fields } from '../../../lib/json-fields.ts';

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

export function blobName(digest: string): string {
  if (!/^sha256:[0-9a-f]{64}$/.test(digest)) throw new Error(`${JSON.stringify(digest)} is not a SHA-256 digest`);
  return digest.slice('sha256:'.length);
}

export const decodeDescriptor = (fields: Fields): Descriptor => ({
  mediaType: fields.string('mediaType'),
  digest: fields.string('digest'),
  size: fields.number('size'),
});

export const decodeSavedImage = (fields: Fields): SavedImage => ({
  names: fields.strings('names'),
  loaded: fields.strings('loaded'),
  manifest: decodeDescriptor(fields.object('manifest')),
  blobs: fields.strings('blobs'),
});

export const digestsOf = ({ manifest, blobs }: SavedImage): string[] => [...new Set([manifest.digest, ...blobs])];
