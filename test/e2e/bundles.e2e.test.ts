import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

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

test("skiff/testing loads no undici, shares skiff/client's classes, and caches its code in TMPDIR", () => {
  const TMPDIR = mkdtempSync(join(tmpdir(), 'skiff-bundles-'));
  onTestFinished(() => rmSync(TMPDIR, { recursive: true }));
  const program = `
    import { pods, startCluster } from './testing.mjs';
    import { ApiError } from './client.mjs';
    const cluster = await startCluster({ https: true });
    const error = await cluster.client.resource(pods).get('default', 'missing').catch((error) => error);
    await cluster.stop();
    console.log(error instanceof ApiError, process.moduleLoadList.some((name) => name.includes('undici')));`;
  const options = { cwd: dist, env: { ...process.env, TMPDIR }, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, ['--input-type=module', '--eval', program], options)).toBe('true false\n');
  expect(readdirSync(join(TMPDIR, `skiff-code-${process.getuid?.()}`))).toEqual([expect.stringMatching(/^testing-/)]);
});
