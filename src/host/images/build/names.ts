import { fullImageName } from '../../../kubelet/oci/image-name.ts';

/** Begins a named context that is an image. */
export const IMAGE_CONTEXT = 'docker-image://';

/** Undefined if it is not an image name. */
export function qualify(name: string): string | undefined {
  try {
    return fullImageName(name);
  } catch {
    return undefined;
  }
}
