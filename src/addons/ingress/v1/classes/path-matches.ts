import type { Filter, PathMatch } from '../../model/model.ts';
import { normalizePath, percentEncode, prefixOf } from '../../model/paths.ts';
import { prefixRegex, quoteRegex, type RegexBudget } from '../../model/regex.ts';
import { enclosingPath } from '../../model/restrictions.ts';
import { matchProblem } from '../../model/validate.ts';
import type { RuleOptions } from './annotations.ts';

export const usesRegex = ({ useRegex, rewriteTarget }: RuleOptions): boolean => useRegex || rewriteTarget !== undefined;

export function toPathMatch(
  path: string,
  exact: boolean,
  options: RuleOptions,
  budget: RegexBudget,
): { match: PathMatch; rewrite: readonly Filter[]; problem?: string } {
  // A path without regex syntax stays a map entry, which changes without a reload.
  const isRegex = !exact && usesRegex(options) && /[\\^$*+?()[\]{}|]/.test(path);
  const pattern = prefixRegex(path);
  const match: PathMatch = isRegex
    ? { type: 'Regex', value: pattern }
    : { type: exact ? 'Exact' : 'Prefix', value: path };
  const problem = (isRegex ? budget.problem(path) : undefined) ?? matchProblem({ path: match });
  const { rewriteTarget: value } = options;
  // ingress-nginx does not rewrite a path to itself.
  if (value === undefined || value === path) return { match, rewrite: [], problem };
  return {
    match,
    rewrite: [{ type: 'Rewrite', path: { type: 'Regex', pattern: isRegex ? pattern : '.*', value } }],
    problem,
  };
}

/** Further requests that a restricted path claims, so that an open rule of the host does not get them. */
export interface Guard {
  readonly match: PathMatch;
  /** The match is a guess that covers too much, so it answers 503. */
  readonly isApproximate?: boolean;
}

/** Regex syntax to leave alone, or a character that nginx also matches in its percent-encoded form. */
const ENCODABLE = /\\\w|\[(?:\\.|[^\]\\])*\]?|\(\?[^:)]{0,9}[:)]|\{[\d,]*\}|\\?([^\w\-.~/%\\^$*+?()[\]{}|])|\\(.)/gsu;

const withEncodings = (pattern: string): string =>
  pattern.replace(ENCODABLE, (token, plain?: string, quoted?: string) => {
    const character = plain ?? (quoted && /[$*+()[\]|^]/.test(quoted) ? quoted : undefined);
    return character ? `(?:${token}|${percentEncode(character)})` : token;
  });

/** In ingress-nginx, one Ingress with use-regex or rewrite-target makes every path of its host an expression. */
export function regexGuard(path: string, budget: RegexBudget): Guard {
  // Kong marks an expression with "/~", and Traefik 2 has "{name:expression}".
  const isForeign = /^\/~|\{[a-z]/i.test(path);
  const pattern = isForeign || budget.problem(path) ? undefined : withEncodings(path);
  if (pattern !== undefined && !budget.problem(pattern)) {
    const match: PathMatch = { type: 'Regex', value: prefixRegex(pattern) };
    if (!matchProblem({ path: match })) return { match };
  }
  return { match: enclosingPath(path.startsWith('/~/') ? path.slice(2) : path), isApproximate: true };
}

/** nginx matches ImplementationSpecific as a prefix of the text, not of segments, and decodes the path first. */
export function literalGuard(path: string, pathType: string, budget: RegexBudget): Guard | undefined {
  if (pathType === 'Prefix' && /^[\w\-.~/]*$/.test(path)) return undefined;
  const text = pathType === 'Prefix' ? prefixOf(path) : normalizePath(path);
  const pattern = withEncodings(quoteRegex(text));
  const isTextPrefix = pathType !== 'Prefix' && pathType !== 'Exact' && !text.endsWith('/');
  if (!isTextPrefix && pattern === quoteRegex(text)) return undefined;
  const value = pattern + (pathType === 'Exact' ? '' : pathType === 'Prefix' ? '(?:/.*)?' : '.*');
  return budget.problem(value)
    ? { match: enclosingPath(path), isApproximate: true }
    : { match: { type: 'Regex', value } };
}
