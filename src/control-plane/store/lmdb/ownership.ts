import { existsSync, lstatSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isErrno } from '../../../lib/errors/errno.ts';
import { StoreUnavailableError } from '../store.ts';
import { CommitLock } from './commit-lock.ts';
import { type Environment, lockFile, openEnvironment } from './environment.ts';
import type { ReadOptions } from './table.ts';

/*
 * One process at a time writes the store. It holds a read transaction for as long as the store is open, so it appears
 * in LMDB's reader table, and the entry goes stale when it dies. A backup appears there too, and marks itself with a
 * file so that a server can start while it runs.
 */
const readerMarker = (directory: string, pid: number): string => join(directory, `reader-${pid}`);

/** In a build directory while its files replace the store's. A backup that opened one of each would read garbage. */
const SWITCH_MARKER = 'switching';
/** A marker that stays this long is that of a killed server. */
const SWITCH_WAIT = { polls: 100, ms: 50 };

/** LMDB may not be opened twice in one process. */
const opened = new Set<string>();

class StoreInUseError extends StoreUnavailableError {
  constructor(directory: string, pid: number) {
    super(`${directory} is in use by process ${pid}; stop it first, or choose another data directory`);
  }
}

export interface OwnedFile {
  readonly directory: string;
  readonly env: Environment;
  /** The holder ends this transaction, or the one it replaced it with, before `close`. */
  readonly read: ReadOptions;
  /** For a reader: the process ID of the server, if one has the store open. */
  readonly writer?: number;
  /** `current` is the environment that has replaced `env`, if one has. */
  close(current?: Environment): Promise<void>;
}

/** Opens a verified file as its only writer, or as a reader beside the writer. `directory` is a real path. */
export async function acquire(directory: string, mode: 'read' | 'write'): Promise<OwnedFile> {
  if (opened.has(directory)) throw new StoreInUseError(directory, process.pid);
  opened.add(directory);
  const marker = readerMarker(directory, process.pid);
  let ownsMarker = false;
  const lock = CommitLock.of(directory);
  const release = () => {
    lock?.close();
    opened.delete(directory);
    if (ownsMarker) rmSync(marker, { force: true });
  };
  try {
    refuseForeignLink(lockFile(directory));
    using _ = await lock?.excludeOpeners();
    lock?.requireUniquePid();
    ownsMarker = true;
    rmSync(marker, { force: true });
    const { env, read, writer } = await (mode === 'read' ? openAsReader : openAsWriter)(directory, lock);
    return { directory, env, read, writer, close: (current = env) => current.root.close().then(release) };
  } catch (error) {
    release();
    throw error;
  }
}

/** LMDB overwrites the lock file, also in root's backup of another user's cluster. */
function refuseForeignLink(file: string): void {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (stats?.isSymbolicLink() && stats.uid !== 0 && stats.uid !== process.geteuid?.())
    throw new StoreUnavailableError(`${file} is a link of user ${stats.uid}: run this command as that user`);
}

type Registered = Pick<OwnedFile, 'env' | 'read' | 'writer'>;

async function openAsReader(directory: string, lock: CommitLock | undefined): Promise<Registered> {
  writeFileSync(readerMarker(directory, process.pid), '', { mode: 0o600, flag: 'wx' });
  for (let i = 0; i < SWITCH_WAIT.polls && isSwitching(directory); i++) await sleep(SWITCH_WAIT.ms);
  const open = () => openEnvironment(directory, 'read');
  return register(directory, (await lock?.betweenCommits(open)) ?? open());
}

async function openAsWriter(directory: string, lock: CommitLock | undefined): Promise<Registered> {
  // lmdb commits as it opens for writing, so under the lock it can only look for a server.
  const shared = await lock?.betweenCommits(() => openEnvironment(directory, 'read'));
  if (shared) await closeAndRefuseWriter(directory, register(directory, shared));
  const own = register(directory, openEnvironment(directory, 'write'));
  if (own.writer !== undefined) await closeAndRefuseWriter(directory, own);
  removeLeftovers(directory, otherProcesses(own.env));
  return own;
}

async function closeAndRefuseWriter(directory: string, { env, read, writer }: Registered): Promise<void> {
  read.transaction.done();
  await env.root.close();
  if (writer !== undefined) throw new StoreInUseError(directory, writer);
}

/** Enters LMDB's reader table, and looks for a server there. */
function register(directory: string, env: Environment): Registered {
  const read = { transaction: env.root.useReadTransaction() };
  // The transaction begins with its first read.
  env.meta.getUnverified('format', read);
  // The second look excludes a backup that finished in between.
  const isWriter = (pid: number) => !existsSync(readerMarker(directory, pid)) && otherProcesses(env).includes(pid);
  return { env, read, writer: otherProcesses(env).find(isWriter) };
}

const isSwitching = (directory: string): boolean =>
  readdirSync(directory).some((name) => name.startsWith('.build-') && existsSync(join(directory, name, SWITCH_MARKER)));

/**
 * Makes backups wait until the result is disposed of. Undefined if one is running. Each side writes its marker before it
 * looks for the other's, so they cannot both go ahead.
 */
export function excludeReaders(directory: string, buildDirectory: string): Disposable | undefined {
  const marker = join(buildDirectory, SWITCH_MARKER);
  writeFileSync(marker, '');
  const release = () => rmSync(marker, { force: true });
  const readers = readdirSync(directory).map((name) => Number(/^reader-(\d+)$/.exec(name)?.[1]));
  if (!readers.some((pid) => pid > 0 && isAlive(pid))) return { [Symbol.dispose]: release };
  release();
  return undefined;
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return isErrno(error, 'EPERM');
  }
}

const otherProcesses = (env: Environment): number[] =>
  env.root
    .readerList()
    .split('\n')
    .map((line) => Number.parseInt(line, 10))
    .filter((pid) => pid > 0 && pid !== process.pid);

/** Removes the markers of killed backups and the directories of interrupted builds (build.ts). */
function removeLeftovers(directory: string, readers: readonly number[]): void {
  for (const name of readdirSync(directory)) {
    const pid = Number(/^reader-(\d+)$/.exec(name)?.[1]);
    const stale = pid > 0 ? !readers.includes(pid) && !existsSync(`/proc/${pid}`) : /^\.build-\w{6}$/.test(name);
    if (stale) rmSync(join(directory, name), { recursive: true, force: true });
  }
}
