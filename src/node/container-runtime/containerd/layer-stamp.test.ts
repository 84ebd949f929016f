import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { damagedImageOf, verifyLayer } from './layer-stamp.ts';

test.skipIf(process.platform !== 'linux').each([
  [': >fs/a; touch -d @1 fs/a', 'app'],
  ['echo b >fs/a', 'app'],
  ['rm fs/link', 'app'],
  ['rm -r fs; cp -a copy fs', undefined],
  [': >skiff-stamp', undefined],
])('after "%s", the damaged image is %s', async (change, image) => {
  const cwd = mkdtempSync(join(tmpdir(), 'layer-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const after = async (script: string) => {
    execFileSync('sh', ['-ec', script], { cwd });
    await verifyLayer(cwd, 'app');
    return damagedImageOf(cwd);
  };
  await after('mkdir fs; echo a >fs/a; touch -d @1 fs/a; ln -s a fs/link; cp -a fs copy');
  expect([await after(change), await after('rm -r fs; mv copy fs')]).toEqual([image, undefined]);
});
