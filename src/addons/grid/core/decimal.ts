// Exact arithmetic on decimal text. Libraries expand an exponent into digits or round, and a volunteer chooses both.

/** `factor` × 0.`digits` × 10^`exponent`. The factor is short, and the digits may be many. */
export interface Decimal {
  readonly factor: bigint;
  readonly digits: string;
  readonly exponent: bigint;
}

const NUMBER = /^([-+]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:[eE]([-+]?\d{1,400}))?$/;
const DIGITS_PER_STEP = 200;

export const isDecimal = (text: string): boolean => NUMBER.test(text);

/** Throws unless `isDecimal`. */
export function parseDecimal(text: string): Decimal {
  const [all, sign, whole = '', fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  if (all === undefined) throw new Error('not a decimal number');
  return {
    factor: sign === '-' ? -1n : 1n,
    digits: whole + fraction,
    exponent: BigInt(exponent) + BigInt(whole.length),
  };
}

const magnitude = (value: bigint) => (value < 0n ? -value : value);

export const absolute = (value: Decimal): Decimal => ({ ...value, factor: magnitude(value.factor) });

export const scale = (value: Decimal, by: bigint): Decimal => ({ ...value, factor: value.factor * by });

/** `short` must have few digits. */
export const multiply = (value: Decimal, short: Decimal): Decimal => ({
  factor: value.factor * short.factor * BigInt(short.digits),
  digits: value.digits,
  exponent: value.exponent + short.exponent - BigInt(short.digits.length),
});

/**
 * The sign of the sum of up to ten terms. It adds their digits from the most significant on, and stops once the rest
 * cannot change the sign. The partial sum therefore stays short, and each step between two yields takes bounded time.
 */
export function* signOfSum(terms: readonly Decimal[]): Generator<void, bigint> {
  // What is left of a term is less than 10^bound.
  const rests = terms.map((term) => ({ ...term, bound: term.exponent + BigInt(String(term.factor).length) }));
  let [sum, unit] = [0n, 0n];
  for (;;) {
    const [next] = rests.filter(({ digits }) => digits !== '').sort((a, b) => (a.bound > b.bound ? -1 : 1));
    if (!next || (sum !== 0n && (unit > next.bound || magnitude(sum) >= 10n ** (next.bound + 1n - unit))))
      return sum === 0n ? 0n : sum / magnitude(sum);
    const piece = next.digits.slice(0, DIGITS_PER_STEP);
    next.digits = next.digits.slice(piece.length);
    next.exponent -= BigInt(piece.length);
    next.bound -= BigInt(piece.length);
    if (sum === 0n) unit = next.exponent;
    if (next.exponent < unit) [sum, unit] = [sum * 10n ** (unit - next.exponent), next.exponent];
    sum += next.factor * BigInt(piece) * 10n ** (next.exponent - unit);
    yield;
  }
}
