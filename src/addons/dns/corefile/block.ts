import { messageOf } from '../../../lib/errors/message-of.ts';
import { emptyBlock, MAX_CACHE_SECONDS, mergeBlocks, type ServerBlock } from '../rules/server-block.ts';
import { type Context, parseSeconds, parseZones } from './context.ts';
import { parseForward } from './forward.ts';
import { parseHosts } from './hosts.ts';
import { parseRewrite } from './rewrite.ts';
import type { Directive } from './syntax.ts';
import { parseTemplate } from './template.ts';

export interface Problem {
  readonly directive: Directive;
  readonly why: string;
  /** Without this line the block could send queries to the wrong place. */
  readonly isFatal: boolean;
}

export type Environment = Omit<Context, 'ignore' | 'eachOption'>;

/** Skiff does their job anyway. */
const BUILT_IN = ['errors', 'loop', 'reload', 'loadbalance'];
/** They do not decide where a query goes. */
const WITHOUT_EFFECT = 'prometheus health ready debug dnstap trace pprof nsid bufsize minimal cancel metadata'.split(
  ' ',
);

/** No plugin's name has a dot or a port. */
export const isServerBlock = ({ words, body }: Pick<Directive, 'words' | 'body'>): boolean =>
  body !== undefined && /[.:]/.test(words[0] ?? '');

/** The block is incomplete if a problem is fatal. */
export function parseBlock(
  directives: readonly Directive[],
  environment: Environment,
): { block: ServerBlock; problems: Problem[] } {
  const problems: Problem[] = [];
  const attempt = <T>(directive: Directive, parse: () => T): T[] => {
    try {
      return [parse()];
    } catch (error) {
      problems.push({ directive, why: messageOf(error), isFatal: true });
      return [];
    }
  };
  const context: Context = {
    ...environment,
    ignore: (directive, why) => void problems.push({ directive, why, isFatal: false }),
    eachOption({ body = [] }, parse) {
      for (const option of body) {
        attempt(option, () => {
          if (option.body) throw new Error('unexpected "{"');
          parse(option.words[0] ?? '', option.words.slice(1), option);
        });
      }
    },
  };
  let cacheSeconds = context.zones.includes('') ? MAX_CACHE_SECONDS : 0;
  const parts = directives.flatMap((directive) =>
    attempt(directive, (): ServerBlock => {
      if (directive.words[0] !== 'cache') return { ...emptyBlock, ...parseDirective(directive, context) };
      cacheSeconds = parseCache(directive, context);
      return emptyBlock;
    }),
  );
  const block = mergeBlocks(parts);
  return { block: { ...block, forwards: block.forwards.map((one) => ({ ...one, cacheSeconds })) }, problems };
}

function parseDirective(directive: Directive, context: Context): Partial<ServerBlock> {
  const [name = '', ...args] = directive.words;
  const hasOptions = args.length > 0 || directive.body !== undefined;
  if (WITHOUT_EFFECT.includes(name)) context.ignore(directive, `Skiff has no ${name} plugin`);
  else if (name === 'log' || BUILT_IN.includes(name)) {
    const isPlain = !hasOptions || name === 'reload' || directive.words.join(' ') === 'loadbalance round_robin';
    if (!isPlain) context.ignore(directive, `Skiff applies ${name} without its options`);
    return { logs: name === 'log' };
  } else return parseRule(name, directive, context);
  return {};
}

function parseRule(name: string, directive: Directive, context: Context): Partial<ServerBlock> {
  context.budget.charge('rules');
  if (name === 'forward') return { forwards: parseForward(directive, context) };
  if (name === 'rewrite') return { rewrites: [parseRewrite(directive, context)] };
  if (name === 'hosts') return { hosts: [parseHosts(directive, context)] };
  if (name === 'template') return { templates: [parseTemplate(directive, context)] };
  if (name === 'kubernetes') return parseKubernetes(directive, context);
  if (isServerBlock(directive)) throw new Error('a server block belongs in a key that ends in .server');
  throw new Error('Skiff has only forward, hosts, rewrite, template, kubernetes, cache and log');
}

/** cache [TTL] */
function parseCache(directive: Directive, context: Context): number {
  const [, ttl = '', ...zones] = directive.words;
  const isTtl = /^\d+$/.test(ttl);
  const seconds = isTtl ? Math.min(parseSeconds(ttl), MAX_CACHE_SECONDS) : MAX_CACHE_SECONDS;
  const why = `Skiff caches all forwarded answers for up to ${seconds} s`;
  if (zones.length > 0 || (ttl !== '' && !isTtl)) context.ignore(directive, why);
  if (context.zones.includes('') && seconds < MAX_CACHE_SECONDS)
    context.ignore(directive, "it applies only to this key's forward lines");
  context.eachOption(directive, (_name, _args, option) => context.ignore(option, why));
  return seconds;
}

/** In a server block, it answers the names that a rewrite leads into the cluster domain. */
function parseKubernetes(directive: Directive, context: Context): Partial<ServerBlock> {
  const { clusterDomain, budget } = context;
  const zones = parseZones(directive.words.slice(1), context.zones, budget).filter((zone) => !zone.endsWith('.arpa'));
  if (zones.join() !== clusterDomain)
    throw new Error(`Services have names only in ${clusterDomain}; use a rewrite for another domain`);
  context.eachOption(directive, (name, args, option) => {
    const isReverseOnly = name === 'fallthrough' && args.length > 0 && args.every((zone) => /\.arpa\.?$/.test(zone));
    if (isReverseOnly || ['pods insecure', 'ttl 30', 'upstream'].includes(option.words.join(' '))) return;
    if (name !== 'ttl' && name !== 'pods') throw new Error("Skiff's records of Services cannot be configured");
    context.ignore(option, "Skiff's records of Services cannot be configured");
  });
  return { servesCluster: true };
}
