import { lstatSync, readFileSync } from 'node:fs';
import { unlessErrno } from '../errors/errno.ts';
import { replaceFile } from './replace-file.ts';

const MAX_BYTES = 256 << 10;

const statOf = (path: string) => unlessErrno(['ENOTDIR'], () => lstatSync(path, { throwIfNoEntry: false }));

/** Differs once a directory or a socket was deleted, even if another has its name and its inode number. */
export function identityOf(path: string): string | undefined {
  const stats = statOf(path);
  return stats && `${stats.ino} ${hasBirthTimes() ? stats.birthtimeMs : ''}`;
}

/** Without statx, Node gives the time of the last change instead. With it, /proc has none. */
let isStatx: boolean | undefined;
const hasBirthTimes = () => (isStatx ??= statOf('/proc')?.birthtimeMs === 0);

/** Remembers the last valid content of a small file, whoever wrote it. A symlink is the user's, and is left alone. */
export class KeptFile {
  readonly path: string;
  readonly #check: (text: string) => unknown;
  readonly #isOptional: boolean;
  #valid: { readonly text: string; readonly mode: number; readonly stamp: string } | undefined;

  /** `check` throws, or returns something false, for a damaged content. An optional file stays deleted. */
  constructor(path: string, check: (text: string) => unknown, { isOptional = false } = {}) {
    this.#isOptional = isOptional;
    this.path = path;
    this.#check = check;
    this.isDamaged();
  }

  /** Whether a file that was valid no longer is. Costs one stat while it is unchanged. */
  isDamaged(): boolean {
    const stats = statOf(this.path);
    if (!stats && this.#isOptional) this.#valid = undefined;
    if (!stats) return this.#valid !== undefined;
    const stamp = `${stats.ino} ${stats.size} ${stats.ctimeMs}`;
    if (stamp === this.#valid?.stamp || !stats.isFile() || stats.size > MAX_BYTES) return false;
    const text = unlessErrno(['ENOENT', 'EACCES'], () => readFileSync(this.path, 'utf8'));
    if (text === undefined) return false;
    if (!this.#accepts(text)) return this.#valid !== undefined;
    this.#valid = { text, mode: stats.mode & 0o777, stamp };
    return false;
  }

  /** What the file holds is kept as PATH.corrupted, since it may be an edit with a mistake. */
  restore(): void {
    if (!this.#valid) return;
    if (statOf(this.path)?.size) replaceFile(`${this.path}.corrupted`, readFileSync(this.path));
    replaceFile(this.path, this.#valid.text, { mode: this.#valid.mode });
  }

  #accepts(text: string): boolean {
    try {
      return !/[\0\uFFFD]/.test(text) && Boolean(this.#check(text));
    } catch {
      return false;
    }
  }
}
