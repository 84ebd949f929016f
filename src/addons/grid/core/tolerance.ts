import { absolute, isDecimal, multiply, parseDecimal, scale, signOfSum } from './decimal.ts';

export interface Tolerance {
  readonly relativeTolerance: number;
  readonly absoluteTolerance: number;
}

/** Separators of CSV, JSON and the like are tokens of their own. Whitespace only separates. */
const TOKEN = /[,;:=()[\]{}"]|[^ \t\r\n,;:=()[\]{}"]+/g;
const TOKENS_PER_STEP = 2000;
/** Several times the rounding error of a double. */
const MARGIN = 2 ** -50;

/** Whether doubles prove that two numbers agree, in spite of their rounding. That settles most pairs quickly. */
function clearlyAgree(a: number, b: number, { relativeTolerance, absoluteTolerance }: Tolerance): boolean {
  const larger = Math.max(Math.abs(a), Math.abs(b));
  const limit = Math.max(absoluteTolerance, relativeTolerance * larger);
  return larger > 1e-290 && larger < 1e290 && Math.abs(a - b) + larger * MARGIN < limit * (1 - MARGIN);
}

/** A tolerance counts as the decimal number that the Batch shows, not as the double nearest to it. */
function* exactlyAgree(left: string, right: string, tolerance: Tolerance): Generator<void, boolean> {
  const [a, b] = [parseDecimal(left), parseDecimal(right)];
  const sign = yield* signOfSum([a, scale(b, -1n)]);
  const share = parseDecimal(String(tolerance.relativeTolerance));
  const limits = [a, b].map((number) => multiply(absolute(number), share));
  for (const limit of [parseDecimal(String(tolerance.absoluteTolerance)), ...limits]) {
    if ((yield* signOfSum([limit, scale(a, -sign), scale(b, sign)])) >= 0n) return true;
  }
  return false;
}

/** Whether two texts have the same words, and numbers within the tolerance. Yields so that the caller can pause. */
export function* compareWithin(left: string, right: string, tolerance: Tolerance): Generator<void, boolean> {
  const others = right.matchAll(TOKEN);
  let count = 0;
  for (const [token] of left.matchAll(TOKEN)) {
    const other = others.next().value?.[0];
    if (other === undefined) return false;
    if (++count % TOKENS_PER_STEP === 0) yield;
    if (token === other) continue;
    if (!isDecimal(token) || !isDecimal(other)) return false;
    if (!clearlyAgree(Number(token), Number(other), tolerance) && !(yield* exactlyAgree(token, other, tolerance)))
      return false;
  }
  return others.next().done === true;
}
