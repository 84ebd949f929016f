import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { workingDirectory } from './host.ts';

test('$PWD is the working directory only while it leads there', () => {
  const dir = mkdtempSync(join(tmpdir(), 'skiff-pwd-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const [target, link] = [join(dir, 'release1'), join(dir, 'current')];
  mkdirSync(target);
  symlinkSync(target, link, 'junction');
  expect([link, `${link}/`].map((pwd) => workingDirectory(pwd, target))).toEqual([link, link]);
  for (const pwd of [undefined, '', '.', dir, join(dir, 'gone')]) expect(workingDirectory(pwd, target)).toBe(target);
});
