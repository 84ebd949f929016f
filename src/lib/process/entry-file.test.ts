import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { sourcesMatching } from '../../../test/support/source-files.ts';
import { entryFile } from './entry-file.ts';

test('a program is beside its caller, in the source and in a build', () => {
  const dir = join(import.meta.dirname, 'a b#');
  expect(entryFile('x-child', pathToFileURL(join(dir, 'caller.ts')).href)).toBe(join(dir, 'x-child.ts'));
  expect(entryFile('x-child', pathToFileURL(join(dir, 'skiff.mjs')).href)).toBe(join(dir, 'x-child.mjs'));
});

test('no source passes a program to Node as a string, where the type checker would not see it', () => {
  expect(sourcesMatching(/execPath, \[?'(-e|-p|--eval|--print)'|eval: true|\b(node|\$\d")\s+(-e|--eval)\s/)).toEqual(
    [],
  );
});
