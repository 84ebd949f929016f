import type { ObjectRef } from '../../../kube/api/machinery/object-ref.ts';
import { listSome } from '../../../lib/list-some.ts';

export type Labels = Readonly<Record<string, string>>;

export const title = ({ kind, name }: Pick<ObjectRef, 'kind' | 'name'>): string => `${kind} ${name}`;

export { plural } from '../../../lib/plural.ts';

export const labelText = (labels: Labels): string =>
  Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');

/** Without the characters that a terminal acts on. RBAC names and some references may have any. */
export const printable = (text: string): string => text.replace(/[\p{Cc}\p{Cf}]/gu, '\ufffd');

const MAX_LISTED = 8;

export function listed(items: readonly (string | number)[]): string {
  return listSome(items, MAX_LISTED) || 'none';
}

const MAX_CANDIDATES = 500;
const MAX_COMPARED_LENGTH = 100;

/** The candidate that `name` is probably a typing mistake for. Undefined unless there is exactly one best. */
export function closest(name: string, candidates: readonly string[]): string | undefined {
  const scored = [...new Set(candidates.slice(0, MAX_CANDIDATES))]
    .filter((candidate) => candidate !== name)
    .map((candidate) => ({ candidate, score: typoScore(name, candidate) }))
    .sort((a, b) => a.score - b.score);
  const [best, next] = scored;
  return best && best.score < Number.POSITIVE_INFINITY && best.score !== next?.score ? best.candidate : undefined;
}

/** A line of evidence. For anything that holds data or rights, a similar name must never become a command. */
export const similarName = (kind: string, name: string | undefined): string | undefined =>
  name && `${kind} ${name} has a similar name, but may be meant for something else`;

function typoScore(given: string, candidate: string): number {
  const [a = '', b = ''] = [given, candidate].map((text) => text.toLowerCase().replace(/[-_.]/g, ''));
  if (a === b) return 0;
  const allowed = Math.min(a.length, b.length) < 3 ? 0 : Math.max(a.length, b.length) < 8 ? 1 : 2;
  // data-0 and data-1 are siblings, not spellings of one name.
  const areSiblings = /\d/.test(a) && /\d/.test(b) && a.replace(/\d/g, '') === b.replace(/\d/g, '');
  if (areSiblings || Math.abs(a.length - b.length) > allowed || a.length > MAX_COMPARED_LENGTH)
    return Number.POSITIVE_INFINITY;
  const distance = editDistance(a, b);
  return distance <= allowed ? distance : Number.POSITIVE_INFINITY;
}

/** Insertions, deletions, substitutions and swaps of neighbours. */
function editDistance(a: string, b: string): number {
  let before: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const swapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1] ? before[j - 2] : undefined;
      const substituted = (last[j - 1] ?? 0) + Number(a[i - 1] !== b[j - 1]);
      row.push(Math.min((last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, substituted, (swapped ?? i + j) + 1));
    }
    [before, last] = [last, row];
  }
  return last[b.length] ?? 0;
}

/** The labels of `actual` that `wanted` probably meant. Undefined if more than one is wrong, or it is no near miss. */
export function correctedLabels(wanted: Labels, actual: Labels): Labels | undefined {
  const wrong = Object.entries(wanted).filter(([key, value]) => actual[key] !== value);
  const [key = '', value = ''] = wrong[0] ?? [];
  if (wrong.length !== 1) return undefined;
  const { [key]: _, ...rest } = wanted;
  const own = actual[key];
  const hasRest = Object.keys(rest).length > 0;
  if (own !== undefined) return hasRest || closest(value, [own]) ? { ...rest, [key]: own } : undefined;
  const otherKey = Object.keys(actual).find((one) => actual[one] === value && !Object.hasOwn(rest, one));
  if (otherKey) return { ...rest, [otherKey]: value };
  return hasRest ? rest : undefined;
}
