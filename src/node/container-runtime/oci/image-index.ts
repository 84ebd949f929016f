import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import { jsonParse } from '../../../lib/json-parse.ts';

/** "linux/amd64", where a descriptor states it. */
export const platformOf = ({ platform }: JsonObject): string | undefined =>
  isJsonObject(platform) ? `${platform.os}/${platform.architecture}` : undefined;

/** The descriptors in the index of a multi-platform image. Empty for any other blob. */
export function variantsIn(blob = ''): JsonObject[] {
  try {
    const index: unknown = jsonParse(blob);
    return isJsonObject(index) && Array.isArray(index.manifests) ? index.manifests.filter(isJsonObject) : [];
  } catch {
    return [];
  }
}

export const variantFor = (variants: readonly JsonObject[], architecture: string): JsonObject | undefined =>
  variants.find((variant) => platformOf(variant) === `linux/${architecture}`);
