// Keeps other processes from committing while this one opens the store. README.md says why.
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { libcFunction } from '../../../lib/memory/libc.ts';
import { StoreUnavailableError } from '../store.ts';
import { lockFile } from './environment.ts';

/** The offset of `mti_wmutex`, which a write transaction holds, in LMDB's lock file. */
const MUTEX_OFFSETS: Partial<Record<NodeJS.Architecture, number>> = { x64: 64, arm64: 128 };
/** glibc's `__kind` of a robust mutex that processes share. It confirms the offset. */
const MUTEX_KIND = { offset: 16, value: 0x90, destroyed: -1 };
const MAPPED_BYTES = 256;
const [PROT_READ_WRITE, MAP_SHARED] = [3, 1];
const [F_GETLK, F_OFD_SETLK] = [5, 37];
const [F_RDLCK, F_WRLCK, F_UNLCK] = [0, 1, 2];
const LOCK_EX_NB = 6;
const EOWNERDEAD = 130;

const WAIT_MS = 60_000;
/** One attempt blocks the thread for at most this long. */
const ATTEMPT_MS = 20;

/** A `struct flock`. Each process with an open environment locks the first byte, and the byte at its process ID. */
const byteLock = (type: number, offset: number) => Int32Array.of(type, 0, offset, 0, 1, 0, 0, 0);

const loadLibc = () => ({
  flock: libcFunction('int flock(int, int)'),
  fcntl: libcFunction('int fcntl(int, int, void *)'),
  mmap: libcFunction('long mmap(long, long, int, int, int, long)'),
  munmap: libcFunction('int munmap(long, long)'),
  lock: libcFunction('int pthread_mutex_timedlock(long, const void *)'),
  recover: libcFunction('int pthread_mutex_consistent(long)'),
  unlock: libcFunction('int pthread_mutex_unlock(long)'),
});
type Libc = ReturnType<typeof loadLibc>;

/**
 * A process that has the store open may call only `excludeOpeners`: closing a descriptor of the lock file would release
 * LMDB's locks.
 */
export class CommitLock {
  readonly #directory: string;
  readonly #libc: Libc;
  readonly #mutexOffset: number;
  readonly #waitMs: number;
  /** Of the lock file, from `betweenCommits` until `close`. */
  #fd: number | undefined;

  /** Undefined on a platform other than Linux with glibc on x64 or arm64. */
  static of(directory: string, waitMs = WAIT_MS): CommitLock | undefined {
    const offset = MUTEX_OFFSETS[process.arch];
    if (process.platform !== 'linux' || offset === undefined) return undefined;
    try {
      return new CommitLock(directory, loadLibc(), offset, waitMs);
    } catch {
      return undefined;
    }
  }

  private constructor(directory: string, libc: Libc, mutexOffset: number, waitMs: number) {
    this.#directory = directory;
    this.#libc = libc;
    this.#mutexOffset = mutexOffset;
    this.#waitMs = waitMs;
  }

  /** No other process begins to use the store until the result is disposed of. */
  async excludeOpeners(): Promise<Disposable> {
    const fd = openSync(this.#directory, 'r');
    try {
      await this.#retry(() => this.#libc.flock(fd, LOCK_EX_NB));
    } catch (error) {
      closeSync(fd);
      throw error;
    }
    return { [Symbol.dispose]: () => closeSync(fd) };
  }

  /** LMDB's reader table and the markers of backups tell processes apart only by their IDs. */
  requireUniquePid(): void {
    if (!this.#isLocked(process.pid)) return;
    throw this.#error(
      `a process in another container has it open, and has the same ID ${process.pid}. Run this command in that container`,
    );
  }

  /** Runs `open` between two commits. If no other process has the store open, it returns undefined instead. */
  async betweenCommits<T>(open: () => T): Promise<T | undefined> {
    const address = await this.#mapIfShared();
    if (address === undefined) return void this.close();
    const mutex = address + this.#mutexOffset;
    // Ctrl-Z would stop the server's writes for as long as this process is suspended.
    const ignore = () => {};
    process.on('SIGTSTP', ignore);
    try {
      await this.#retry(() => this.#lock(mutex));
      using _ = { [Symbol.dispose]: () => void this.#libc.unlock(mutex) };
      return open();
    } finally {
      process.off('SIGTSTP', ignore);
      this.#libc.munmap(address, MAPPED_BYTES);
      if (this.#fd !== undefined) this.#libc.fcntl(this.#fd, F_OFD_SETLK, byteLock(F_UNLCK, 0));
    }
  }

  /** Call it once this process has closed the store. */
  close(): void {
    if (this.#fd !== undefined) closeSync(this.#fd);
    this.#fd = undefined;
  }

  /** The mutex in an unused lock file means nothing: after a power failure it can look held. */
  async #mapIfShared(): Promise<number | undefined> {
    const { fcntl, mmap } = this.#libc;
    if (!this.#isLocked(0)) return undefined;
    const fd = openSync(lockFile(this.#directory), 'r+');
    this.#fd = fd;
    // Without this lock, LMDB would reset the held mutex if the others exit. On overlayfs, the mapping does not keep it.
    await this.#retry(() => fcntl(fd, F_OFD_SETLK, byteLock(F_RDLCK, 0)));
    const kind = new Int32Array(1);
    readSync(fd, kind, { position: this.#mutexOffset + MUTEX_KIND.offset });
    // The last other process has just closed the store.
    if (kind[0] === MUTEX_KIND.destroyed) return undefined;
    if (kind[0] !== MUTEX_KIND.value)
      throw this.#error('a process with another C library has it open. Run this command where that one runs');
    const address = mmap(0, MAPPED_BYTES, PROT_READ_WRITE, MAP_SHARED, fd, 0);
    if (address === -1) throw this.#error('its lock file cannot be mapped');
    return address;
  }

  #isLocked(offset: number): boolean {
    const file = lockFile(this.#directory);
    if (!statSync(file, { throwIfNoEntry: false })?.isFile()) return false;
    const fd = openSync(file, 'r');
    const other = byteLock(F_WRLCK, offset);
    const result = this.#libc.fcntl(fd, F_GETLK, other);
    closeSync(fd);
    if (result !== 0) throw this.#error('its file system has no locks. Move the data directory to a local disk');
    return other[0] !== F_UNLCK;
  }

  #lock(mutex: number): number {
    const until = BigInt(Date.now() + ATTEMPT_MS);
    const timespec = BigInt64Array.of(until / 1000n, (until % 1000n) * 1_000_000n);
    const errno = this.#libc.lock(mutex, new Int32Array(timespec.buffer));
    // After a killed writer LMDB only rereads the transaction ID, which opening does too.
    return errno === EOWNERDEAD ? this.#libc.recover(mutex) : errno;
  }

  /** Repeats a call of the C library until it returns 0. */
  async #retry(attempt: () => number): Promise<void> {
    const deadline = performance.now() + this.#waitMs;
    while (attempt() !== 0) {
      if (performance.now() > deadline)
        throw this.#error(
          `another process has held it for ${this.#waitMs / 1000} s. Resume or end any suspended skiff command, and check that the disk takes writes`,
        );
      await sleep(ATTEMPT_MS);
    }
  }

  #error(cause: string): Error {
    return new StoreUnavailableError(`cannot lock the store in ${this.#directory}: ${cause}`);
  }
}
