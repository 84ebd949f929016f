import { readFileSync, statSync } from 'node:fs';
import { MAX_FILE_BYTES } from '../../lib/fs/text-file.ts';
import { unlessErrno } from '../data-dir/files.ts';
import { digestOf } from './model/entries.ts';

const inaccessible = ['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP', 'ENAMETOOLONG'];

/** Undefined unless it is a regular file that a process could use. A pipe would lose what is read here. */
export function contentOf(path: string): Buffer | undefined {
  return unlessErrno(inaccessible, () => {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= MAX_FILE_BYTES ? readFileSync(path) : undefined;
  });
}

export function digestOfFile(path: string): string | undefined {
  const content = contentOf(path);
  return content && digestOf(content);
}
