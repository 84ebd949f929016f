import { readFileSync, realpathSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, relative, resolve } from 'node:path';
import { fileProblem, readBounded } from '../../../lib/fs/text-file.ts';
import { ComposeError, type Place } from './tree.ts';

/** What loading a project needs from the machine. Paths are absolute; "-" is standard input. */
export interface Host {
  readonly cwd: string;
  readonly home: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  kindOf(path: string): 'directory' | 'file' | undefined;
  readText(path: string): string;
  /** The content of a secret or config, unchanged. */
  readBytes(path: string): Buffer;
}

/** The size limit of a Secret or ConfigMap. */
const MAX_CONTENT_BYTES = 1024 * 1024;

/** As in Docker Compose, the shell's spelling counts, so that a project in a link such as "current" has that name. */
export function workingDirectory(pwd: string | undefined, cwd: string): string {
  if (!pwd || !isAbsolute(pwd)) return cwd;
  try {
    return realpathSync(resolve(pwd)) === realpathSync(cwd) ? resolve(pwd) : cwd;
  } catch {
    return cwd;
  }
}

export const realHost = (): Host => ({
  cwd: workingDirectory(process.env.PWD, process.cwd()),
  home: homedir(),
  env: process.env,
  kindOf(path) {
    try {
      return statSync(path).isDirectory() ? 'directory' : 'file';
    } catch {
      return undefined;
    }
  },
  readText: (path) => readBounded(path === '-' ? '/dev/stdin' : path),
  readBytes(path) {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > MAX_CONTENT_BYTES)
      throw new Error('is not a regular file of at most 1 MiB: use a bind mount');
    return readFileSync(path);
  },
});

/** A path as messages show it. */
export function displayPath(host: Host, path: string): string {
  if (path === '-') return 'stdin';
  const short = relative(host.cwd, path);
  return short.startsWith('..') ? path : short;
}

/** Turns a failed read into an error that names the file, and the line that refers to it. */
export function reading<T>(host: Host, path: string, from: Place | undefined, read: (path: string) => T): T {
  try {
    return read(path);
  } catch (error) {
    const problem = fileProblem(displayPath(host, path), error);
    throw from ? new ComposeError(from, problem) : new Error(problem);
  }
}
