// Files pass to and from the engine's client through pipes. A confined client, such as Docker from a snap, cannot open
// the temporary directory or hidden directories.
import { createReadStream, createWriteStream } from 'node:fs';
import { lstat, mkdir, readdir, readlink, utimes } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { type Pack, pack } from 'tar-stream';
import { tarEntries } from '../../lib/fs/tar-tree.ts';
import type { Engine } from './engine.ts';

/** By the name in the archive: the path of a file or directory of the host, or a file's content. */
export type Files = Readonly<Record<string, string | Buffer>>;

async function addEntry(archive: Pack, name: string, source: string | Buffer): Promise<void> {
  const add = (header: Parameters<Pack['entry']>[0], content: Buffer = Buffer.alloc(0)) =>
    new Promise<void>((resolve, reject) =>
      archive.entry(header, content, (error) => (error ? reject(error) : resolve())).on('error', reject),
    );
  if (typeof source !== 'string') return add({ name }, source);
  const stats = await lstat(source);
  // Windows has no execute bit, so Docker sets it on everything there.
  const header = { name, mode: process.platform === 'win32' ? 0o755 : stats.mode & 0o7777, mtime: stats.mtime };
  if (stats.isSymbolicLink()) await add({ ...header, type: 'symlink', linkname: await readlink(source) });
  else if (stats.isDirectory()) {
    await add({ ...header, type: 'directory' });
    for (const child of await readdir(source)) await addEntry(archive, `${name}/${child}`, join(source, child));
  } else if (stats.isFile()) {
    const [content, entry] = [createReadStream(source), archive.entry({ ...header, size: stats.size })];
    await new Promise<void>((resolve, reject) => {
      entry.on('error', reject).on('close', resolve);
      entry.on('drain', () => content.resume());
      content.on('error', reject).on('end', () => entry.end(undefined));
      content.on('data', (chunk) => entry.write(chunk) || content.pause());
    }).finally(() => content.destroy());
  }
}

/** A tar archive. `packTree` would need Linux. */
export function archiveOf(files: Files): Readable {
  const archive = pack();
  const fill = async () => {
    for (const [name, source] of Object.entries(files)) await addEntry(archive, name, source);
    archive.finalize();
  };
  fill().catch((error: Error) => archive.destroy(error));
  return Readable.from(archive, { objectMode: false });
}

/** `dir` must exist in the container, which need not run. */
export const copyIn = (engine: Engine, container: string, dir: string, files: Files): Promise<void> =>
  engine.stream(['cp', '-', `${container}:${dir}`], { input: archiveOf(files) });

export const copyTo = (engine: Engine, container: string, path: string, source: string | Buffer): Promise<void> =>
  copyIn(engine, container, posix.dirname(path), { [posix.basename(path)]: source });

/** Copies the regular files below a directory of the container. */
export function copyOut(engine: Engine, container: string, dir: string, destination: string): Promise<void> {
  return engine.stream(['cp', `${container}:${dir}`, '-'], {
    async read(output) {
      for await (const entry of tarEntries(output)) {
        const { name, type, mtime } = entry.header;
        const names = name.split(/[\\/]/).slice(1);
        if (names.includes('..')) throw new Error(`${name} leads out of ${destination}`);
        if (type === 'file') {
          const file = join(destination, ...names);
          await mkdir(dirname(file), { recursive: true, mode: 0o700 });
          await pipeline(Readable.from(entry), createWriteStream(file, { mode: 0o600 }));
          await utimes(file, mtime, mtime);
        } else entry.resume();
      }
    },
  });
}
