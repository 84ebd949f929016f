import { constants, createReadStream } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { RESTORED_FILE_TIME } from '../../../kube/component-base/addon.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { type BatchEvent, isBatchEvent } from '../core/events.ts';
import { writeAt } from './data-file.ts';

const NEWLINE = 10;
const CHECKSUM_LENGTH = 8;

const checksum = (json: string | Buffer) => crc32(json).toString(16).padStart(CHECKSUM_LENGTH, '0');

interface Origin {
  /** Tells the file from a copy of it. */
  readonly identity: string;
  /** `skiff restore` has written the file, and nothing has since. */
  readonly wasRestored: boolean;
}

/**
 * An append-only file of events. Each commit is one line, a CRC-32 and a JSON array, so it is replayed whole or not at
 * all, and every prefix of the file is a valid state. Backups rely on that.
 */
export class Journal {
  readonly origin: Origin;
  readonly #file: FileHandle;
  readonly #beforeCommit: () => Promise<void>;
  #size: number;
  readonly #pending: BatchEvent[] = [];
  /** The last commit that has started, and the one that waits for it. */
  #current: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  /** Drops an incomplete last commit, and throws for any other damage. `beforeCommit` syncs what events refer to. */
  static async open(
    path: string,
    replay: (event: BatchEvent) => void,
    beforeCommit: () => Promise<void>,
  ): Promise<Journal> {
    const file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
    try {
      let size = 0;
      let torn = false;
      for await (const line of lines(path)) {
        if (torn) throw new Error(`${path} is damaged at byte ${size}`);
        const json = line.subarray(CHECKSUM_LENGTH);
        torn = line.toString('latin1', 0, CHECKSUM_LENGTH) !== checksum(json);
        if (torn) continue;
        const events: unknown = jsonParse(json.toString());
        if (!Array.isArray(events) || !events.every(isBatchEvent))
          throw new Error(`${path} has an unknown record at byte ${size}; it may be from a newer Skiff`);
        for (const event of events) replay(event);
        size += line.length + 1;
      }
      const stats = await file.stat({ bigint: true });
      if (stats.size > size) await file.truncate(size);
      const wasRestored = Number(stats.mtimeMs) === RESTORED_FILE_TIME;
      return new Journal(file, { identity: `${stats.ino} ${stats.birthtimeNs}`, wasRestored }, size, beforeCommit);
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  private constructor(file: FileHandle, origin: Origin, size: number, beforeCommit: () => Promise<void>) {
    this.origin = origin;
    this.#file = file;
    this.#size = size;
    this.#beforeCommit = beforeCommit;
  }

  append(event: BatchEvent): void {
    this.#pending.push(event);
  }

  /** Resolves once all events so far are on disk. Concurrent calls share a commit. After a failure, the next retries. */
  flush(): Promise<void> {
    if (this.#pending.length === 0) return Promise.resolve();
    const start = () => {
      this.#next = undefined;
      this.#current = this.#commit();
      return this.#current;
    };
    this.#next ??= this.#current.then(start, start);
    return this.#next;
  }

  async close(): Promise<void> {
    await this.flush().finally(() => this.#file.close());
  }

  async #commit(): Promise<void> {
    const count = this.#pending.length;
    if (count === 0) return;
    const json = JSON.stringify(this.#pending);
    const line = Buffer.from(`${checksum(json)}${json}\n`);
    await this.#beforeCommit();
    await writeAt(this.#file, line, this.#size);
    await this.#file.datasync();
    this.#size += line.length;
    this.#pending.splice(0, count);
  }
}

/** The lines that end with a newline. */
async function* lines(path: string): AsyncIterable<Buffer> {
  let rest: Buffer[] = [];
  const chunks: AsyncIterable<Buffer> = createReadStream(path, { highWaterMark: 2 ** 18 });
  for await (const chunk of chunks) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      yield Buffer.concat([...rest, chunk.subarray(start, end)]);
      rest = [];
      start = end + 1;
    }
    rest.push(chunk.subarray(start));
  }
}
