// Streams a directory tree as a tar archive and back. Neither side follows a symlink that the other controls.
import { randomUUID } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { chmod, chown, lchown, mkdir, open, readlink, rename, rm, symlink, utimes } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header, type Pack, pack } from 'tar-stream';
import { ignoreErrno, isErrno } from '../errors/errno.ts';
import { namesOf, withDescendant } from './in-root.ts';
import { childNames, childPath, type PinnedFile, withPinned } from './pinned-file.ts';

const MAX_DEPTH = 256;

export interface TreeOptions {
  /** Keep user and group IDs, and the setuid and setgid bits. Otherwise entries are root's, and files the caller's. */
  readonly owners: boolean;
  /** Rejects for a file or directory that must not be read or written. */
  readonly check?: (file: PinnedFile) => Promise<void>;
}

/** Writes the file or directory at `path` as an archive whose root is `name`. Sockets are left out. */
export async function packTree(
  path: string | Buffer,
  name: string,
  write: (chunk: Uint8Array) => Promise<void>,
  options: TreeOptions,
): Promise<void> {
  const archive = pack();
  const added = addEntry(archive, path, name, options, 0).then(
    () => archive.finalize(),
    (error: Error) => archive.destroy(error),
  );
  try {
    for await (const chunk of archive) if (chunk instanceof Uint8Array) await write(chunk);
  } finally {
    await added;
  }
}

/** By the name in the archive: the path of a file or directory, or a file's content. */
export type Files = Readonly<Record<string, string | Buffer>>;

/** As Docker packs a build context: entries are root's and keep their mode. Windows has no execute bit, so all get it. */
export function packFiles(files: Files): Readable {
  const archive = pack();
  const modeOf = (mode: number) => (process.platform === 'win32' ? 0o755 : mode & 0o7777);
  const fill = async () => {
    for (const [name, source] of Object.entries(files)) {
      if (typeof source === 'string') await addEntry(archive, source, name, { owners: false, modeOf }, 0);
      else await addWhole(archive, { name }, source);
    }
    archive.finalize();
  };
  fill().catch((error: Error) => archive.destroy(error));
  return Readable.from(archive, { objectMode: false });
}

const addWhole = (archive: Pack, header: Parameters<Pack['entry']>[0], content: Buffer = Buffer.alloc(0)) =>
  new Promise<void>((resolve, reject) =>
    archive.entry(header, content, (error) => (error ? reject(error) : resolve())).on('error', reject),
  );

type EntryOptions = TreeOptions & { readonly modeOf?: (mode: number) => number };

function addEntry(archive: Pack, path: string | Buffer, name: string, options: EntryOptions, depth: number) {
  return withPinned(path, async (file): Promise<void> => {
    const { stats } = file;
    const { uid, gid } = options.owners ? stats : { uid: 0, gid: 0 };
    const mode = options.modeOf?.(stats.mode) ?? stats.mode & (options.owners ? 0o7777 : 0o1777);
    const header = { name, uid, gid, mode, mtime: stats.mtime };
    const add = (fields: Partial<Header>) => addWhole(archive, { ...header, ...fields });
    if (stats.isSocket()) return;
    if (stats.isSymbolicLink()) return add({ type: 'symlink', linkname: await readlink(path) });
    await options.check?.(file);
    if (stats.isFile()) {
      if (stats.size === 0) return add({ type: 'file' });
      const content = createReadStream(file.path, { end: stats.size - 1 });
      const entry = archive.entry({ ...header, type: 'file', size: stats.size });
      return new Promise((resolve, reject) => {
        const fail = (error: Error) => {
          content.destroy();
          reject(error);
        };
        entry.on('error', fail).on('close', resolve);
        content.on('error', fail).on('end', () => entry.end(undefined));
        content.on('data', (chunk) => entry.write(chunk) || content.pause());
        entry.on('drain', () => content.resume());
      });
    }
    if (!stats.isDirectory()) throw new Error(`${name} is a device or a FIFO, which cannot be copied`);
    if (depth >= MAX_DEPTH) throw new Error(`${name} is more than ${MAX_DEPTH} levels deep`);
    await add({ type: 'directory', name: `${name}/` });
    for (const child of await childNames(file)) {
      if (!Buffer.from(child.toString()).equals(child)) throw new Error(`the name of ${name}/${child} is not UTF-8`);
      await addEntry(archive, childPath(file, child), `${name}/${child}`, options, depth + 1);
    }
  });
}

export interface ExtractOptions extends TreeOptions {
  /** Replaces the name of the archive's only root. With a trailing slash, that must be a directory. */
  readonly rootName?: string | undefined;
}

/** tar-stream does not export this type, and the package's type declarations must name it. */
type ExtractedEntry = ReturnType<typeof extract> extends AsyncIterable<infer Entry> ? Entry : never;

export async function* tarEntries(source: AsyncIterable<Uint8Array>): AsyncGenerator<ExtractedEntry> {
  const archive = extract();
  const fed = (async () => {
    for await (const chunk of source) {
      if (archive.destroyed) return;
      if (archive.write(chunk)) continue;
      await new Promise<void>((resolve) => {
        const proceed = () => {
          archive.off('drain', proceed).off('close', proceed);
          resolve();
        };
        archive.on('drain', proceed).on('close', proceed);
      });
    }
    archive.end(undefined);
  })().catch((error: Error) => archive.destroy(error));
  yield* archive;
  await fed;
}

