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

test('the leaders of add-ons are in exactly the bundles that can start them', () => {
  const starters = ['agent.js', 'program.js', 'server.js'].filter((name) =>
    readFileSync(join(dist, name), 'utf8').includes('startAddonController'),
  );
  expect(starters).toEqual(['server.js']);
  for (const leader of [/federation\/hub\/hub\.ts$/, /queues\/controllers\/start\.ts$/, /grid\/start\.ts$/])
    expect(bundlesWith(leader).filter((name) => name.endsWith('.js'))).toEqual(starters);
});

test.each(['agent.js', 'kubectl.js', 'program.js', 'server.js'])('%s is ASCII, which V8 stores in one byte', (name) => {
  // esbuild escapes strings, but not regular expressions.
  expect(readFileSync(join(dist, name), 'utf8').match(/\P{ASCII}.{0,40}/gu)).toBeNull();
});

test("kubectl's bundle has no other command and no API types", () => {
  expect(bundlesWith(/cli\/commands\/kubectl\.ts$/)).toEqual(['kubectl.js', 'program.js']);
  expect(bundlesWith(/cli\/commands\/(?!kubectl)|kube\/api\//)).not.toContain('kubectl.js');
});

test('no bundle has the example add-on', () => {
  expect(bundlesWith(/src\/addons\/example\//)).toEqual([]);
});

const run = (cwd: string, program: string) =>
  execFileSync(process.execPath, ['--input-type=module', '--eval', program], { cwd, encoding: 'utf8' });

test("skiff/testing loads no undici, and shares skiff/client's classes", () => {
  const program = `
    import { pods, startCluster } from './testing.mjs';
    import { ApiError } from './client.mjs';
    const cluster = await startCluster({ https: true });
    const error = await cluster.client.resource(pods).get('default', 'missing').catch((error) => error);
    await cluster.stop();
    console.log(error instanceof ApiError, process.moduleLoadList.some((name) => name.includes('undici')));`;
  expect(run(dist, program)).toBe('true false\n');
});

/** The files that `program` loads, and their sources. */
function loadedBy(program: string): { files: string[]; sources: string[] } {
  const recording = `
    import { registerHooks } from 'node:module';
    const files = [];
    registerHooks({ load: (url, context, next) => (url.endsWith('.mjs') && files.push(url), next(url, context)) });
    ${program};
    console.log(JSON.stringify(files));`;
  const files: string[] = JSON.parse(run(dist, recording));
  return { files, sources: files.flatMap((url) => JSON.parse(readFileSync(new URL(`${url}.map`), 'utf8')).sources) };
}

test('a test cluster loads few files, and the HTTPS server only when it needs it', () => {
  const { files, sources } = loadedBy(`await (await (await import('./testing.mjs')).startCluster()).stop()`);
  expect(files.length).toBeLessThan(20);
  expect(sources).toContain('../src/control-plane/apiserver/server-core.ts');
  expect(sources).not.toContain('../src/control-plane/apiserver/http/server.ts');
});

test('skiff/client and skiff/scheduler load nothing of the API server', () => {
  const { sources } = loadedBy(`await import('./client.mjs'); await import('./scheduler.mjs')`);
  expect(sources).toContain('../src/kube/client/informer.ts');
  expect(sources.filter((source) => source.includes('/apiserver/'))).toEqual([]);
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
