import { expect, test } from 'vitest';
import { sbomOf } from './sbom.ts';

test("lists bundled and unpacked packages, and does not claim Skiff's name on npm", () => {
  const { metadata, components } = JSON.parse(sbomOf(['node_modules/ws/index.js', 'src/a.ts'], ['node_modules/lmdb']));
  expect(components).toMatchObject([{ name: 'lmdb' }, { name: 'ws' }]);
  expect(metadata.component.name).toBe('skiff');
  expect(metadata.component).not.toHaveProperty('purl');
});
