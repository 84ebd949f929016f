import type { NodeUsage } from '../../component-base/resource-usage.ts';
import type { Clock } from '../../utils/async/clock.ts';
import { type NodeCount, usageBetween } from './usage.ts';

/** Who asks again within this time gets the same answer. */
const FRESH_MS = 10_000;
/** An average over more than this says little of now. */
const MAX_WINDOW_MS = 60_000;
/** Between two looks of which the first is of no use by itself. */
const SHORT_WINDOW_MS = 1_000;

/**
 * What one node uses, measured when somebody asks: from the last look where that is not long ago, else from two looks a
 * second apart. While nobody asks, nothing happens.
 */
export class NodeMeter {
  readonly #sample: () => Promise<NodeCount>;
  readonly #clock: Clock;
  #last: { readonly at: number; readonly count: NodeCount } | undefined;
  #answer: { readonly at: number; readonly usage: Promise<NodeUsage> } | undefined;

  constructor(sample: () => Promise<NodeCount>, clock: Clock) {
    this.#sample = sample;
    this.#clock = clock;
  }

  /** Rejects where the node cannot be asked; that, too, is the answer for a while. */
  usage(): Promise<NodeUsage> {
    const at = this.#clock.now();
    if (!this.#answer || at - this.#answer.at >= FRESH_MS) this.#answer = { at, usage: this.#measure() };
    return this.#answer.usage;
  }

  async #measure(): Promise<NodeUsage> {
    const known = this.#last;
    const usable = known !== undefined && this.#clock.now() - known.at <= MAX_WINDOW_MS;
    const before = usable ? known.count : await this.#count();
    if (!usable) await this.#clock.sleep(SHORT_WINDOW_MS);
    return usageBetween(before, await this.#count());
  }

  async #count(): Promise<NodeCount> {
    const at = this.#clock.now();
    const count = await this.#sample();
    this.#last = { at, count };
    return count;
  }
}
