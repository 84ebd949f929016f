// containerd reads an image's manifest and configuration for each new container, and trusts a blob that it has recorded.
// So neither a pull nor an import replaces a damaged one.

import { hash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { unlessErrno } from '../../../lib/errors/errno.ts';
import { readBolt } from '../../../lib/fs/bolt.ts';
import { listOf, validateJson } from '../../../lib/validate.ts';
import { blobName, contentPath, isSha256 } from './content-path.ts';

export const META_DB = 'io.containerd.metadata.v1.bolt/meta.db';
/** What a registry accepts for a manifest. */
const MAX_BLOB_BYTES = 4 << 20;

const descriptor = v.object({ digest: v.string() });
const manifestSchema = v.object({ manifests: listOf(descriptor), config: v.optional(descriptor) });

function partsOf(manifest: Buffer) {
  try {
    return validateJson(manifestSchema, manifest.toString());
  } catch {
    return { manifests: [], config: undefined };
  }
}

function search(dataDir: string, isWanted: (image: string) => boolean): string[] {
  return readBolt(join(dataDir, 'root', META_DB), (root) => {
    const namespace = root.open('v1', 'k8s.io');
    const [images, recorded] = [namespace.open('images'), namespace.open('content', 'blob').entries];
    const isDamaged = (digest: string, isManifest: boolean): boolean => {
      // An index also lists platforms that were not pulled.
      if (!isSha256(digest) || !recorded.has(digest)) return false;
      const file = contentPath(dataDir, digest);
      if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) > MAX_BLOB_BYTES) return false;
      const blob = unlessErrno(['ENOENT'], () => readFileSync(file));
      if (!blob || hash('sha256', blob) !== blobName(digest)) return true;
      if (!isManifest) return false;
      const { manifests, config } = partsOf(blob);
      return manifests.some((one) => isDamaged(one.digest, true)) || isDamaged(config?.digest ?? '', false);
    };
    return [...images.entries.keys()].filter(
      (name) => isWanted(name) && isDamaged(String(images.open(name, 'target').entries.get('digest')), true),
    );
  });
}

/** The names of the wanted images whose index, manifest or configuration is damaged. `dataDir` is DATA_DIR/containerd. */
export function imagesWithDamagedManifest(dataDir: string, isWanted: (image: string) => boolean): string[] {
  try {
    const suspects = unlessErrno(['ENOENT'], () => search(dataDir, isWanted)) ?? [];
    // Twice, because the image may have been removed meanwhile.
    return suspects.length === 0 ? [] : search(dataDir, (name) => suspects.includes(name));
  } catch (error) {
    // The database is damaged, which another check reports, or a commit has reused its pages.
    if (error instanceof RangeError) return [];
    throw error;
  }
}
