import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { architectures } from './linux.ts';

test("the optional dependencies are LMDB's packages for the platforms that dist lacks", () => {
  const lmdb = JSON.parse(readFileSync(new URL('../../node_modules/lmdb/package.json', import.meta.url), 'utf8'));
  const bundled = architectures.map(({ cpu }) => [`@lmdb/lmdb-linux-${cpu}`, packageJson.devDependencies.lmdb]);
  expect(Object.entries(lmdb.optionalDependencies).sort()).toEqual(
    [...bundled, ...Object.entries(packageJson.optionalDependencies)].sort(),
  );
});
