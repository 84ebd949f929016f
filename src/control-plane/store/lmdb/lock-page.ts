import { fstatSync, futimes, readdirSync, statSync } from 'node:fs';
import { utimes } from 'node:fs/promises';
import { libcFunction } from '../../../lib/memory/libc.ts';
import { lockFile } from './environment.ts';

/** cachestat(2), of Linux 6.5. It has this number on every architecture that Skiff runs on. */
const SYS_CACHESTAT = 451;
/** Its structures are of 64-bit numbers: an offset and a length; and five counts, of which these come first. */
const FIRST_PAGE = Int32Array.of(0, 0, 1, 0);
const [CACHED, DIRTY] = [0, 2];

let syscall: ReturnType<typeof libcFunction> | undefined;

/**
 * Every transaction begins and ends with a write to LMDB's mapped lock file. If that page is clean, the write faults, and
 * on a frozen file system the fault waits for the thaw. On another thread, it still stops the process at its next
 * fork(2), and before Linux 6.7 at its next mmap(2). A freeze cleans every page, so a dirty one is safe.
 */
export class LockPage {
  /** LMDB's own descriptor, because closing another would release the process's locks on the file. */
  #fd: number | undefined;
  readonly #counts = new Int32Array(10);
  #waiting: Promise<void> | undefined;

  constructor(file: string) {
    try {
      syscall ??= libcFunction('long syscall(long, long, const void *, void *, long)');
      this.#fd = descriptorOf(file);
    } catch {
      // Without glibc or /proc, a freeze that meets a commit can stop the process until the thaw.
    }
  }

  /** Undefined if a write cannot wait for the disk. Otherwise it resolves once the file system takes writes. */
  untilWritable(): Promise<void> | undefined {
    const fd = this.#fd;
    if (fd === undefined) return undefined;
    if (syscall?.(SYS_CACHESTAT, fd, FIRST_PAGE, this.#counts, 0) !== 0) this.#fd = undefined;
    else if (this.#counts[CACHED] !== 0 && this.#counts[DIRTY] === 0) {
      // A harmless write, which waits on another thread.
      this.#waiting ??= new Promise((resolve) =>
        futimes(fd, new Date(), new Date(), () => {
          this.#waiting = undefined;
          resolve();
        }),
      );
      return this.#waiting;
    }
    return undefined;
  }

  /** Await it before the file is closed. */
  get idle(): Promise<void> | undefined {
    return this.#waiting;
  }
}

/** For a server that is about to start a program: resolves once the disk of a store, if there is one, is not frozen. */
export const untilThawed = (directory: string): Promise<void> =>
  utimes(lockFile(directory), new Date(), new Date()).catch(() => {}); // a disk that refuses writes is not frozen

function descriptorOf(file: string): number | undefined {
  const { dev, ino } = statSync(file);
  const isIt = (fd: number) => {
    try {
      const open = fstatSync(fd);
      return open.dev === dev && open.ino === ino;
    } catch {
      return false; // the descriptor of the listing itself
    }
  };
  return readdirSync('/proc/self/fd').map(Number).find(isIt);
}
