import { execFileSync } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/** A command that runs a program of `unpackDebianPackage` in any container with `dir` at /p. Copies its libraries there. */
export function portableCommand(dir: string, program: string): string[] {
  const triplet = `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`;
  const env = { ...process.env, LD_LIBRARY_PATH: join(dir, 'root/usr/lib', triplet) };
  const libraries = execFileSync('ldd', [join(dir, 'root', program)], { encoding: 'utf8', env }).match(/\/\S+/g) ?? [];
  for (const library of libraries) copyFileSync(library, join(dir, basename(library)));
  const loader = libraries.map((path) => basename(path)).find((name) => name.startsWith('ld-'));
  return [`/p/${loader}`, '--library-path', '/p', join('/p/root', program)];
}
