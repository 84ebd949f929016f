import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findProgram, programsOn } from './find-program.ts';
import { outputOf } from './run.ts';

function directoryWith(modes: Readonly<Record<string, number>>): string {
  const root = mkdtempSync(join(tmpdir(), 'skiff-path-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [name, mode] of Object.entries(modes)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), '', { mode });
  }
  return root;
}

test('finds executable files in the order of PATH, and no directories', () => {
  const root = directoryWith({ 'a/helm/chart': 0o755, 'b/helm': 0o644, 'c/helm': 0o755, 'd/helm': 0o755 });
  const path = ['a', 'b', 'd', 'c', 'd'].map((dir) => join(root, dir)).join(delimiter);
  expect([...programsOn(path, 'helm')]).toEqual([join(root, 'd/helm'), join(root, 'c/helm')]);
  expect(findProgram(join(root, 'c/helm'))).toBe(join(root, 'c/helm'));
});

test('on Windows, finds helm.exe, but not in the working directory', async () => {
  const cwd = directoryWith({ 'helm.exe': 0o644, 'a/helm': 0o755, 'a/helm.cmd': 0o644, 'b/helm.exe': 0o644 });
  // `which` reads the platform when it is loaded.
  const script = [
    `Object.defineProperty(process, 'platform', { value: 'win32' })`,
    `console.log((await import(${JSON.stringify(import.meta.resolve('./find-program.ts'))})).findProgram('helm'))`,
  ];
  const env = { PATH: ['', join(cwd, 'a'), `"${join(cwd, 'b')}"`].join(delimiter) };
  const found = await outputOf(process.execPath, ['--input-type=module', '-e', script.join(';')], { cwd, env });
  expect(found.trim()).toBe(join(cwd, 'b/helm.exe'));
});
