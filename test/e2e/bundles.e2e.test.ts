import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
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

const run = (cwd: string, program: string) =>
  execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd, encoding: 'utf8' });

test('a test cluster loads few files, and YAML and HTTPS only when it needs them', () => {
  const program = `
    import { createRequire, registerHooks } from 'node:module';
    const files = [];
    registerHooks({ load: (url, context, next) => (url.startsWith('file:') && files.push(url), next(url, context)) });
    const cluster = await (await import('./testing.mjs')).startCluster();
    const hasYaml = () => Object.keys(createRequire(import.meta.url).cache).some((file) => file.includes('yaml'));
    const atStart = { files: files.length, yaml: hasYaml(), https: process.moduleLoadList.includes('NativeModule https') };
    await cluster.applyYaml('{ apiVersion: v1, kind: ConfigMap, metadata: { name: a, namespace: default } }');
    await cluster.stop();
    console.log(JSON.stringify({ atStart, yaml: hasYaml() }));`;
  const { atStart, yaml } = JSON.parse(run(dist, program));
  expect({ atStart, yaml }).toMatchObject({ atStart: { yaml: false, https: false }, yaml: true });
  expect(atStart.files).toBeLessThan(20);
});

test('a program that bundles skiff/client reads a kubeconfig without the package', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-bundles-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const outfile = join(dir, 'client.mjs');
  await build({ entryPoints: [join(dist, 'client.mjs')], bundle: true, platform: 'node', format: 'esm', outfile });
  const kubeconfig = `current-context: a
contexts: [{ name: a, context: { cluster: a, user: a } }]
clusters: [{ name: a, cluster: { server: "https://127.0.0.1:1" } }]
users: [{ name: a, user: { token: t } }]`;
  writeFileSync(join(dir, 'config'), kubeconfig);
  const program = `import { loadConfig } from './client.mjs';
    console.log(JSON.stringify(loadConfig({ kubeconfig: 'config' })));`;
  expect(run(dir, program)).toContain('https://127.0.0.1:1');
});
