// The ConfigMap coredns-custom of k3s and AKS: NAME.server holds server blocks, and NAME.override lines of the default one.

import { messageOf } from '../../../lib/errors/message-of.ts';
import { isWithin } from '../rules/names.ts';
import { type Cost, RuleBudget } from '../rules/rule-budget.ts';
import { type CustomConfig, emptyBlock, mergeBlocks, noCustomConfig, type ServerBlock } from '../rules/server-block.ts';
import { type Environment, isServerBlock, type Problem, parseBlock } from './block.ts';
import { parseZones } from './context.ts';
import { type Directive, parseSyntax } from './syntax.ts';

/** What one key contributes. */
interface Part {
  readonly override: ServerBlock;
  readonly blocks: readonly (readonly [string, ServerBlock])[];
}

interface ParsedKey extends Part {
  readonly problems: readonly string[];
  readonly isValid: boolean;
}

export interface ParsedCustom {
  readonly config: CustomConfig;
  readonly problems: readonly string[];
  /** The last valid version of each key. */
  readonly valid: ReadonlyMap<string, Part & { readonly cost: Cost }>;
}

/** For the zones beyond the limits, which only fail. A query finds its block by name, so their number costs it nothing. */
const FAILING_ZONES = { rules: 50_000, words: Number.POSITIVE_INFINITY };

type Cluster = Pick<Environment, 'clusterDomain' | 'serviceIP'>;

/**
 * A key with a line that cannot be left out keeps its version from `previous`. Without one, the zones that the faulty block
 * was to serve fail, because their names are often private and must not go to the default servers.
 */
export function parseCustom(files: Environment['files'], cluster: Cluster, previous?: ParsedCustom): ParsedCustom {
  const budget = new RuleBudget();
  const environment = { ...cluster, files, budget, zones: [''] };
  const forFailing = { ...environment, budget: new RuleBudget(FAILING_ZONES) };
  const valid = new Map<string, Part & { readonly cost: Cost }>();
  const blocks = new Map<string, ServerBlock>();
  const overrides = [noCustomConfig.defaultBlock];
  const problems: string[][] = [];
  const texts = Object.values(files).join('\n');
  const mentioned = new Set(texts.match(/(?<=custom\/)[\w.-]+/g));
  for (const [key, text] of Object.entries(files).sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (!/\.(server|override)$/.test(key)) {
      if (!mentioned.has(key)) problems.push([`${key}: only keys that end in .server or .override are read`]);
      continue;
    }
    const parse = key.endsWith('.server') ? parseServers : parseOverride;
    const [parsed, cost] = budget.measure(() => parse(text, environment, blocks));
    const last = previous?.valid.get(key);
    const usable = parsed.isValid ? { ...parsed, cost } : last && budget.tryCharge(last.cost) ? last : undefined;
    if (usable) valid.set(key, usable);
    const part = usable ?? parsed;
    overrides.push(part.override);
    for (const [zone, block] of part.blocks) if (!blocks.has(zone)) blocks.set(zone, block);
    problems.push(parsed.problems.map((problem) => `${key}, ${problem}`));
    if (usable || !budget.isExceeded) continue;
    const unread = zonesNamedIn(key, text, forFailing).filter((zone) => !blocks.has(zone));
    for (const zone of unread) blocks.set(zone, emptyBlock);
    if (unread.length > 0) problems.push([`${key} is beyond the limits. ${consequence('key', unread)}`]);
  }
  return { config: { defaultBlock: mergeBlocks(overrides), blocks }, problems: problems.flat(), valid };
}

function zonesNamedIn(key: string, text: string, environment: Environment): string[] {
  const { directives } = parseSyntax(text, environment.budget);
  const headers = key.endsWith('.server')
    ? directives.filter(({ body }) => body)
    : directives.map((directive) => ({ ...directive, words: forwardedBy(directive) }));
  return headers.flatMap((header) =>
    environment.budget.isExceeded ? [] : parseHeader(header, environment, () => false).zones,
  );
}

function parseOverride(text: string, environment: Environment): ParsedKey {
  const { directives, error } = parseSyntax(text, environment.budget);
  const { block, problems } = error
    ? { block: emptyBlock, problems: [syntaxProblem(error)] }
    : parseBlock(directives, environment);
  if (!problems.some(({ isFatal }) => isFatal))
    return { override: block, blocks: [], problems: describe(problems, ''), isValid: true };
  const zones = directives
    .flatMap((directive) => zonesOrNone(forwardedBy(directive), environment.budget))
    .filter((zone) => zone !== '');
  const override = { ...emptyBlock, forwards: zones.map((zone) => ({ zone, except: [], to: [] })) };
  return { override, blocks: [], problems: describe(problems, consequence('key', zones)), isValid: false };
}

