import { bestMatch } from './hostnames.ts';
import type { HttpMatch, HttpRule, ValueMatch } from './model.ts';
import { normalizePath, prefixOf } from './paths.ts';
import { matchesRegex } from './regex.ts';
import { type Host, hostsOf, type Socket } from './sockets.ts';
import { matchProblem } from './validate.ts';

export interface RouteRequest {
  readonly url: URL;
  readonly method: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
}

/** The host and the rule that the proxy selects for a request. */
export function routeRequest(socket: Socket, request: RouteRequest): { host?: Host; rule?: HttpRule } {
  const host = bestMatch(hostsOf(socket).values(), request.url.hostname.replace(/\.+$/, ''));
  return { host, rule: host?.rules.find(({ match }) => !matchProblem(match) && matches(match, request)) };
}

function matches(match: HttpMatch, request: RouteRequest): boolean {
  const { method, headers = [], query = [] } = match;
  const equals = ({ type, value }: ValueMatch, text: string) =>
    type === 'Regex' ? matchesRegex(value, text) : value === text;
  const hasHeader = (match: ValueMatch) =>
    request.headers.some(([name, value]) => name.toLowerCase() === match.name.toLowerCase() && equals(match, value));
  const hasParameter = (match: ValueMatch) =>
    request.url.searchParams.getAll(match.name).some((value) => equals(match, value));
  if ((method ?? request.method) !== request.method || !headers.every(hasHeader) || !query.every(hasParameter))
    return false;
  return matchesPath(match, request.url.pathname);
}

export function matchesPath(match: HttpMatch, requested: string): boolean {
  const [{ path }, actual] = [match, normalizePath(requested)];
  if (path.type === 'Regex') return matchesRegex(path.value, actual);
  if (path.partial) return actual.startsWith(prefixOf(path.value));
  return path.type === 'Exact'
    ? actual === normalizePath(path.value)
    : `${actual}/`.startsWith(`${prefixOf(path.value)}/`);
}
