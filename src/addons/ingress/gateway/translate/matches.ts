import type { HttpMatch, PathMatch, ValueMatch } from '../../model/model.ts';
import { prefixOf } from '../../model/paths.ts';
import { quoteRegex, type RegexBudget } from '../../model/regex.ts';
import { enclosingPath, ROOT } from '../../model/restrictions.ts';
import { matchProblem } from '../../model/validate.ts';
import type { GrpcMethodMatch, NamedMatch, RouteMatch } from '../api/types.ts';

export interface RankedMatch {
  readonly match: HttpMatch;
  /** Compared element by element; the higher one is tried first. */
  readonly precedence: readonly number[];
  readonly problem?: string;
}

const PATH_TYPES = { Exact: 'Exact', PathPrefix: 'Prefix', RegularExpression: 'Regex' } as const;
/**
 * Gateway API does not specify the precedence of regular expressions. Ranked below prefixes, "/" would hide them all.
 */
const PATH_RANKS = { Exact: 2, Regex: 1, Prefix: 0 };

export const byPrecedence = (a: Pick<RankedMatch, 'precedence'>, b: Pick<RankedMatch, 'precedence'>): number => {
  const index = a.precedence.findIndex((value, at) => value !== b.precedence[at]);
  return (b.precedence[index] ?? 0) - (a.precedence[index] ?? 0);
};

export function translateMatch(spec: RouteMatch, budget: RegexBudget): RankedMatch {
  const headers = valueMatches(spec.headers, (name) => name.toLowerCase());
  if (typeof spec.method === 'object') return grpcMatch(spec.method, headers, budget);
  const query = valueMatches(spec.queryParams, (name) => name);
  const path = { type: PATH_TYPES[spec.path?.type ?? 'PathPrefix'], value: spec.path?.value ?? '/' };
  const match = { path, method: spec.method, headers, query };
  const length = path.type === 'Prefix' ? prefixOf(path.value).length : path.value.length;
  const precedence = [PATH_RANKS[path.type], length, spec.method ? 1 : 0, headers?.length ?? 0, query?.length ?? 0];
  return { match, precedence, problem: problemOf(match, budget) };
}

function problemOf(match: HttpMatch, budget: RegexBudget): string | undefined {
  for (const { type, value } of [match.path, ...(match.headers ?? []), ...(match.query ?? [])]) {
    const problem = type === 'Regex' && budget.problem(value);
    if (problem) return problem;
  }
  return matchProblem(match);
}

/** A valid match that covers every request that the invalid one could match. */
export function enclosingMatch({ path }: HttpMatch): HttpMatch {
  if (path.type === 'Regex') return { path: enclosingPath(path.value) };
  return { path: matchProblem({ path }) ? ROOT : path };
}

/** Of entries with equivalent names, only the first counts. */
function valueMatches(
  specs: readonly NamedMatch[] | undefined,
  fold: (name: string) => string,
): ValueMatch[] | undefined {
  if (!specs?.length) return undefined;
  return specs
    .filter(({ name }, index) => specs.findIndex((other) => fold(other.name) === fold(name)) === index)
    .map(({ type, name, value }) => ({ type: type === 'RegularExpression' ? 'Regex' : 'Exact', name, value }));
}

function grpcMatch(spec: GrpcMethodMatch, headers: ValueMatch[] | undefined, budget: RegexBudget): RankedMatch {
  const { service = '', method = '' } = spec;
  const match = { path: grpcPath(spec), headers };
  // Validated separately, because two unbalanced halves of a group would be valid when joined.
  const patterns = spec.type === 'RegularExpression' ? [service, method] : [];
  const problem = patterns.map((pattern) => budget.problem(pattern)).find(Boolean) ?? problemOf(match, budget);
  return { match, precedence: [PATH_RANKS.Prefix, service.length, method.length, headers?.length ?? 0, 0], problem };
}

function grpcPath({ type, service, method }: GrpcMethodMatch): PathMatch {
  if (type === 'RegularExpression') {
    const part = (pattern = '') => (pattern ? `(?:${pattern.replace(/^\^|(?<!\\)\$$/g, '')})` : '[^/]+');
    return { type: 'Regex', value: `/${part(service)}/${part(method)}` };
  }
  if (!method) return { type: 'Prefix', value: `/${service ?? ''}` };
  if (!service) return { type: 'Regex', value: `/[^/]+/${quoteRegex(method)}` };
  return { type: 'Exact', value: `/${service}/${method}` };
}