function parseServers(text: string, environment: Environment, earlier: ReadonlyMap<string, ServerBlock>): ParsedKey {
  const { directives, error } = parseSyntax(text, environment.budget);
  const blocks = new Map<string, ServerBlock>();
  const messages: string[][] = [];
  let isValid = !error;
  for (const server of directives) {
    // After a syntax error, lines of a block may appear at the top.
    const isHeader = server.body !== undefined || /^[^\s/]+[.:]/.test(server.words[0] ?? '');
    const isTaken = (zone: string) => blocks.has(zone) || earlier.has(zone);
    const header = isHeader ? parseHeader(server, environment, isTaken) : { zones: [], problems: [] };
    const { zones } = header;
    const { block, problems }: ReturnType<typeof parseBlock> =
      zones.length > 0 && !error && server.body
        ? parseBlock(server.body, { ...environment, zones })
        : { block: emptyBlock, problems: [] };
    if (!server.body) problems.push({ directive: server, why: 'expected a server block: ZONE { ... }', isFatal: true });
    const isFaulty = problems.some(({ isFatal }) => isFatal);
    for (const zone of zones) blocks.set(zone, isFaulty ? emptyBlock : block);
    isValid &&= !isFaulty && !header.problems.some(({ isFatal }) => isFatal);
    if (!error)
      messages.push(
        describe(header.problems, consequence('zone', [])),
        describe(problems, consequence('block', zones)),
      );
  }
  if (error) messages.push(describe([syntaxProblem(error)], consequence('key', [...blocks.keys()])));
  return { override: emptyBlock, blocks: [...blocks], problems: messages.flat(), isValid };
}

function parseHeader(server: Directive, { budget, clusterDomain }: Environment, isTaken: (zone: string) => boolean) {
  const zones = new Set<string>();
  const problems: Problem[] = [];
  for (const address of server.words.flatMap((word) => word.split(',')).filter(Boolean)) {
    try {
      budget.charge('rules');
      const [, scheme = 'dns', name = '', port = '53'] = /^(?:(\w+):\/\/)?(.*?)(?::(\d+))?$/s.exec(address) ?? [];
      if (scheme !== 'dns' || port !== '53') throw new Error('Skiff serves only plain DNS on port 53');
      for (const zone of parseZones([name], [], budget)) {
        if (zone === '')
          throw new Error('the default block exists already; put its lines into a key that ends in .override');
        if (isWithin(zone, clusterDomain))
          throw new Error(`${zone} is in the cluster domain; use a rewrite in an override`);
        if (isTaken(zone)) throw new Error(`an earlier block serves ${zone}`);
        zones.add(zone);
      }
    } catch (error) {
      problems.push({ directive: server, why: messageOf(error), isFatal: true });
    }
  }
  return { zones: [...zones], problems };
}

/** The zone of a forward line, or those of a server block in the wrong key. */
function forwardedBy({ words, body }: Directive): string[] {
  if (words[0] === 'forward') return words.slice(1, 2);
  return isServerBlock({ words, body }) ? words.map((word) => word.replace(/(:53)?,?$/, '')) : [];
}

function zonesOrNone(args: readonly string[], budget: RuleBudget): string[] {
  if (args.length === 0) return [];
  try {
    budget.charge('rules');
    return parseZones(args, [], budget);
  } catch {
    return [];
  }
}

const syntaxProblem = ({ line, message }: { line: number; message: string }): Problem => ({
  directive: { line, words: [] },
  why: message,
  isFatal: true,
});

function consequence(unit: string, zones: readonly string[]): string {
  const named = zones.length > 3 ? `${zones.slice(0, 3).join(', ')} and others` : zones.join(', ');
  const failing = zones.length > 0 ? `, and names in ${named} fail` : '';
  return `The ${unit} is not applied${failing}, unless the node has an earlier valid version`;
}

function describe(problems: readonly Problem[], ifFatal: string): string[] {
  return problems.map(({ directive: { line, words }, why, isFatal }) => {
    const text = words.slice(0, 20).join(' ');
    const quoted = text && ` (${text.length > 60 ? `${text.slice(0, 57)}...` : text})`;
    return `line ${line}${quoted}: ${why}${isFatal ? `. ${ifFatal}` : ''}`;
  });
}
