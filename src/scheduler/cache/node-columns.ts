import type { Resources } from '../../api/resource-amounts.ts';

const INITIAL_CAPACITY = 16;

/** Amounts of the resources that all nodes have, by a node's slot. The arrays are replaced as they grow. */
export class ResourceColumns {
  milliCpu = new Float64Array(INITIAL_CAPACITY);
  memory = new Float64Array(INITIAL_CAPACITY);
  ephemeralStorage = new Float64Array(INITIAL_CAPACITY);

  grow(): void {
    this.milliCpu = doubled(this.milliCpu);
    this.memory = doubled(this.memory);
    this.ephemeralStorage = doubled(this.ephemeralStorage);
  }
}

/**
 * The numbers that are read of hundreds of nodes for each pod, side by side in memory. As fields of objects each would be a
 * pointer or two away, since V8 boxes numbers as large as amounts of memory are.
 */
export class NodeColumns {
  readonly allocatable = new ResourceColumns();
  readonly requested = new ResourceColumns();
  /** Requested, with defaults for containers without requests. */
  readonly nonZero = new ResourceColumns();
  /** How many more pods a node may have. */
  freePods = new Float64Array(INITIAL_CAPACITY);
  readonly #released: number[] = [];
  #slots = 0;

  /** A slot with 0 in all columns. */
  allocate(): number {
    const slot = this.#released.pop() ?? this.#slots++;
    const isFull = slot === this.freePods.length;
    if (isFull) this.freePods = doubled(this.freePods);
    this.freePods[slot] = 0;
    for (const columns of [this.allocatable, this.requested, this.nonZero]) {
      if (isFull) columns.grow();
      columns.milliCpu[slot] = 0;
      columns.memory[slot] = 0;
      columns.ephemeralStorage[slot] = 0;
    }
    return slot;
  }

  release(slot: number): void {
    this.#released.push(slot);
  }
}

/** One node's amounts, read and written in the columns. */
export class NodeResources implements Resources {
  scalar: Map<string, number> | undefined;
  readonly #columns: ResourceColumns;
  readonly #slot: number;

  constructor(columns: ResourceColumns, slot: number) {
    this.#columns = columns;
    this.#slot = slot;
  }

  get milliCpu(): number {
    return this.#columns.milliCpu[this.#slot] ?? 0;
  }

  set milliCpu(amount: number) {
    this.#columns.milliCpu[this.#slot] = amount;
  }

  get memory(): number {
    return this.#columns.memory[this.#slot] ?? 0;
  }

  set memory(amount: number) {
    this.#columns.memory[this.#slot] = amount;
  }

  get ephemeralStorage(): number {
    return this.#columns.ephemeralStorage[this.#slot] ?? 0;
  }

  set ephemeralStorage(amount: number) {
    this.#columns.ephemeralStorage[this.#slot] = amount;
  }
}

function doubled(column: Float64Array): Float64Array<ArrayBuffer> {
  const larger = new Float64Array(2 * column.length);
  larger.set(column);
  return larger;
}
