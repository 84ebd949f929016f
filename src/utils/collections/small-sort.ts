/** Above this, insertion sort loses to Array.prototype.sort. */
const FEW = 16;

/**
 * Sorts in place, stably, by UTF-16 order of a key. For hot paths with mostly a few items, where the fixed cost of
 * Array.prototype.sort (a kilobyte of garbage) would dominate.
 */
export function sortBy<T>(items: T[], keyOf: (item: T) => string): T[] {
  if (items.length > FEW) return items.sort((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)));
  for (let i = 1; i < items.length; i++) {
    const item = items[i];
    if (item === undefined) continue;
    const key = keyOf(item);
    let at = i;
    for (let before = items[at - 1]; before !== undefined && keyOf(before) > key; ) {
      items[at--] = before;
      before = at > 0 ? items[at - 1] : undefined;
    }
    items[at] = item;
  }
  return items;
}

const itself = (text: string): string => text;

export const sortStrings = (texts: string[]): string[] => (texts.length > FEW ? texts.sort() : sortBy(texts, itself));
