// The paths in project directories that the pods of a namespace may mount.
import { createHash } from 'node:crypto';
import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { makeDirectorySync } from '../../../lib/fs/make-directory.ts';
import { stateFile } from '../../../lib/fs/state-file.ts';
import { resolveSymlinks, unlessErrno } from '../../data-dir/files.ts';

export interface Grant {
  /** As the pod names it. */
  readonly path: string;
  /** Without symlinks. */
  readonly target: string;
}

const dirOf = (dataDir: string, namespace: string) => join(dataDir, 'project-paths', namespace);

const grantFile = stateFile({
  schema: { decode: (fields) => ({ path: fields.string('path'), target: fields.string('target') }) },
  version: 1,
  durability: 'synced',
  onDamage: { remedy: 'remove it, and run "skiff compose up" again' },
  ifUnreadable: 'missing',
});

/** Each path has a file of its own, so concurrent commands lose none. */
function fileFor(dataDir: string, namespace: string, path: string, extension: string): string {
  makeDirectorySync(dirOf(dataDir, namespace), 0o700);
  return join(dirOf(dataDir, namespace), `${createHash('sha256').update(path).digest('hex')}.${extension}`);
}

/** Without `target`, the caller must see the user's files. */
export function grantPath(dataDir: string, namespace: string, given: string, target = resolveSymlinks(given)): void {
  const path = resolve(given);
  grantFile.write(fileFor(dataDir, namespace, path, 'json'), { path, target });
}

/** For a file of the host that cannot be shared. Returns its path. It is written in place, so that mounts follow. */
export function storeFileCopy(dataDir: string, namespace: string, path: string, data: Buffer, mode: number): string {
  const file = fileFor(dataDir, namespace, path, 'copy');
  if (!unlessErrno(['ENOENT'], () => readFileSync(file))?.equals(data)) writeFileSync(file, data, { flush: true });
  chmodSync(file, mode & 0o777);
  return file;
}

export function readGrants(dataDir: string, namespace: string): Grant[] {
  const dir = dirOf(dataDir, namespace);
  return (unlessErrno(['ENOENT'], () => readdirSync(dir)) ?? [])
    .filter((name) => name.endsWith('.json'))
    .flatMap((name) => grantFile.read(join(dir, name)) ?? []);
}
