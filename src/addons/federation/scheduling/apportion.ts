/**
 * Divides `total` in proportion to `weights` by the D'Hondt method, under which a larger total never lowers a share.
 * Ties go to the smaller share, then to the earlier entry. Weights that are all zero count as equal.
 */
export function apportion(total: number, weights: readonly number[]): number[] {
  const effective = weights.some((weight) => weight > 0) ? weights : weights.map(() => 1);
  const sum = effective.reduce((a, b) => a + b, 0);
  const seats = effective.map((weight) => ({ weight, count: Math.floor((total * weight) / sum) }));
  // Rounding down loses less than one per entry, unless a custom resource's replicas exceed a float's precision.
  const remainder = total - seats.reduce((given, { count }) => given + count, 0);
  for (let left = Math.min(remainder, seats.length); left > 0; left--) {
    const best = seats.reduce((a, b) => {
      const advantage = b.weight * (a.count + 1) - a.weight * (b.count + 1);
      return advantage > 0 || (advantage === 0 && b.count < a.count) ? b : a;
    });
    best.count++;
  }
  return seats.map(({ count }) => count);
}
