import { isInt64 } from '../../schema/go-number.ts';
import { quote } from '../../schema/quote.ts';

export type IndexesProblem = { readonly problem: string };

/** A list of completion indexes such as "0,3-5", as the bounds of each fragment. */
const fragmentsOf = (text: string): readonly (readonly string[])[] =>
  text === '' ? [] : text.split(',').map((fragment) => fragment.split('-'));

/** The list is valid if its bounds, read from left to right, rise strictly and stay below `completions`. */
function problemOf(fragments: readonly (readonly string[])[], completions: number): string | undefined {
  const tooLong = fragments.find(({ length }) => length > 2)?.join('-');
  if (tooLong !== undefined)
    return `the fragment ${quote(tooLong)} violates the requirement that an index interval can have at most two parts separated by '-'`;
  let previous = -1;
  for (const bound of fragments.flat()) {
    const index = Number(bound);
    if (!/^\+?\d+$/.test(bound) || !isInt64(index))
      return `cannot convert string to integer for index: ${quote(bound)}`;
    if (index >= completions) return `too large index: ${quote(bound)}`;
    if (index <= previous) return `non-increasing order, previous: ${previous}, current: ${index}`;
    previous = index;
  }
  return undefined;
}

const rangeOf = (bounds: readonly string[]) => ({ first: Number(bounds[0]), last: Number(bounds.at(-1)) });

/** The number of indexes in the list, or its problem. */
export function parseIndexes(text: string, completions: number): number | IndexesProblem {
  const fragments = fragmentsOf(text);
  const problem = problemOf(fragments, completions);
  return problem ? { problem } : fragments.map(rangeOf).reduce((sum, { first, last }) => sum + last - first + 1, 0);
}

export function indexesProblem(field: string, text: string, completions: number): string | undefined {
  const problem = problemOf(fragmentsOf(text), completions);
  return problem && `error parsing ${field}: ${problem}`;
}

/** The lowest index that the two lists name twice. Invalid fragments have their own error, and are skipped. */
export function overlap(a: string, b: string, completions: number): number | undefined {
  const ranges = [...fragmentsOf(a), ...fragmentsOf(b)]
    .filter((bounds) => !problemOf([bounds], completions))
    .map(rangeOf)
    .sort((x, y) => x.first - y.first);
  return ranges.find(({ first }, i) => first <= (ranges[i - 1]?.last ?? -1))?.first;
}
