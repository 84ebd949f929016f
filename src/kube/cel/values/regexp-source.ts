/** Checks and rewrites of a pattern's text before re2js compiles it. */

const TOKEN = new RegExp(
  [
    /\\Q.*?(?:\\E|$)/,
    /\\[pPx]\{\^?\w*\}|\\[pP]?./,
    /\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]?/,
    /\(\?[imsU-]*[:)]|\(\?P?<\w+>/,
    /\{\d+(?:,\d*)?\}|./,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gs',
);

const MAX_REPEAT = 1000;
/** Each `\pL` expands to hundreds of ranges. */
const UNICODE_CLASS_SIZE = 50;

/**
 * Whether a pattern has more than `limit` elements once its repeats are written out. The limit of re2js is fixed, and
 * lets a pattern of 10 kB take seconds and a gigabyte to compile.
 */
export const expandsBeyond = (pattern: string, limit: number): boolean => expandedSize(pattern, limit) > limit;

/** Case folding visits every character of a range, which takes as long as compiling this many elements. */
const FOLDED_RANGE_SIZE = 2000;
const WIDE_RANGE = /-(?:\\x\{|[^\0-\u07ff])/g;

/** The work of compiling a pattern, in elements. Not exact beyond `limit`. */
export function compileCost(pattern: string, limit: number): number {
  const folded = /\(\?[msU]*i/.test(pattern) ? (pattern.match(WIDE_RANGE)?.length ?? 0) : 0;
  return expandedSize(pattern, limit) + folded * FOLDED_RANGE_SIZE;
}

function expandedSize(pattern: string, limit: number): number {
  const groupStarts: number[] = [];
  let size = (pattern.match(/\\p/gi)?.length ?? 0) * UNICODE_CLASS_SIZE;
  let operandStart = size;
  for (const [token] of pattern.matchAll(TOKEN)) {
    const repeat = Number(/^\{(?:\d+,)?(\d+)/.exec(token)?.[1]);
    if (repeat <= MAX_REPEAT) size += (size - operandStart) * Math.max(0, repeat - 1);
    else if (token === ')') operandStart = groupStarts.pop() ?? 0;
    // A repeat after an operator, flags or an empty quote still applies to the operand before them.
    else if (/^(?:[*+?]|\(.*\)|\\Q\\E)$/.test(token)) size++;
    else if (token.startsWith('(')) groupStarts.push(size++);
    else {
      size += token.startsWith('\\Q') ? token.length : 1;
      operandStart = size - 1;
    }
    if (size > limit) break;
  }
  return size;
}

/** Kubernetes accepts duplicate group names and re2js does not. CEL reads no groups. */
export function withoutGroupNames(pattern: string): string {
  return pattern.replace(TOKEN, (token) => (/^\(\?P?</.test(token) ? '(?:' : token));
}
