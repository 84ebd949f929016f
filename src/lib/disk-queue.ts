// Writes that must not stop the process when their disk takes none, as while it is frozen for a snapshot.
import { statSync, write } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { KeyedLock } from './async/keyed-lock.ts';
import { ownBytes } from './own-bytes.ts';

const turns = new KeyedLock();

/** The device of a path, or of the directory that it would be created in. */
export function deviceOf(path: string): number {
  try {
    return statSync(path).dev;
  } catch {
    return path === dirname(path) ? 0 : deviceOf(dirname(path));
  }
}

/**
 * Runs asynchronous file calls after the earlier ones for that device. A call that waits for a disk keeps one of libuv's
 * four threads, which also compress responses and resolve names, so each disk gets only one.
 */
export const inDiskTurn = <T>(device: number, work: () => Promise<T>): Promise<T> => turns.run(String(device), work);

export async function writeAll(fd: number, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length; ) done += (await promisify(write)(fd, bytes, done)).bytesWritten;
}

/** Appends in order, in the device's turns. What arrives during one write goes into the next. */
export class AppendQueue {
  readonly #device: number;
  readonly #maxBytes: number;
  readonly #append: (chunks: readonly Uint8Array[]) => Promise<void>;
  #next: { readonly chunks: Uint8Array[]; readonly done: Promise<void> } | undefined;
  #bytes = 0;

  constructor(device: number, maxBytes: number, append: (chunks: readonly Uint8Array[]) => Promise<void>) {
    this.#device = device;
    this.#maxBytes = maxBytes;
    this.#append = append;
  }

  /** Resolves when the bytes are written. Rejects at once if `maxBytes` are waiting already. */
  write(bytes: Uint8Array): Promise<void> {
    if (this.#bytes >= this.#maxBytes) return Promise.reject(new Error('too much is waiting for the disk'));
    this.#bytes += bytes.length;
    if (!this.#next) {
      const chunks: Uint8Array[] = [];
      this.#next = { chunks, done: Promise.resolve().then(() => inDiskTurn(this.#device, () => this.#flush(chunks))) };
    }
    this.#next.chunks.push(ownBytes(bytes));
    return this.#next.done;
  }

  /** Removes what has not been handed to the disk, for a process that is about to exit. */
  takeWaiting(): Uint8Array[] {
    return this.#next?.chunks.splice(0) ?? [];
  }

  /** Resolves when everything so far has been written or has failed. */
  async drained(): Promise<void> {
    await this.#next?.done.catch(() => {});
    await inDiskTurn(this.#device, async () => {});
  }

  async #flush(chunks: readonly Uint8Array[]): Promise<void> {
    this.#next = undefined;
    try {
      await this.#append(chunks);
    } finally {
      for (const { length } of chunks) this.#bytes -= length;
    }
  }
}
