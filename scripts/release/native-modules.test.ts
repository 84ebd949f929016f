import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { architectures } from './linux.ts';
import { addNativeModules } from './native-modules.ts';

test("the optional dependencies are LMDB's packages for the platforms that dist lacks", () => {
  const lmdb = JSON.parse(readFileSync(new URL('../../node_modules/lmdb/package.json', import.meta.url), 'utf8'));
  const bundled = architectures.map(({ cpu }) => [`@lmdb/lmdb-linux-${cpu}`, packageJson.devDependencies.lmdb]);
  expect(Object.entries(lmdb.optionalDependencies).sort()).toEqual(
    [...bundled, ...Object.entries(packageJson.optionalDependencies)].sort(),
  );
});

test('the bundled lmdb names the remedy if its native module is missing, and loads it once it is installed', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-native-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  await addNativeModules(join(dir, 'dist/node_modules'), [], dir);
  const load = () =>
    spawnSync(process.execPath, ['-p', 'typeof require("lmdb").open'], {
      cwd: join(dir, 'dist'),
      env: {},
      encoding: 'utf8',
    });
  expect(load().stderr).toContain(
    `@lmdb/lmdb-${process.platform}-${process.arch}, which is not installed. Install Skiff again`,
  );
  mkdirSync(join(dir, 'node_modules'));
  symlinkSync(resolve('node_modules/@lmdb'), join(dir, 'node_modules/@lmdb'));
  expect(load().stdout).toBe('function\n');
});
