import type { Replacement } from '../../model/compat-filters.ts';
import { Refusal } from './spec.ts';

/** HAProxy has nine groups, and two hold the text around the match. */
const MAX_GROUPS = 7;
const GROUP_TOKENS = /\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]?|(\((?:\?P?<(\w+)>|(?!\?)))/gs;

/** The names of the capturing groups, in order; "" for one without a name. */
export const groupsOf = (regex: string): string[] =>
  [...regex.matchAll(GROUP_TOKENS)].flatMap(([, group, name = '']) => (group ? name : []));

/** Whether an expression can match a text only once. */
export const matchesOnce = (regex: string): boolean => /^(\(\?i\))?\(?\^|(\$|\.[*+]\)?)$/.test(regex);

/** Replaces the first match of a Go expression. The template has $1, ${1}, ${name} and $$. */
export function firstMatchReplacement(regex: string, template: string): Replacement {
  const groups = groupsOf(regex);
  if (groups.length > MAX_GROUPS) throw new Refusal(`its expression has more than ${MAX_GROUPS} groups`);
  const value = template.replace(/\$(?:\$|\{(\w+)\}|(\w+))/g, (_, braced?: string, bare?: string) => {
    const name = braced ?? bare;
    if (name === undefined) return '%24';
    if (name === '0') throw new Refusal('its replacement has $0; use a group');
    const index = /^\d+$/.test(name) ? Number(name) : groups.indexOf(name) + 1;
    return index >= 1 && index <= groups.length ? `$${index + 1}` : '';
  });
  return { pattern: `(.*?)(?:${regex})(.*)`, value: `$1${value}$${groups.length + 2}` };
}
