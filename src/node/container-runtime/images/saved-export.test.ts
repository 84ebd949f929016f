import { expect, test } from 'vitest';
import { LOADED_LABEL } from './loaded.ts';
import { planImages } from './saved-export.ts';

const descriptor = (digest: string) => ({ mediaType: `type of ${digest}`, digest, size: 1 });
const manifest = (config: string, ...layers: string[]) => ({
  config: descriptor(config),
  layers: layers.map(descriptor),
});
const record = (name: string, digest: string, labels = {}) => ({
  name,
  labels,
  target: { ...descriptor(digest), size: '1' },
});
const contentOf = (blobs: Record<string, object>) => ({
  has: (digest: string) => digest in blobs,
  json: (digest: string) => blobs[digest],
});

/** The pulled image has the loaded one's base layer in another compression, so containerd did not fetch it. */
const blobs = {
  loaded: manifest('loaded-id', 'base.tar'),
  'loaded-id': { rootfs: { diff_ids: ['base'] } },
  index: { manifests: ['other-platform', 'pulled'].map(descriptor) },
  pulled: manifest('pulled-id', 'base.gz', 'top.gz'),
  'pulled-id': { rootfs: { diff_ids: ['base', 'top'] } },
  'base.tar': {},
  'top.gz': {},
};
const loaded = { id: 'loaded-id', repoTags: ['localhost/a:1'], repoDigests: [] };
const pulled = { id: 'pulled-id', repoTags: ['example.com/b:1'], repoDigests: ['example.com/b@index'] };
const records = [record('localhost/a:1', 'loaded', { [LOADED_LABEL]: 'loaded' }), record('example.com/b:1', 'index')];

test("takes a layer that was never fetched from another image, and keeps the image's ID and names", () => {
  const { images, rewritten, incomplete } = planImages(contentOf(blobs), [loaded, pulled], records);
  expect(images).toMatchObject([
    { loaded: ['localhost/a:1'], manifest: { digest: 'loaded' }, blobs: ['loaded-id', 'base.tar'] },
    { loaded: [], names: ['example.com/b:1', 'example.com/b@index'], blobs: ['pulled-id', 'base.tar', 'top.gz'] },
  ]);
  expect(JSON.parse(String(rewritten.get(images[1]?.manifest.digest ?? '')))).toMatchObject(
    manifest('pulled-id', 'base.tar', 'top.gz'),
  );
  expect(incomplete).toEqual([]);
});

test('names an image whose layer no other image has', () => {
  expect(planImages(contentOf(blobs), [pulled], records)).toMatchObject({
    images: [],
    incomplete: ['example.com/b:1'],
  });
});
