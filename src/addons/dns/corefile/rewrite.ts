import { isPlainName, normalName } from '../rules/names.ts';
import { exactRewrite, type Rewrite, regexRewrite, requireClusterNamesKept } from '../rules/rewrites.ts';
import type { Context } from './context.ts';
import type { Directive } from './syntax.ts';

const MATCHES = ['exact', 'prefix', 'suffix', 'substring', 'regex'];

/** rewrite [continue|stop] name [MATCH] FROM TO [answer ...], of which any part may be in braces. */
export function parseRewrite(directive: Directive, context: Context): Rewrite {
  const words = [...directive.words.slice(1), ...(directive.body ?? []).flatMap((option) => option.words)];
  const continues = words[0] === 'continue';
  if (continues || words[0] === 'stop') words.shift();
  if (words.shift() !== 'name') throw new Error('Skiff rewrites only names');
  const match = words.length === 2 ? 'exact' : (words.shift() ?? '').toLowerCase();
  const [from, to, ...options] = words;
  if (!MATCHES.includes(match) || !from || !to) throw new Error(`expected name [${MATCHES.join('|')}] FROM TO`);
  // Answers always carry the name that was asked for, which is the purpose of "auto" and "name".
  const rest = options.join(' ').replace(/(?:^| )(?:answer )?(?:auto|name \S+ \S+)(?= |$)/g, '');
  if (/^(?: ?(?:answer )?value \S+ \S+)+$/.test(rest)) context.ignore(directive, 'Skiff does not apply "answer value"');
  else if (rest) throw new Error(`unexpected ${JSON.stringify(rest.trim())}`);
  const rule = { ...nameRule(match, from, to, context), continues };
  if (context.zones.includes('')) requireClusterNamesKept(rule, context.clusterDomain);
  return rule;
}

/** CoreDNS matches the name with its final dot, and without regard to labels. */
function nameRule(match: string, fromText: string, toText: string, { budget }: Context): Rewrite {
  const dotted = (name: string) => `${normalName(name)}.`;
  if (match === 'regex') return regexRewrite(budget.compile(fromText), toText, dotted);
  for (const text of [fromText, toText])
    if (!/^[\w.*-]{1,254}$/.test(text)) throw new Error(`${JSON.stringify(text)} is not part of a DNS name`);
  if (fromText.includes('*')) throw new Error('"*" is no wildcard here; use "suffix" or "regex"');
  const [from, to] = [dotted(fromText), dotted(toText)];
  const replacing = (replace: (name: string) => string | false): Rewrite => ({
    apply(name) {
      const replaced = replace(`${name}.`);
      return replaced === false ? undefined : normalName(replaced);
    },
  });
  if (match === 'prefix') return replacing((name) => name.startsWith(from) && to + name.slice(from.length));
  if (match === 'suffix') return replacing((name) => name.endsWith(from) && name.slice(0, -from.length) + to);
  if (match === 'substring') return replacing((name) => name.includes(from) && name.replaceAll(from, to));
  if (!isPlainName(normalName(to))) throw new Error(`${JSON.stringify(toText)} is not a DNS name`);
  return exactRewrite(normalName(from), normalName(to));
}
