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
export function expandsBeyond(pattern: string, limit: number): boolean {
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
    if (size > limit) return true;
  }
  return false;
}

/** Kubernetes accepts duplicate group names and re2js does not. Nothing here reads groups. */
export function withoutGroupNames(pattern: string): string {
  return pattern.replace(TOKEN, (token) => (/^\(\?P?</.test(token) ? '(?:' : token));
}
