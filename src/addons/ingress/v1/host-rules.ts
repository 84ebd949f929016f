// The order of one host's rules.
import { getOrCreate } from '../../../utils/get-or-create.ts';
import type { Hostname, ObjectRef } from '../model/model.ts';
import { normalizePath, prefixOf } from '../model/paths.ts';
import type { Warning } from './annotation-reader.ts';
import { SHARE_ANNOTATION } from './host-owners.ts';
import type { IngressEntry, TranslatedIngress } from './translate-ingress.ts';

/** What the Ingresses have for one host, oldest first. */
export interface HostUse {
  readonly hostname: Hostname | undefined;
  readonly ingresses: TranslatedIngress[];
  readonly entries: IngressEntry[];
}

export type Report = (source: ObjectRef, warning: Warning) => void;

/** How many segments of a path are compared with other namespaces' prefixes, for the warning only. */
const MAX_SEGMENTS = 8;

/** The owner and those it shares with have rank 0. Other namespaces follow by age, and get only what is left. */
export function namespaceRanks({ ingresses }: HostUse, owner: string): Map<string, number> {
  const shared = ingresses.flatMap(({ source, sharedWith }) => (source.namespace === owner && sharedWith) || []);
  const ranks = new Map([[owner, 0]]);
  for (const { namespace } of ingresses.map(({ source }) => source))
    getOrCreate(ranks, namespace, () => (shared.some((list) => list.has('*') || list.has(namespace)) ? 0 : ranks.size));
  return ranks;
}

/** A closed host, exact paths, then longer before shorter ones, then default backends. */
function precedence({ path, role, https: { match } }: IngressEntry): number {
  if (role === 'closes-host') return Number.MAX_SAFE_INTEGER;
  if (path === undefined) return -1;
  if (match.path.type === 'Exact') return Number.MAX_SAFE_INTEGER - 1;
  // Escapes and repeated slashes must not put a prefix before a longer one.
  return (match.path.type === 'Prefix' && !role ? prefixOf(path) : path.replace(/\/$/, '')).length;
}

/** Without `ranks`, all namespaces are equal. */
export function orderEntries(
  use: HostUse,
  ranks: ReadonlyMap<string, number> | undefined,
  report: Report,
): IngressEntry[] {
  if (use.entries.length === 1) return use.entries;
  const isRegexHost = use.ingresses.some(({ usesRegex }) => usesRegex);
  const ordered = use.entries
    .filter(({ role }) => isRegexHost || role !== 'regex-guard')
    .map((entry) => ({ entry, rank: ranks?.get(entry.https.source.namespace) ?? 0, precedence: precedence(entry) }))
    .sort((a, b) => a.rank - b.rank || b.precedence - a.precedence);
  reportHidden(ordered, use.hostname?.replace('?', '*') ?? 'every host', report);
  return ordered.map(({ entry }) => entry);
}

function reportHidden(ordered: readonly { entry: IngressEntry; rank: number }[], host: string, report: Report): void {
  const earlier = new Map<string, (typeof ordered)[number]>();
  for (const current of ordered) {
    const { path, role, https } = current.entry;
    const { type, value } = https.match.path;
    const key = `${type} ${type === 'Regex' ? value : type === 'Prefix' ? prefixOf(value) : normalizePath(value)}`;
    if (path !== undefined && !role) {
      const segments = current.rank > 0 ? path.split('/', MAX_SEGMENTS) : [''];
      const covering = segments.map((_, i) => `Prefix ${segments.slice(0, i + 1).join('/')}`);
      const winner = [key, ...covering].map((one) => earlier.get(one)).find((one) => one !== undefined);
      if (winner && winner.entry.https.source !== https.source) {
        const { namespace, name } = winner.entry.https.source;
        const cause =
          winner.rank < current.rank
            ? `is served by the Ingress ${namespace}/${name}, whose namespace had the host first. Its owner can add the annotation ${SHARE_ANNOTATION}: ${https.source.namespace}`
            : winner.entry.role
              ? `answers 503 because of the Ingress ${namespace}/${name}; see its events`
              : `is served by the older Ingress ${namespace}/${name}`;
        report(https.source, { reason: 'PathConflict', message: `Path ${path} of ${host} ${cause}.` });
      }
    }
    if (!earlier.has(key)) earlier.set(key, current);
  }
}
