import type { Operation } from '../../src/control-plane/store/store.ts';
import { seededRandom } from '../../src/lib/seeded-random.ts';

/** The transaction that gets a revision depends only on the seed, so the whole state at any revision is known. */
export function transactionAt(seed: number, revision: number): Operation[] {
  const random = seededRandom(seed ^ Math.imul(revision, 0x9e3779b1));
  const below = (n: number) => Math.floor(random() * n);
  const value = (bytes: number) => Buffer.alloc(bytes, `${revision} `);
  const large = `/registry/large/${below(100)}`;
  return [
    { type: 'put', key: `/registry/small/${below(1000)}`, value: value(10 + below(300)) },
    below(5) === 0
      ? { type: 'delete', key: large }
      : { type: 'put', key: large, value: value(below(below(50) ? 9000 : 200_000)) },
  ];
}

/** A value starts with the revision that wrote it. */
const describeValue = (value: Buffer | undefined): string =>
  value ? `${value.length} bytes from ${JSON.stringify(value.toString('latin1', 0, 24))}` : 'no value';

export class Model {
  readonly #seed: number;
  readonly #values = new Map<string, Buffer>();
  #revision = 1;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Throws unless `items` are exactly the state at `revision`. Revisions must not go back. */
  check(revision: number, items: readonly { readonly key: string; readonly value: Buffer }[]): void {
    if (revision < this.#revision) throw new Error(`the revision went back from ${this.#revision} to ${revision}`);
    while (this.#revision < revision) {
      for (const operation of transactionAt(this.#seed, ++this.#revision)) {
        if (operation.type === 'put') this.#values.set(operation.key, operation.value);
        else this.#values.delete(operation.key);
      }
    }
    const wrong = items.find(({ key, value }) => !this.#values.get(key)?.equals(value));
    if (wrong) {
      const [found, expected] = [wrong.value, this.#values.get(wrong.key)].map(describeValue);
      throw new Error(`${wrong.key} is wrong at revision ${revision}: it has ${found} instead of ${expected}`);
    }
    if (items.length !== this.#values.size)
      throw new Error(`${this.#values.size - items.length} keys are missing at revision ${revision}`);
  }
}
