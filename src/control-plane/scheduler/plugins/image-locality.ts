import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { type AnyPlugin, type Handle, maxNodeScore } from '../framework/types.ts';

const name = 'ImageLocality';
const mebibyte = 1024 * 1024;
const least = 23 * mebibyte;
const mostPerContainer = 1000 * mebibyte;

/**
 * Prefers nodes that have the pod's images. An image's size is weighted by the share of nodes that have it, so that
 * pods do not pile up on the first node that pulled it.
 */
export function imageLocality({ cache, minor }: Pick<Handle, 'cache' | 'minor'>) {
  /** Cached by image until a node changes, and only for images that some node has. */
  const shares = new Map<string, number>();
  let version = -1;

  function shareOf(image: string): number {
    if (version !== cache.version) shares.clear();
    version = cache.version;
    const { nodes } = cache;
    const share = shares.get(image) ?? nodes.filter(({ images }) => images?.has(image)).length / nodes.length;
    shares.set(image, share);
    return share;
  }

  return {
    name,
    perNode: true,
    compares: true,
    preScore(_state, { pod }, nodes) {
      if (!nodes.some(({ images }) => images)) return 'Skip';
      const wanted = countsOf(imagesOf(pod));
      return nodes.some(({ images }) => common(wanted, images).length > 0) ? undefined : 'Skip';
    },
    score(_state, { pod }, nodes, scores) {
      const images = imagesOf(pod);
      const wanted = countsOf(images);
      // Before 1.37, image volumes add to the sum but not to its limit.
      const containers = pod.spec.containers.length + (pod.spec.initContainers?.length ?? 0);
      const most = mostPerContainer * (minor >= 37 ? images.length : containers);
      nodes.forEach((node, i) => {
        let sum = 0;
        for (const image of common(wanted, node.images))
          sum += (wanted.get(image) ?? 0) * Math.trunc((node.images?.get(image) ?? 0) * shareOf(image));
        const clamped = Math.min(Math.max(sum, least), most);
        scores[i] = Math.trunc((maxNodeScore * (clamped - least)) / (most - least));
      });
    },
  } satisfies AnyPlugin;
}

function countsOf(images: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const image of images) counts.set(image, (counts.get(image) ?? 0) + 1);
  return counts;
}

/** The common keys. Iterates over the smaller map, because a pod may have thousands of containers. */
function common(a: ReadonlyMap<string, number>, b: ReadonlyMap<string, number> | undefined): string[] {
  if (!b) return [];
  if (b.size < a.size) return common(b, a);
  const found: string[] = [];
  for (const key of a.keys()) if (b.has(key)) found.push(key);
  return found;
}

const imagesOf = ({ spec: { initContainers = [], containers, volumes = [] } }: Pod): readonly string[] =>
  [
    ...[...initContainers, ...containers].map(({ image = '' }) => image),
    ...volumes.flatMap(({ image }) => image?.reference ?? []),
  ].map(withTag);

/** Nodes report images with a tag, which starts at a colon after the last slash. */
function withTag(image: string): string {
  return image.lastIndexOf(':') <= image.lastIndexOf('/') ? `${image}:latest` : image;
}
