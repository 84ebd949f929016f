/** A place in the queue and, once granted, a part of the capacity. */
export interface Permit {
  readonly isGranted: boolean;
  /** Returns the part, or leaves the queue. Idempotent. */
  release(): void;
}

interface Waiter {
  readonly wanted: number;
  readonly onGranted: () => void;
  /** What it holds; 0 while it waits. */
  held: number;
}

interface Party {
  held: number;
  /** When it last got or returned a part, which decides among parties that hold the same. */
  turn: number;
  readonly waiting: Set<Waiter>;
}

/**
 * Divides a capacity among parties. Each holds at most half, so one alone cannot make the others wait, and the party that
 * holds the least goes next. A larger request counts as that half, and so runs alone within its party. A permit is granted
 * whole, so holders never wait for each other.
 */
export class FairSemaphore {
  #capacity: number;
  #held = 0;
  #turns = 0;
  readonly #parties = new Map<string, Party>();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get held(): number {
    return this.#held;
  }

  /** Granted permits stay valid. */
  resize(capacity: number): void {
    this.#capacity = capacity;
    this.#grant();
  }

  /** `amount` is at least 1. `onGranted` is called once, possibly before this returns, and must not call back. */
  acquire(name: string, amount: number, onGranted: () => void): Permit {
    const party = this.#parties.get(name) ?? { held: 0, turn: ++this.#turns, waiting: new Set() };
    this.#parties.set(name, party);
    const waiter: Waiter = { wanted: amount, onGranted, held: 0 };
    party.waiting.add(waiter);
    this.#grant();
    return {
      get isGranted() {
        return waiter.held > 0;
      },
      release: () => this.#release(name, party, waiter),
    };
  }

  #release(name: string, party: Party, waiter: Waiter): void {
    if (!party.waiting.delete(waiter) && waiter.held === 0) return;
    if (waiter.held > 0) party.turn = ++this.#turns;
    party.held -= waiter.held;
    this.#held -= waiter.held;
    waiter.held = 0;
    if (party.held === 0 && party.waiting.size === 0) this.#parties.delete(name);
    this.#grant();
  }

  /** Nobody passes the next in turn, so that large requests do not starve. */
  #grant(): void {
    for (let next = this.#next(); next && this.#held + next.amount <= this.#capacity; next = this.#next()) {
      const { party, waiter, amount } = next;
      party.waiting.delete(waiter);
      party.turn = ++this.#turns;
      party.held += amount;
      this.#held += amount;
      waiter.held = amount;
      waiter.onGranted();
    }
  }

  #next(): { party: Party; waiter: Waiter; amount: number } | undefined {
    const share = Math.max(1, Math.floor(this.#capacity / 2));
    let next: { party: Party; waiter: Waiter; amount: number } | undefined;
    for (const party of this.#parties.values()) {
      const [waiter] = party.waiting;
      if (!waiter) continue;
      const amount = Math.min(waiter.wanted, share);
      if (party.held + amount > share) continue;
      if (!next || (party.held - next.party.held || party.turn - next.party.turn) < 0) next = { party, waiter, amount };
    }
    return next;
  }
}
