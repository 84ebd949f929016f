import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ClientConfig } from './config.ts';
import { inClusterConfig, loadConfig } from './load-config.ts';

function directory(files: Record<string, string>) {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-config-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), text, { mode: 0o700 });
  }
  return dir;
}

const kubeconfig = (user: string, port = 1) => `current-context: a
contexts: [{name: a, context: {cluster: a, user: a}}]
clusters: [{name: a, cluster: {server: "https://127.0.0.1:${port}"}}]
users: [{name: a, user: ${user}}]`;

const tokenOf = async ({ token }: ClientConfig) => (typeof token === 'function' ? token() : token);

test('prefers the option, then KUBECONFIG, then the service account, then the home directory', () => {
  const dir = directory({ option: kubeconfig('{}', 1), env: kubeconfig('{}', 2), '.kube/config': kubeconfig('{}', 3) });
  const inPod = { HOME: dir, KUBERNETES_SERVICE_HOST: '127.0.0.1' };
  const env = { ...inPod, KUBECONFIG: join(dir, 'env') };
  expect(loadConfig({ env, kubeconfig: join(dir, 'option') }).server).toBe('https://127.0.0.1:1');
  expect(loadConfig({ env }).server).toBe('https://127.0.0.1:2');
  expect(() => loadConfig({ env: inPod })).toThrow('KUBERNETES_SERVICE_PORT must be set');
  expect(loadConfig({ env: { HOME: dir } }).server).toBe('https://127.0.0.1:3');
  expect(() => loadConfig({ env: { HOME: join(dir, 'none') } })).toThrow('set KUBECONFIG');
});

test('merges the files in KUBECONFIG: the first definition wins, and paths are relative to its file', async () => {
  const dir = directory({
    'users/config': 'users: [{name: a, user: {tokenFile: token}}]',
    'users/token': 'first\n',
    rest: kubeconfig('{token: second}'),
  });
  const KUBECONFIG = ['missing', 'users/config', 'rest'].map((name) => join(dir, name)).join(':');
  expect(await tokenOf(loadConfig({ env: { KUBECONFIG } }))).toBe('first');
});

test('reads the service account of a pod', async () => {
  const dir = directory({ 'ca.crt': 'CA', namespace: 'apps', token: 'secret\n' });
  const config = inClusterConfig({ KUBERNETES_SERVICE_HOST: '::1', KUBERNETES_SERVICE_PORT: '443' }, dir);
  expect(config).toMatchObject({ server: 'https://[::1]:443', ca: 'CA', namespace: 'apps' });
  expect(await tokenOf(config)).toBe('secret');
});

test('refuses impersonation without a user instead of acting as the real user', () => {
  const dir = directory({ config: kubeconfig('{token: t, as-groups: [viewers]}') });
  expect(() => loadConfig({ kubeconfig: join(dir, 'config') })).toThrow('name the user to impersonate in "as"');
});

const exec = `{exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin, args: [s3cret], env: [{name: E, value: e}]}}`;

test.each([
  ['2999-01-01T00:00:00Z', 1],
  ['2000-01-01T00:00:00Z', 2],
])('an exec plugin whose token expires at %s runs %d times for two rounds of requests', async (expiry, runs) => {
  const plugin = `#!/bin/sh
printf x >> "$0.runs"
printf '{"status": {"token": "%s", "expirationTimestamp": "${expiry}"}}' "$1-$E"`;
  const dir = directory({ config: kubeconfig(exec), plugin });
  const config = loadConfig({ kubeconfig: join(dir, 'config') });
  expect(await Promise.all([tokenOf(config), tokenOf(config)])).toEqual(['s3cret-e', 's3cret-e']);
  await tokenOf(config);
  expect(readFileSync(join(dir, 'plugin.runs'), 'utf8')).toHaveLength(runs);
});

test('an exec plugin can open /dev/stdout', async () => {
  const plugin = `#!/bin/sh\nsleep 0.1; echo '{"status": {"token": "t"}}' > /dev/stdout`;
  const dir = directory({ config: kubeconfig(exec), plugin });
  expect(await tokenOf(loadConfig({ kubeconfig: join(dir, 'config') }))).toBe('t');
});

test('an exec plugin runs without a temporary directory', async () => {
  const dir = directory({ config: kubeconfig(exec), plugin: `#!/bin/sh\necho '{"status": {"token": "t"}}'` });
  vi.stubEnv('TMPDIR', join(dir, 'missing'));
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await tokenOf(loadConfig({ kubeconfig: join(dir, 'config') }))).toBe('t');
});

test.each([
  [{ plugin: '#!/bin/sh\nexec yes' }, 'exec plugin ./plugin failed'],
  [{}, 'exec plugin ./plugin was not found'],
  [{ plugin: '#!/bin/sh\nexit 1' }, 'exec plugin ./plugin failed'],
  [{ plugin: '#!/bin/sh\necho "$1"' }, 'exec plugin printed no status.token'],
])('the error of a broken exec plugin quotes no secret (%j)', async (files, message) => {
  const dir = directory({ config: kubeconfig(exec), ...files });
  const error = await tokenOf(loadConfig({ kubeconfig: join(dir, 'config') })).catch(String);
  expect(error).toContain(message);
  expect(error).not.toContain('s3cret');
});
