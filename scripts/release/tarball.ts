import { execFileSync } from 'node:child_process';
import { basename, dirname } from 'node:path';

/** Archives the directory under its own name, owned by root and readable by all. Returns `file`. */
export function writeTarball(dir: string, file: string): string {
  const normalize = ['--sort=name', '--owner=0', '--group=0', '--numeric-owner', '--mode=go=u-w'];
  execFileSync('tar', ['-czf', file, ...normalize, '-C', dirname(dir), basename(dir)]);
  return file;
}
