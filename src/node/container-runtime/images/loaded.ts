import type { ImageRecord } from '../containerd/image-store.ts';
import type { Image } from '../cri/types.ts';
import { repositoryOf } from '../oci/image-name.ts';

/** Its value is the digest that was loaded, so the label lapses when a pull moves the tag. */
export const LOADED_LABEL = 'skiff.dev/loaded';

/** Holds images while they are being loaded. */
export const STAGING_REPOSITORY = 'localhost/skiff/import';

export const namesOf = (image: Pick<Image, 'repoTags' | 'repoDigests'>): string[] => [
  ...image.repoTags,
  ...image.repoDigests,
];

export function hasLoadedLabel(image: Image, records: readonly ImageRecord[]): boolean {
  const names = namesOf(image);
  return records.some(({ name, labels, target }) => labels[LOADED_LABEL] === target.digest && names.includes(name));
}

/**
 * Whether an image came from an archive and so cannot be pulled again. Images imported by ctr or by earlier releases
 * have no label, but they also lack the repository digest that every pull records.
 */
export function isLoaded(image: Image, records: readonly ImageRecord[]): boolean {
  const replaceable = new Set([STAGING_REPOSITORY, ...image.repoDigests.map(repositoryOf)]);
  return image.repoTags.some((tag) => !replaceable.has(repositoryOf(tag))) || hasLoadedLabel(image, records);
}

/** A loaded image can also have a tag from a pull. containerd did not fetch that tag's layers, and cannot export it. */
export function isPulledTag(tag: string, repoDigests: readonly string[], records: readonly ImageRecord[]): boolean {
  const hasLabel = records.some(({ name, labels, target }) => name === tag && labels[LOADED_LABEL] === target.digest);
  return !hasLabel && repoDigests.some((digest) => repositoryOf(digest) === repositoryOf(tag));
}
