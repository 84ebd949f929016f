/**
 * Go refuses `1.0` and `1e3` for an integer field, and JSON.parse makes the same of them as of `1` and `1000`. The few
 * texts that have such numbers are parsed a second time, with a symbol in place of each: a scalar to patches, and
 * nothing that JSON could hold. `decode` refuses these symbols where Go refuses the numbers.
 */

import { endOfString } from '../utils/json-parse.ts';
import { exactNumber, MAX_DEPTH, nestsDeeper, parseLiterals } from './json.ts';

/** The end of such a number, within strings too: rules out nearly all texts at the speed of a search. */
const floatEnd = /\d[.eE][+-]?\d+\s*[,}\]]/;

/**
 * The value of a valid JSON text, each number with a fraction or exponent as a symbol whose description is its source;
 * undefined where there is none. Only good for finding out whether decoding fails.
 */
export function withFloatLiterals(text: string): unknown {
  if (!floatEnd.test(text) || !hasFloatLiteral(text) || nestsDeeper(text, MAX_DEPTH)) return undefined;
  return parseLiterals(text, (literal) => (/[.eE]/.test(literal) ? Symbol(literal) : exactNumber(literal)));
}

function hasFloatLiteral(text: string): boolean {
  const next = /"|\d[.eE]/g;
  for (let found = next.exec(text); found; found = next.exec(text)) {
    if (found[0] !== '"') return true;
    next.lastIndex = endOfString(text, found.index) + 1;
  }
  return false;
}
