export interface Clause {
  readonly type: string;
  readonly subtype: string;
  readonly q: number;
  readonly parameters: ReadonlyMap<string, string>;
}

/** Bounded cache of parsed Accept headers, since clients repeat the same few. */
const parsed = new Map<string, readonly Clause[]>();
const REMEMBERED = 256;
const MAX_REMEMBERED_LENGTH = 1024;

/** The clauses of an Accept header, the most preferred first. */
export function parseAccept(accept: string): readonly Clause[] {
  const known = parsed.get(accept);
  if (known) return known;
  const clauses: Clause[] = [];
  for (const text of accept.split(',')) {
    const [media = '', ...rest] = text.split(';');
    const [type = '', subtype = ''] = media.trim().split('/');
    const parameters = new Map<string, string>();
    let q = 1;
    for (const parameter of rest) {
      const equals = parameter.indexOf('=');
      if (equals < 0) continue;
      const name = parameter.slice(0, equals).trim();
      const value = parameter.slice(equals + 1).trim();
      if (name === 'q') q = Number.parseFloat(value) || 0;
      else parameters.set(name, value);
    }
    if (type) clauses.push({ type, subtype: subtype || (type === '*' ? '*' : ''), q, parameters });
  }
  const specificity = (c: Clause) => (c.type === '*' ? 0 : c.subtype === '*' ? 1 : 2);
  clauses.sort((a, b) => b.q - a.q || specificity(b) - specificity(a));
  if (accept.length > MAX_REMEMBERED_LENGTH) return clauses;
  if (parsed.size >= REMEMBERED) parsed.clear();
  parsed.set(accept, clauses);
  return clauses;
}

export function clauseMatches({ type, subtype }: Clause, mediaType: string): boolean {
  const slash = mediaType.indexOf('/');
  return (
    (type === '*' || type === mediaType.slice(0, slash)) && (subtype === '*' || subtype === mediaType.slice(slash + 1))
  );
}
