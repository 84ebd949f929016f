import { delimiter, isAbsolute, resolve } from 'node:path';
import which from 'which';

/** Where Debian, Fedora and others put system programs that a user's PATH may lack. */
export const SYSTEM_PATHS = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin'];

/** PATH with the standard system directories appended. */
export const searchPath = (): string =>
  // On Windows, any user can create \usr\bin.
  [process.env.PATH, ...(process.platform === 'win32' ? [] : SYSTEM_PATHS)].filter(Boolean).join(delimiter);

/** What Windows starts without cmd.exe. */
const pathExt = ['.exe', '.com'].join(delimiter);

/** The absolute paths of the programs of that name in the directories of `path` for which `accepts` is true. */
export function* programsOn(path: string, name: string, accepts = (_dir: string) => true): Generator<string> {
  for (const dir of new Set(path.split(delimiter).map((entry) => entry.replace(/^"(.*)"$/, '$1')))) {
    // Given only a name, `which` would first search the working directory on Windows.
    const found = dir && accepts(dir) && which.sync(resolve(dir, name), { nothrow: true, pathExt });
    if (found) yield found;
  }
}

/** The path of an installed program, given by name or by absolute path; undefined if there is none. */
export function findProgram(name: string): string | undefined {
  const [first] = programsOn(isAbsolute(name) ? '/' : searchPath(), name);
  return first;
}
