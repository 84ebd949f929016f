import { SizedQueue } from './sized-queue.ts';

export interface BacklogItem {
  /** What the item keeps in memory. It counts once, however many backlogs hold it. */
  readonly retains: object | undefined;
  readonly bytes: number;
}

interface Budget {
  retain(object: object, bytes: number): void;
  release(object: object): void;
}

/** A queue whose items count against a budget. */
export class Backlog<T extends BacklogItem> extends SizedQueue<T> {
  readonly #budget: Budget;

  constructor(budget: Budget) {
    super();
    this.#budget = budget;
  }

  override push(item: T): void {
    super.push(item);
    if (item.retains) this.#budget.retain(item.retains, item.bytes);
  }

  override shift(): T | undefined {
    const item = super.shift();
    if (item?.retains) this.#budget.release(item.retains);
    return item;
  }

  clear(): void {
    while (this.length > 0) this.shift();
  }
}
