// Identifies the source that is being built.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const DIGITS = 8;
/** What the bundles are made from. */
const inputs = ['src', 'scripts', 'package.json', 'package-lock.json'];

/** "1a2b3c4d"; with uncommitted changes "1a2b3c4d-dirty.HASH", so that two such builds differ too. */
export function commitOf(root: string): string {
  // Without a .git of its own, git would describe an enclosing repository.
  const git = (...args: string[]) =>
    existsSync(join(root, '.git')) ? (spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout ?? '') : '';
  // "git archive", which also makes the tarballs of code hosts, writes the commit into this file.
  const head = git('rev-parse', 'HEAD') || readFileSync(join(root, 'scripts/archive-commit.txt'), 'utf8');
  if (!/^[0-9a-f]{40}/.test(head)) return 'unknown';

  const changed = git('status', '--porcelain', '-z', '--no-renames', '--untracked-files=all', '--', ...inputs);
  if (!changed) return head.slice(0, DIGITS);
  const hash = createHash('sha256');
  for (const entry of changed.split('\0').filter(Boolean)) {
    const name = entry.slice('XY '.length);
    hash.update(name).update(existsSync(join(root, name)) ? readFileSync(join(root, name)) : '');
  }
  return `${head.slice(0, DIGITS)}-dirty.${hash.digest('hex').slice(0, 6)}`;
}
