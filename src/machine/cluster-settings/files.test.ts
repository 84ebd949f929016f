import { readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scratchDir, writeFiles } from '../data-dir/files.testing.ts';
import { clusterPaths } from '../data-dir/paths.ts';
import { changedParts, lostPart, partsOf } from './content.ts';
import { copiesDir, copyName, pruneCopies } from './files.ts';

const name = 'admission-control-config-file';

test('an old copy is deleted with the files that it names, and no other file is', () => {
  const paths = clusterPaths(scratchDir());
  const dir = copiesDir(paths);
  const copies = Array.from({ length: 11 }, (_, i) => copyName(name, i.toString(16).repeat(32)));
  const files = copies.flatMap((copy) => [copy, `${copy}-1`]);
  const mine = `${copies[0]}.saved`;
  writeFiles(dir, [...files, mine], '');
  for (const [i, copy] of copies.entries()) utimesSync(join(dir, copy), i, i);
  pruneCopies(paths, []);
  expect(readdirSync(dir).sort()).toEqual([mine, ...files.slice(2)]);
});

test('a missing file counts as lost only if nothing was edited, so that no edit is ignored', () => {
  const dir = scratchDir();
  const [root, named] = [join(dir, 'a.yaml'), join(dir, 'b.yaml')];
  writeFileSync(root, 'plugins: [{path: b.yaml}]');
  writeFileSync(named, 'a: 1');
  const parts = partsOf(root, name);
  const state = () => [changedParts(root, name, parts), lostPart(root, name, parts)];
  expect(state()).toEqual([[], undefined]);
  rmSync(named);
  expect(state()).toEqual([[named], named]);
  writeFileSync(root, 'plugins: [{path: b.yaml}, {name: new}]');
  expect(state()).toEqual([[root, named], undefined]);
});
