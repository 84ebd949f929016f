import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { compileCached, loadCached } from './code-cache.ts';

/** A program that has run once. */
function saved() {
  const root = mkdtempSync(join(tmpdir(), 'skiff-code-test-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [program, directory] = [join(root, 'program.js'), join(root, 'cache')];
  writeFileSync(program, '(() => 1)()');
  const compile = (use = 'server') => compileCached(program, directory, use);
  compile().save?.();
  return { program, directory, compile, cache: join(directory, readdirSync(directory)[0] ?? '') };
}

test('the next start with the same use loads the cache', () => {
  const { compile } = saved();
  expect(compile().script.cachedDataRejected).toBe(false);
  expect(compile().script.runInThisContext()).toBe(1);
  expect(compile().save).toBeUndefined();
  expect(compile('agent').save).toBeDefined();
});

test('a library gets its module and require, and is cached', () => {
  const { program, directory } = saved();
  writeFileSync(program, 'module.exports = require("other") + 1; // no line end');
  const load = () => loadCached(program, (name) => name.length, directory, 'compose');
  load().save?.();
  expect(load()).toEqual({ exports: 6, save: undefined });
});

test('a copy of the program uses the same cache', () => {
  const { program, directory } = saved();
  writeFileSync(`${program}.copy`, readFileSync(program));
  expect(compileCached(`${program}.copy`, directory, 'server').script.cachedDataRejected).toBe(false);
});

test('a changed program of the same length does not use the old cache', () => {
  const { compile, program } = saved();
  writeFileSync(program, '(() => 2)()');
  utimesSync(program, 1, 1);
  expect(compile().script.runInThisContext()).toBe(2);
});

test.each([
  ['damaged', (bytes: Buffer) => bytes.fill(7, 60, 70)],
  ['cut short', (bytes: Buffer) => bytes.subarray(0, 2)],
])('a cache that is %s is replaced', (_, spoil) => {
  const { compile, cache } = saved();
  writeFileSync(cache, spoil(readFileSync(cache)));
  expect(compile().script.cachedDataRejected).toBeUndefined();
  compile().save?.();
  expect(compile().script.cachedDataRejected).toBe(false);
});

test('a directory that others can write to is neither read nor written', () => {
  const { compile, directory } = saved();
  chmodSync(directory, 0o777);
  expect(compile().script.cachedDataRejected).toBeUndefined();
  expect(compile().save).toBeUndefined();
});

test('only the 32 newest caches are kept, and no other file is removed', () => {
  const { compile, directory, cache } = saved();
  const stale = Array.from({ length: 40 }, (_, i) => `server-${i}`);
  for (const [i, name] of ['notes.txt', ...stale].entries()) {
    writeFileSync(join(directory, name), '');
    utimesSync(join(directory, name), i + 1, i + 1);
  }
  compile('agent').save?.();
  const left = readdirSync(directory).map((name) => join(directory, name));
  expect(left).toHaveLength(33);
  expect(left).toEqual(expect.arrayContaining([cache, join(directory, 'notes.txt'), join(directory, 'server-10')]));
});
