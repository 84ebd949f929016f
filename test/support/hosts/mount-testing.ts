import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { mount, unmountBelow } from '../../../src/lib/fs/mount.ts';
import { removeTree } from '../../../src/lib/fs/remove-tree.ts';
import { needs } from '../needs.ts';

/** For tests: a private tmpfs that lasts as long as the test. Its name has every character that mountinfo escapes. */
export async function scratchMount(): Promise<string> {
  needs('whyNoNamespaces()');
  const dir = await mkdtemp(join(tmpdir(), 'mounts \t\n\\040é,'));
  onTestFinished(async () => {
    await unmountBelow(dir);
    await removeTree(dir);
  });
  await mount('-t', 'tmpfs', '--make-private', 'tmpfs', dir);
  return dir;
}
