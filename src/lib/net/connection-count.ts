import type { Socket } from 'node:net';

interface Limits {
  readonly connections: number;
  readonly connectionsPerAddress: number;
}

/** Limits connections in total and per remote address, so that one client cannot exhaust them. */
export class ConnectionCount {
  readonly #limits: Limits;
  readonly #byAddress = new Map<string, number>();
  #all = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Counts a connection until it closes. Returns false if it exceeds a limit; the caller must then close it. */
  admit(socket: Socket): boolean {
    const address = socket.remoteAddress ?? '';
    const count = this.#byAddress.get(address) ?? 0;
    if (this.#all >= this.#limits.connections || count >= this.#limits.connectionsPerAddress) return false;
    this.#all++;
    this.#byAddress.set(address, count + 1);
    socket.once('close', () => {
      this.#all--;
      const left = (this.#byAddress.get(address) ?? 1) - 1;
      if (left > 0) this.#byAddress.set(address, left);
      else this.#byAddress.delete(address);
    });
    return true;
  }
}
