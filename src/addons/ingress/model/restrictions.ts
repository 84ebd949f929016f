import type { Filter, PathMatch } from './model.ts';
import { prefixRegex } from './regex.ts';

export const ROOT: PathMatch = { type: 'Prefix', value: '/' };

const RESTRICTING: readonly Filter['type'][] = [
  'AllowSources',
  'DenySources',
  'BasicAuth',
  'ForwardAuth',
  'ClientCertificate',
  'Respond',
];

/** Whether the filters keep clients out. Requests for such a rule must never fall through to another. */
export const restricts = (filters: readonly Filter[] = []): boolean =>
  filters.some(({ type }) => RESTRICTING.includes(type));

/** A match for a superset of a regular expression's paths in any dialect: its literal prefix, ignoring case. */
export function enclosingPath(pattern: string): PathMatch {
  const [, literal = '', repeat] = /^\^?(\/[\w\-.~/]{0,255})([*?{])?/.exec(pattern) ?? [];
  const prefix = (repeat ? literal.slice(0, -1) : literal).replace(/\/{2,}/g, '/');
  return prefix.length < 2 || mayAlternate(pattern) ? ROOT : { type: 'Regex', value: prefixRegex(prefix) };
}

/** Whether a "|" may be outside all groups. */
function mayAlternate(pattern: string): boolean {
  if (!pattern.includes('|')) return false;
  // These can hide parentheses.
  if (/\\Q|\(\?#|\[\^?\]|\[:|\[[^\][]*(\[|$)|\\$/.test(pattern) || pattern.length > 1024) return true;
  let depth = 0;
  for (const token of pattern.replace(/\\.|\[(?:\\.|[^\]\\])*(?:\]|$)/gs, '')) {
    if (token === '(') depth++;
    if (token === ')') depth--;
    if (depth < 0 || (token === '|' && depth === 0)) return true;
  }
  return depth > 0;
}
