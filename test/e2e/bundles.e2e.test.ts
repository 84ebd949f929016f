import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const dist = join(import.meta.dirname, '../../dist');

/** The bundles whose source maps list a matching file. */
const bundlesWith = (pattern: RegExp) =>
  readdirSync(dist)
    .filter((file) => file.endsWith('.map'))
    .filter((file) =>
      JSON.parse(readFileSync(join(dist, file), 'utf8')).sources.some((source: string) => pattern.test(source)),
    )
    .map((file) => file.replace('.map', ''));

test("only the skiff command's bundle has the commands of add-ons", () => {
  expect(bundlesWith(/src\/addons\/.*\/command\.ts$/)).toEqual(['program.js']);
});

test('no bundle has the example add-on', () => {
  expect(bundlesWith(/src\/addons\/example\//)).toEqual([]);
});
