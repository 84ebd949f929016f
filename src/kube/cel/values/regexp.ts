/**
 * RE2 regular expressions, matched in linear time by re2js. Patterns come from users, and JavaScript's own engine can
 * backtrack without bound. https://github.com/google/re2/wiki/Syntax
 */

import type { RE2JS } from 're2js';
import { LruMap } from '../../../lib/collections/lru-map.ts';
import { packageRequire } from '../../../lib/package-require.ts';
import { compileCost, expandsBeyond, withoutGroupNames } from './regexp-source.ts';
import { CelError } from './values.ts';

const MAX_ELEMENTS = 50_000;
/**
 * Limit on characters times instructions (a match's worst case), summed over all matches under one budget. About 40 ms.
 */
const MAX_MATCH_STEPS = 2_000_000;
const BYTES_PER_INSTRUCTION = 256;
const BYTES_PER_UNICODE_INSTRUCTION = 8192;
/** DFA states that a pattern keeps between matches. re2js alone would keep up to 8 MiB for each. */
const MAX_DFA_BYTES = 256 * 1024;

export class LinearRegExp {
  readonly #compiled: RE2JS;

  constructor(compiled: RE2JS) {
    this.#compiled = compiled;
  }

  test(text: string): boolean {
    if (this.#isOverBudget(text.length)) return false;
    const found = this.#compiled.test(text);
    this.#trimDfa();
    return found;
  }

  /** The first match at or after an index, in UTF-16 units. */
  exec(text: string, from = 0): { start: number; end: number } | undefined {
    if (this.#isOverBudget(text.length - from)) return undefined;
    const matcher = this.#compiled.matcher(text);
    const match = matcher.find(from) ? { start: matcher.start(), end: matcher.end() } : undefined;
    this.#trimDfa();
    return match;
  }

  /** The first match and its groups, which only `compileWithGroups` keeps whole. */
  groups(text: string): string[] | undefined {
    const matcher = this.#compiled.matcher(text);
    const found = matcher.find()
      ? Array.from({ length: this.groupCount + 1 }, (_, group) => matcher.group(group) ?? '')
      : undefined;
    this.#trimDfa();
    return found;
  }

  get groupCount(): number {
    return this.#compiled.groupCount();
  }

  /** -1 if there is no such group. */
  groupNumber(name: string): number {
    return this.#compiled.namedGroups()[name] ?? -1;
  }

  /** In instructions. */
  get size(): number {
    return this.#compiled.programSize();
  }

  /** Once over budget the result is irrelevant: `withRegExpBudget` drops it. */
  #isOverBudget(length: number): boolean {
    if (!budget) return false;
    budget.steps -= length * this.#compiled.programSize();
    if (budget.steps < 0) budget.left = -1;
    return budget.left < 0;
  }

  #trimDfa(): void {
    const dfa = this.#compiled.re2().lazyDFA;
    if (dfa && dfa.maxMem - dfa.memBudget > MAX_DFA_BYTES) dfa.clearCache();
  }
}

const cache = new LruMap<string, LinearRegExp | CelError>(512);

/** The cost of even the shortest pattern. */
const MIN_COST = 40;

let budget: { left: number; steps: number; readonly charged: Set<string> } | undefined;

/** Runs synchronous code whose distinct patterns, cached or not, may have `elements` in total. Undefined beyond that, or if matching takes too long. */
export function withRegExpBudget<T>(elements: number, run: () => T): T | undefined {
  const outer = budget;
  const own = { left: elements, steps: MAX_MATCH_STEPS, charged: new Set<string>() };
  budget = own;
  try {
    const result = run();
    return own.left < 0 ? undefined : result;
  } finally {
    budget = outer;
  }
}

function isOverBudget(pattern: string): boolean {
  if (!budget) return false;
  if (budget.left >= 0 && !budget.charged.has(pattern)) {
    budget.charged.add(pattern);
    budget.left -= Math.max(MIN_COST, compileCost(pattern, budget.left));
  }
  return budget.left < 0;
}

/** The compiled pattern, or its syntax error. Results are cached. */
export function compileRegExp(pattern: string): LinearRegExp | CelError {
  if (isOverBudget(pattern)) return new CelError('too many or too large regular expressions');
  const cached = cache.get(pattern);
  if (cached) return cached;
  const compiled = compile(pattern);
  const failed = compiled instanceof CelError;
  const result = failed ? compiled : new LinearRegExp(compiled);
  const weight = /\\p/i.test(pattern) ? BYTES_PER_UNICODE_INSTRUCTION : BYTES_PER_INSTRUCTION;
  cache.set(pattern, result, pattern.length + (failed ? 0 : compiled.programSize() * weight));
  return result;
}

/** Not cached. Returns the message for a pattern that is invalid, or costs more than `limit` elements. */
export function compileWithGroups(pattern: string, limit: number): LinearRegExp | string {
  if (compileCost(pattern, limit) > limit) return 'the regular expression is too large';
  const compiled = compile(pattern, true);
  return compiled instanceof CelError ? compiled.message : new LinearRegExp(compiled);
}

let re2js: typeof import('re2js') | undefined;

function compile(pattern: string, keepsNames = false): RE2JS | CelError {
  if (expandsBeyond(pattern, MAX_ELEMENTS)) return new CelError('error parsing regexp: expression too large');
  // Loaded on first use, which cannot wait for an import(). The build copies it to dist/node_modules.
  const library: typeof import('re2js') = re2js ?? packageRequire(import.meta.url)('re2js');
  re2js = library;
  try {
    return library.RE2JS.compile(keepsNames ? pattern : withoutGroupNames(pattern));
  } catch (error) {
    if (error instanceof library.RE2JSException) return new CelError(error.message);
    throw error;
  }
}
