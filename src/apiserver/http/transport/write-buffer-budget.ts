const MUCH = 256 * 1024;
const LITTLE = 16 * 1024;
/** With so many bytes written that no client has taken yet, more go out in small portions. */
const PLENTY = 16 * 1024 * 1024;

/**
 * Bytes that were handed to sockets and have not left, of all connections together. Long answers go out in large writes,
 * which cost least; but of a client that does not read one write stays in memory, so that where many such are waited for
 * the next ones are given less.
 */
export class WriteBufferBudget {
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** How much one connection may have under way now. */
  get share(): number {
    return this.#bytes < PLENTY ? MUCH : LITTLE;
  }

  begin(bytes: number): void {
    this.#bytes += bytes;
  }

  end(bytes: number): void {
    this.#bytes -= bytes;
  }
}

export const writeBufferBudget = new WriteBufferBudget();

/** What one connection has under way: one write at a time, of which Node does not always tell the end when it breaks. */
export class ConnectionBudget {
  #bytes = 0;

  begin(bytes: number): void {
    this.#bytes = bytes;
    writeBufferBudget.begin(bytes);
  }

  /** The write is over, or the connection; the second time nothing happens. */
  end(): void {
    writeBufferBudget.end(this.#bytes);
    this.#bytes = 0;
  }

  /** There is as much as the connection may have, with so many bytes more. */
  fullWith(more: number): boolean {
    return this.#bytes + more >= writeBufferBudget.share;
  }
}
