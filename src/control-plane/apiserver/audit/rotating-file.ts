import { close, closeSync, createReadStream, createWriteStream, fstatSync, open, openSync } from 'node:fs';
import { readdir, rename, unlink } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createGzip } from 'node:zlib';
import type { Clock } from '../../../lib/async/clock.ts';
import { AppendQueue, writeAll } from '../../../lib/disk-queue.ts';
import { makeDirectory, makeDirectorySync } from '../../../lib/fs/make-directory.ts';
import type { Logger } from '../../../lib/log.ts';

export interface RotatingFileOptions {
  readonly path: string;
  /** Size at which the file is rotated; 0 disables rotation. */
  readonly maxBytes: number;
  /** Number of backups to keep; 0 keeps all. */
  readonly maxBackups: number;
  /** 0 keeps backups indefinitely. */
  readonly maxAgeDays: number;
  /** Whether to gzip backups. */
  readonly compress: boolean;
  readonly clock: Clock;
  readonly log: Logger;
}

const DAY = 24 * 60 * 60 * 1000;
const PACKED = '.gz';
/** What a log holds while its disk takes no writes. */
export const MAX_WAITING_BYTES = 8 * 2 ** 20;

/**
 * A log file rotated by size, with kube-apiserver's backup names (audit-2026-01-01T00-00-00.000.log). All files are
 * readable only by their owner.
 */
export class RotatingFile {
  readonly #options: RotatingFileOptions;
  readonly #queue: AppendQueue;
  #rotatedAt = 0;
  #file: number;
  #size: number;
  #closed = false;
  #pruning: Promise<void> = Promise.resolve();

  /** Throws the system error if the file cannot be opened. */
  constructor(options: RotatingFileOptions) {
    this.#options = options;
    makeDirectorySync(dirname(options.path), 0o700);
    this.#file = openSync(options.path, 'a', 0o600);
    const { size, dev } = fstatSync(this.#file);
    this.#size = size;
    this.#queue = new AppendQueue(dev, MAX_WAITING_BYTES, (chunks) => this.#append(chunks));
    if (options.maxBytes > 0) this.#tidySoon();
  }

  /** Resolves when the bytes are appended. */
  write(bytes: Uint8Array): Promise<void> {
    return this.#closed ? Promise.reject(new Error('the log is closed')) : this.#queue.write(bytes);
  }

  async #append(chunks: readonly Uint8Array[]): Promise<void> {
    const { maxBytes } = this.#options;
    if (fstatSync(this.#file).nlink === 0) await this.#reopen();
    const batch: Uint8Array[] = [];
    const flush = async () => {
      const bytes = Buffer.concat(batch.splice(0));
      await writeAll(this.#file, bytes);
      this.#size += bytes.length;
    };
    let size = this.#size;
    for (const chunk of chunks) {
      if (maxBytes > 0 && size > 0 && size + chunk.length > maxBytes) {
        await flush();
        await this.#rotate();
        size = 0;
      }
      batch.push(chunk);
      size += chunk.length;
    }
    await flush();
  }

  async #rotate(): Promise<void> {
    const { path, clock } = this.#options;
    const extension = extname(path);
    const stem = path.slice(0, path.length - extension.length);
    // A backlog can fill several files within a millisecond.
    this.#rotatedAt = Math.max(clock.now(), this.#rotatedAt + 1);
    const time = new Date(this.#rotatedAt).toISOString().slice(0, -1).replaceAll(':', '-');
    await rename(path, `${stem}-${time}${extension}`);
    await this.#reopen();
    this.#tidySoon();
  }

  async #reopen(): Promise<void> {
    const { path } = this.#options;
    await makeDirectory(dirname(path), 0o700);
    const old = this.#file;
    this.#file = await promisify(open)(path, 'a', 0o600);
    this.#size = 0;
    await promisify(close)(old);
  }

  /** Queues a pass that compresses and removes old backups. */
  #tidySoon(): void {
    this.#pruning = this.#pruning
      .then(() => this.#tidy())
      .catch((error: unknown) =>
        this.#options.log.error({ err: error }, 'Failed to remove or compress old audit logs'),
      );
  }

  async #tidy(): Promise<void> {
    const { path, maxBackups, maxAgeDays, compress, clock } = this.#options;
    const directory = dirname(path);
    const extension = extname(path);
    const prefix = `${basename(path, extension)}-`;
    const backups = (await readdir(directory))
      .flatMap((name) => {
        const time = timeOf(name, prefix, extension);
        return time === undefined ? [] : [{ name, time }];
      })
      .sort((a, b) => b.time - a.time);
    for (const [i, { name, time }] of backups.entries()) {
      const file = join(directory, name);
      const late = maxAgeDays > 0 && clock.now() - time > maxAgeDays * DAY;
      if (late || (maxBackups > 0 && i >= maxBackups)) await unlink(file);
      else if (compress && !name.endsWith(PACKED)) await pack(file);
    }
  }

  /** Waits for queued writes and a running cleanup. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await this.#queue.drained();
    closeSync(this.#file);
    await this.#pruning;
  }
}

/** The rotation time in a backup's name; undefined for other files. */
function timeOf(name: string, prefix: string, extension: string): number | undefined {
  const plain = name.endsWith(PACKED) ? name.slice(0, -PACKED.length) : name;
  if (!plain.startsWith(prefix) || !plain.endsWith(extension)) return undefined;
  const text = plain.slice(prefix.length, plain.length - extension.length);
  const match = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})$/.exec(text);
  return match ? Date.parse(`${match[1]}T${match[2]}:${match[3]}:${match[4]}Z`) : undefined;
}

async function pack(file: string): Promise<void> {
  const half = `${file}${PACKED}.part`;
  await pipeline(createReadStream(file), createGzip(), createWriteStream(half, { mode: 0o600 }));
  await rename(half, file + PACKED);
  await unlink(file);
}
