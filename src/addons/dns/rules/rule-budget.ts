import { compileWithGroups, type LinearRegExp } from '../../../kube/cel/values/regexp.ts';

/** For each ConfigMap. A query may pass every rule, and matching takes a step per character and instruction. */
const LIMITS = { rules: 1000, 'instructions in regular expressions': 2000, words: 50_000 };

const FAILED_PATTERN_COST = 100;

export type Cost = Map<keyof typeof LIMITS, number>;

/** Bounds the work that a configuration can cause per query. */
export class RuleBudget {
  readonly #spent: Cost = new Map();
  readonly #limits: typeof LIMITS;

  constructor(limits: Partial<typeof LIMITS> = {}) {
    this.#limits = { ...LIMITS, ...limits };
  }

  get isExceeded(): boolean {
    return [...this.#spent].some(([what, total]) => total > this.#limits[what]);
  }

  /** Throws beyond the limit. */
  charge(what: keyof typeof LIMITS, amount = 1): void {
    const total = (this.#spent.get(what) ?? 0) + amount;
    this.#spent.set(what, total);
    if (total > this.#limits[what]) throw new Error(`the ConfigMap may have at most ${this.#limits[what]} ${what}`);
  }

  /** Throws for an invalid pattern. */
  compile(pattern: string): LinearRegExp {
    const what = 'instructions in regular expressions';
    this.charge(what, 0);
    const compiled = compileWithGroups(pattern, this.#limits[what]);
    this.charge(what, typeof compiled === 'string' ? FAILED_PATTERN_COST : compiled.size);
    if (typeof compiled === 'string') throw new Error(compiled);
    return compiled;
  }

  /** Returns the result of `work` and what it has charged. */
  measure<T>(work: () => T): readonly [T, Cost] {
    const before = new Map(this.#spent);
    const result = work();
    return [result, new Map([...this.#spent].map(([what, total]) => [what, total - (before.get(what) ?? 0)]))];
  }

  /** Charges `cost` only if all of it fits. */
  tryCharge(cost: Cost): boolean {
    const fits = [...cost].every(([what, amount]) => (this.#spent.get(what) ?? 0) + amount <= this.#limits[what]);
    if (fits) for (const [what, amount] of cost) this.charge(what, amount);
    return fits;
  }
}
