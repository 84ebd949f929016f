import { afterMicrotasks } from './event-loop.ts';
import { GroupSize } from './group-size.ts';
import { timeSlices } from './time-slices.ts';

/** Starts similar runs as background work, in groups that fit into a time slice. */
export class SlicedGroups {
  readonly #size = new GroupSize();

  /** Like `Promise.allSettled(items.map(run))`. Later calls start with the group size that earlier ones found. */
  async settle<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<PromiseSettledResult<R>[]> {
    const groups: Promise<PromiseSettledResult<R>[]>[] = [];
    for (let next = 0; next < items.length; ) {
      await timeSlices.background.next();
      const began = performance.now();
      const group = items.slice(next, next + this.#size.value);
      groups.push(Promise.allSettled(group.map(async (item) => run(item))));
      next += group.length;
      await new Promise<void>(afterMicrotasks);
      this.#size.observe(group.length, timeSlices.elapsedSince(began), timeSlices.scale);
    }
    return (await Promise.all(groups)).flat();
  }
}

export const settleInSlices: SlicedGroups['settle'] = (items, run) => new SlicedGroups().settle(items, run);

/** `items.map(convert)` as background work. Not for items that may change meanwhile. */
export async function mapInSlices<T, R>(items: Iterable<T>, convert: (item: T) => R): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) {
    if (timeSlices.background.over) await timeSlices.background.next();
    results.push(convert(item));
  }
  return results;
}
