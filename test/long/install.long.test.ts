// The install commands of docs/guides/install.md. npm fetches the dependencies, and the git cases install the last commit.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { npm, pathWithNode } from '../e2e/package.ts';

const gitUrl = `git+${new URL('../..', import.meta.url).href}`;
const scratch = mkdtempSync(join(tmpdir(), 'skiff-install-'));
const globalCommand = join(scratch, 'global', 'bin', 'skiff');

function newProject() {
  const dir = mkdtempSync(join(scratch, 'project-'));
  writeFileSync(join(dir, 'package.json'), '{}');
  return dir;
}

const version = (command: string, PATH = pathWithNode) =>
  spawnSync(command, ['--version'], { env: { PATH }, encoding: 'utf8' });

const bytesIn = (dir: string) => Number.parseInt(spawnSync('du', ['-sb', dir], { encoding: 'utf8' }).stdout, 10);

async function versionOnNode(release: string) {
  const project = newProject();
  await npm(project, 'install', `node@${release}`);
  return version(globalCommand, [join(project, 'node_modules', '.bin'), pathWithNode].join(delimiter));
}

beforeAll(async () => {
  const tarball = await npm(scratch, 'pack', '--silent', gitUrl);
  await npm(scratch, 'install', '-g', '--prefix', join(scratch, 'global'), `./${tarball}`);
});
afterAll(() => rmSync(scratch, { recursive: true }));

test('installs globally from a git URL through a tarball', () => {
  expect(version(globalCommand).stdout).toMatch(/^skiff \d/);
  expect(bytesIn(join(scratch, 'global'))).toBeLessThan(30e6);
});

test('installs into a project from a git URL', async () => {
  const project = newProject();
  await npm(project, 'install', '--save-dev', gitUrl);
  expect(version(join(project, 'node_modules', '.bin', 'skiff')).stdout).toMatch(/^skiff \d/);
  expect(bytesIn(project)).toBeLessThan(30e6);
});

test('runs on the oldest supported Node', async () => {
  expect(await versionOnNode('22.12.0')).toMatchObject({ stdout: expect.stringContaining('v22.12.0'), stderr: '' });
});

test.each(['12', '18', '22.11.0'])('names the required version in one line on Node %s', async (release) => {
  const { status, stderr } = await versionOnNode(release);
  expect(stderr).toMatch(/^skiff: Node.js 22.12 or newer is required[^\n]*\n$/);
  expect(status).toBe(1);
});
