import { hash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../../test/support/backup-fixture.ts';
import { boltDatabaseOf } from '../../../../test/support/bolt-file.ts';
import { pauseImage } from '../../../kube/api/contracts/pause-image.ts';
import { replaceFile } from '../../../lib/fs/replace-file.ts';
import { contentPath } from './content-path.ts';
import { runtimeDamage } from './damage.ts';
import { imagesWithDamagedManifest, META_DB } from './damaged-manifests.ts';

const digestOf = (blob: string) => `sha256:${hash('sha256', blob)}`;
const config = '{"config":{"Cmd":["sh"]}}';
const manifest = JSON.stringify({ config: { digest: digestOf(config) } });
const index = JSON.stringify({ manifests: [{ digest: digestOf('another platform') }, { digest: digestOf(manifest) }] });
const blobs = { config, manifest, index };

function runtimeWith(image: string): string {
  const dir = scratchDirectory();
  for (const blob of Object.values(blobs)) replaceFile(contentPath(dir, digestOf(blob)), blob);
  const record = { target: { digest: digestOf(index) } };
  const namespace = {
    images: { [digestOf(config)]: record, [image]: record },
    content: { blob: Object.fromEntries(Object.values(blobs).map((blob) => [digestOf(blob), {}])) },
  };
  replaceFile(join(dir, 'root', META_DB), boltDatabaseOf({ v1: { 'k8s.io': namespace } }));
  return dir;
}

test('an image may lack the other platforms of its index', () => {
  expect(runtimeDamage(runtimeWith('example.test/app:1'), true)).toBeUndefined();
});

test.for(Object.entries(blobs))('names the image whose %s is deleted, emptied or overwritten', ([, blob]) => {
  for (const content of [undefined, '', 'x'.repeat(blob.length)]) {
    const dir = runtimeWith('example.test/app:1');
    const file = contentPath(dir, digestOf(blob));
    if (content === undefined) rmSync(file);
    else replaceFile(file, content);
    expect(runtimeDamage(dir, true)).toBe(
      'the manifest or configuration of the image example.test/app:1 was changed or lost',
    );
  }
});

test('a damaged pause image is found, but needs no repair', () => {
  const dir = runtimeWith(pauseImage);
  rmSync(contentPath(dir, digestOf(config)));
  expect(imagesWithDamagedManifest(dir, (name) => name === pauseImage)).toEqual([pauseImage]);
  expect(runtimeDamage(dir, true)).toBeUndefined();
});