/** Merges an archive into `directory`. It replaces files, but never a directory with a file or the reverse. */
export async function extractTree(
  source: AsyncIterable<Uint8Array>,
  directory: PinnedFile,
  options: ExtractOptions,
): Promise<void> {
  const { rootName } = options;
  // A read-only directory gets its mode after its files. Only the current entry's ancestors are remembered.
  const unfinished: { names: readonly string[]; header: Header }[] = [];
  const finishUnless = async (names: readonly string[]) => {
    for (let last = unfinished.at(-1); last?.names.some((name, i) => names[i] !== name); last = unfinished.at(-1)) {
      const { header } = last;
      await withDescendant(directory, last.names, (file) => setAttributes(file, header, options));
      unfinished.pop();
    }
  };
  for await (const entry of tarEntries(source)) {
    const { header } = entry;
    const given = header.name.split('/');
    const names = namesOf((rootName ? [rootName, ...given.slice(1)] : given).join('/'));
    const name = names.at(-1);
    if (names.includes('..')) throw new Error(`${header.name} leads out of the destination`);
    if (rootName?.endsWith('/') && names.length === 1 && header.type !== 'directory')
      throw new Error(`the directory ${rootName} does not exist`);
    await finishUnless(names);
    if (name !== undefined) {
      const isNew = await withParents(directory, names.slice(0, -1), options, (parent) =>
        createEntry(parent, name, header, entry, options),
      );
      if (isNew && header.type === 'directory') unfinished.push({ names, header });
    }
    entry.resume();
  }
  await finishUnless([]);
}

export async function withParents<T>(
  directory: PinnedFile,
  names: readonly string[],
  options: TreeOptions,
  use: (parent: PinnedFile) => Promise<T>,
): Promise<T> {
  const [name, ...rest] = names;
  await options.check?.(directory);
  if (name === undefined) return use(directory);
  if (names.length > MAX_DEPTH) throw new Error(`an entry is more than ${MAX_DEPTH} levels deep`);
  const path = childPath(directory, Buffer.from(name));
  await mkdir(path, 0o755).catch(ignoreErrno('EEXIST'));
  return withPinned(path, async (child) => {
    if (!child.stats.isDirectory()) throw new Error(`cannot copy a directory to ${name}, which is not one`);
    return withParents(child, rest, options, use);
  });
}

/** Returns false for a directory that existed, which keeps its owner and mode. */
export async function createEntry(
  parent: PinnedFile,
  name: string,
  header: Header,
  content: AsyncIterable<unknown>,
  options: TreeOptions,
): Promise<boolean> {
  const path = childPath(parent, Buffer.from(name));
  const existing = await withPinned(path, async ({ stats, mountId }) => ({ stats, mountId })).catch(
    ignoreErrno('ENOENT'),
  );
  if (existing && existing.stats.isDirectory() !== (header.type === 'directory'))
    throw new Error(`cannot replace ${name}, since only one of the two is a directory`);
  if (header.type === 'directory') {
    if (!existing) await mkdir(path, 0o700);
    return !existing;
  }
  if (header.type !== 'file' && header.type !== 'symlink')
    throw new Error(`${header.name} is of the type ${header.type}, which cannot be copied`);
  // A file that is a mount point cannot be renamed over.
  if (existing && existing.mountId !== parent.mountId && header.type === 'file')
    return withPinned(path, async (file) => {
      if (!file.stats.isFile()) throw new Error(`${name} is not a regular file`);
      await options.check?.(file);
      await pipeline(content, (await open(file.path, constants.O_WRONLY | constants.O_TRUNC)).createWriteStream());
      return true;
    });
  const temporary = childPath(parent, Buffer.from(`.${randomUUID()}`));
  try {
    if (header.type === 'symlink') {
      await symlink(header.linkname ?? '', temporary);
      if (options.owners) await lchown(temporary, header.uid, header.gid);
    } else {
      await writeFile(temporary, header, content, options);
    }
    await rename(temporary, path);
  } catch (error) {
    if (!isErrno(error, 'EROFS')) await rm(temporary, { force: true });
    throw error;
  }
  return true;
}

async function writeFile(path: Buffer, header: Header, content: AsyncIterable<unknown>, { owners }: TreeOptions) {
  const handle = await open(path, 'wx', 0o600);
  try {
    for await (const chunk of content) if (chunk instanceof Uint8Array) await handle.appendFile(chunk);
    if (owners) await handle.chown(header.uid, header.gid);
    await handle.chmod(header.mode & (owners ? 0o7777 : 0o777));
    await handle.utimes(header.mtime, header.mtime);
  } finally {
    await handle.close();
  }
}

export async function setAttributes(
  { path, stats }: PinnedFile,
  header: Header,
  { owners }: TreeOptions,
): Promise<void> {
  if (!stats.isDirectory()) return;
  if (owners) await chown(path, header.uid, header.gid);
  await chmod(path, header.mode & (owners ? 0o7777 : 0o1777));
  await utimes(path, header.mtime, header.mtime);
}
