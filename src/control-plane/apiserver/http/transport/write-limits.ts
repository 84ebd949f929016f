import type { Writable } from 'node:stream';

export const LARGE_LIMIT = 256 * 1024;
/** From 16 KiB, Node sizes its TLS buffer for two records. */
export const SMALL_LIMIT = 16 * 1024 - 1;
export const MAX_LARGE_WRITERS = 64;

type Socket = Pick<Writable, 'destroyed'> & { once(event: 'close', listener: () => void): unknown };

/**
 * Decides how much a connection writes at once. Large writes are cheapest, but Node keeps a TLS buffer of the largest
 * one's size until the connection closes. So only the first connections that need them get them.
 */
export class WriteLimits {
  readonly #large = new Set<Socket>();

  /** The limit for a connection that has `wanted` bytes to send. */
  of(socket: Socket, wanted: number): number {
    if (this.#large.has(socket)) return LARGE_LIMIT;
    if (wanted < SMALL_LIMIT || this.#large.size >= MAX_LARGE_WRITERS || socket.destroyed) return SMALL_LIMIT;
    this.#large.add(socket);
    socket.once('close', () => this.#large.delete(socket));
    return LARGE_LIMIT;
  }
}

export const writeLimits = new WriteLimits();
