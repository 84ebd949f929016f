import type { Backend, Filter, HttpRule, Retry, StreamRoute, Timeouts } from '../../model/model.ts';
import { RegexBudget } from '../../model/regex.ts';
import { actionProblem } from '../../model/validate.ts';
import type { BackendRef, RouteRule } from '../api/types.ts';
import { type RouteContext, resolveBackend } from './backends.ts';
import { type Failure, failure, unsupportedField } from './conditions.ts';
import { translateFilters } from './filters.ts';
import { refOf } from './input.ts';
import { enclosingMatch, translateMatch } from './matches.ts';

export interface RankedRule {
  readonly rule: HttpRule;
  readonly precedence: readonly number[];
  /** The rule fails closed: it answers 500 in place of a possible access restriction, even if its route is rejected. */
  readonly closes?: boolean;
}

/** A route under one Gateway. */
export interface TranslatedRoute {
  /** Set for an HTTPRoute or GRPCRoute. */
  readonly rules: readonly RankedRule[];
  /** Set for the other route kinds. */
  readonly stream?: StreamRoute;
  /** Why the route is rejected. Rules that fail closed are still served. */
  readonly rejected?: Failure;
  /** Why some of its rules are not served. */
  readonly partial?: Failure;
  readonly unresolved?: Failure;
}

const SPEC_FIELDS = ['parentRefs', 'hostnames', 'rules'];
const OPEN_FILTERS = [
  'RequestHeaderModifier',
  'ResponseHeaderModifier',
  'RequestRedirect',
  'URLRewrite',
  'RequestMirror',
  'CORS',
];
const RULE_FIELDS = ['name', 'matches', 'filters', 'backendRefs', 'timeouts', 'retry'];

export function translateRoute(context: RouteContext): TranslatedRoute {
  const { kind, spec } = context.route;
  const body = kind === 'HTTPRoute' || kind === 'GRPCRoute' ? httpRoute(context) : streamRoute(context);
  const rejected = unsupportedField(spec, SPEC_FIELDS, 'spec') ?? body.rejected;
  const rules = rejected ? body.rules.filter(({ closes }) => closes) : body.rules;
  return { ...body, rules, rejected, unresolved: context.unresolved[0] };
}

function streamRoute(context: RouteContext): TranslatedRoute {
  const [rule, second] = context.route.spec.rules ?? [];
  const backends = (rule?.backendRefs ?? []).map((ref) => resolveBackend(context, ref));
  const rejected = second && failure('UnsupportedValue', 'a route of this kind can have only one rule');
  return { rules: [], stream: { source: refOf(context.route), backends }, rejected };
}

function httpRoute(context: RouteContext): TranslatedRoute {
  const budget = new RegexBudget();
  const results = (context.route.spec.rules ?? []).map((rule, index) =>
    httpRule(context, rule, `spec.rules[${index}]`, budget),
  );
  const problems = results.flatMap(({ problem }) => problem ?? []);
  const rules = results.flatMap((result) => result.rules);
  if (problems.length === 0) return { rules };
  if (problems.length === results.length) return { rules, rejected: failure('UnsupportedValue', problems.join('; ')) };
  // Gateway API requires the message prefix "Dropped Rule".
  return { rules, partial: failure('UnsupportedValue', `Dropped Rule: ${problems.join('; ')}`) };
}

/** An invalid rule answers 500 where its matches are valid, so that its requests do not fall through to another. */
function httpRule(
  context: RouteContext,
  spec: RouteRule,
  path: string,
  budget: RegexBudget,
): { rules: RankedRule[]; problem?: string } {
  const source = refOf(context.route);
  const problems: string[] = [];
  const filters = translateFilters(context, spec.filters, problems);
  const backends = (spec.backendRefs ?? []).map((ref) => httpBackend(context, ref, problems));
  if (context.route.kind === 'GRPCRoute' && backends.length === 0) filters.push(unavailable('the rule has no backend'));
  const action = { source, filters, backends, timeouts: timeoutsOf(spec, problems), retry: retryOf(spec, problems) };
  const matches = (spec.matches?.length ? spec.matches : [{}]).map((match) => translateMatch(match, budget));
  const cause = [
    ...problems,
    ...matches.map((match) => match.problem),
    actionProblem({ ...action, match: { path: { type: 'Prefix', value: '/' } } }),
  ].find(Boolean);
  const problem = unsupportedField(spec, RULE_FIELDS, path)?.message ?? (cause && `${path}: ${cause}`);
  const served: Omit<HttpRule, 'match'> = problem
    ? { source, filters: [{ type: 'Respond', status: 500, reason: problem }], backends: [] }
    : action;
  const closes = mayRestrict(spec);
  const rules = matches.flatMap(({ match, precedence, problem: invalid }) =>
    invalid && !closes
      ? []
      : { rule: { ...served, match: invalid ? enclosingMatch(match) : match }, precedence, closes },
  );
  return { problem, rules };
}

/** A rule with an extension or an unknown filter, such as ExternalAuth, or one that only refuses its requests. */
function mayRestrict({ filters = [], backendRefs = [] }: RouteRule): boolean {
  const all = [...filters, ...backendRefs.flatMap((ref) => ref.filters ?? [])];
  return all.some(({ type }) => !OPEN_FILTERS.includes(type)) || all.length + backendRefs.length === 0;
}

/** gRPC clients read 503 as UNAVAILABLE. */
const unavailable = (reason: string): Filter => ({ type: 'Respond', status: 503, reason });

function httpBackend(context: RouteContext, ref: BackendRef, problems: string[]): Backend {
  const backend = resolveBackend(context, ref);
  const filters = translateFilters(context, ref.filters, problems);
  if (backend.service) return filters.length > 0 ? { ...backend, filters } : backend;
  if (context.route.kind !== 'GRPCRoute') return backend;
  return { ...backend, filters: [unavailable(`the backend ${ref.name} is invalid`)] };
}

function retryOf({ retry }: RouteRule, problems: string[]): Retry | undefined {
  if (/[1-9]/.test(retry?.backoff ?? ''))
    problems.push('retry.backoff is not supported, because HAProxy retries at once; remove it');
  return retry && { attempts: retry.attempts ?? 3, codes: retry.codes };
}

const UNIT_MS: Readonly<Record<string, number>> = { h: 3_600_000, m: 60_000, s: 1000, ms: 1 };

function timeoutsOf({ timeouts }: RouteRule, problems: string[]): Timeouts | undefined {
  if (!timeouts) return undefined;
  const [request, backend] = [timeouts.request, timeouts.backendRequest].map((text) => {
    if (text === undefined) return undefined;
    if (!/^(\d{1,5}(h|ms|m|s)){1,4}$/.test(text)) problems.push(`${JSON.stringify(text)} is not a duration`);
    const parts = [...text.matchAll(/(\d+)(h|ms|m|s)/g)];
    return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNIT_MS[unit] ?? 0), 0);
  });
  // Without a limit of its own, one attempt may use the whole time.
  return { request, backend: backend ?? request };
}
