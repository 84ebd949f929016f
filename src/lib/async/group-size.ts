/** How long a group of similar work should take. */
const GROUP_MS = 8;
const MAX_GROUP = 32;

/** The size after a group whose cost would have let `fitting` members run. It at most doubles, since the next may cost more. */
export const nextGroupSize = (size: number, fitting: number, max: number): number =>
  Math.max(1, Math.floor(Math.min(fitting, 2 * size, max)));

/**
 * How many similar runs fit into a time slice. A write runs more code than the CPU's caches hold, so the members of a
 * group, which pass through each step together, cost much less than single writes.
 */
export class GroupSize {
  value = 1;

  observe(runs: number, ms: number, scale: number): void {
    this.value = nextGroupSize(this.value, (runs * GROUP_MS * scale) / ms, MAX_GROUP * scale);
  }
}
