import { execSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { commitOf } from './commit.ts';

test('names the commit of a checkout, of uncommitted changes and of an archive', () => {
  const root = mkdtempSync(join(tmpdir(), 'skiff-commit-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (command: string) => execSync(command, { cwd: root, encoding: 'utf8' });
  mkdirSync(join(root, 'src'));
  writeFileSync(join(root, 'scripts.txt'), 'not an input');
  for (const file of ['.gitattributes', 'scripts/archive-commit.txt'])
    cpSync(join(import.meta.dirname, '..', file), join(root, file));
  writeFileSync(join(root, 'scripts/archive-commit.txt'), '$Format:%H$\n');
  expect(commitOf(root)).toBe('unknown');

  sh('git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm first');
  const head = sh('git rev-parse HEAD').slice(0, 8);
  writeFileSync(join(root, 'scripts.txt'), 'changed');
  expect(commitOf(root)).toBe(head);

  writeFileSync(join(root, 'src/new.ts'), '1');
  const first = commitOf(root);
  expect(first).toMatch(new RegExp(`^${head}-dirty\\.[0-9a-f]{6}$`));
  writeFileSync(join(root, 'src/new.ts'), '2');
  expect(commitOf(root)).not.toBe(first);

  sh('mkdir unpacked && git archive HEAD | tar -x -C unpacked');
  sh('git -c user.name=test -c user.email=test@example.com commit -qam second');
  expect(commitOf(join(root, 'unpacked'))).toBe(head);
});
