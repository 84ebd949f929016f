import { canonicalAddress, familyOf } from '../../../lib/net/ip.ts';
import { plain } from '../protocol/response.ts';
import { RCODE, TYPE } from '../protocol/wire.ts';
import { isPlainName, isWithinAny, normalName } from '../rules/names.ts';
import type { AnswerRule } from '../rules/server-block.ts';
import { StaticHosts } from '../rules/static-hosts.ts';
import { type Context, parseSeconds, parseZones } from './context.ts';
import type { Directive } from './syntax.ts';

/** Where k3s and AKS mount the ConfigMap. */
const OWN_FILE = /^(?:\/etc\/coredns\/)?custom\/([^/]+)$/;
const DEFAULT_TTL = 3600;

/** hosts [FILE [ZONES...]] */
export function parseHosts(directive: Directive, context: Context): AnswerRule {
  const { budget, clusterDomain } = context;
  const [, file, ...zoneArgs] = directive.words;
  const zones = parseZones(zoneArgs, context.zones, budget);
  const addresses = new Map<string, Set<string>>();
  let fallthrough: readonly string[] = [];
  let ttl = DEFAULT_TTL;
  let hasReverse = true;
  const add = (address: string, names: readonly string[], line: Directive) => {
    if (!familyOf(address) || names.length === 0) throw new Error('expected an IP address followed by names');
    for (const name of names.map(normalName)) {
      if (!isPlainName(name)) throw new Error(`${JSON.stringify(name)} is not a DNS name`);
      if (name.includes('*')) context.ignore(line, `hosts has no wildcards; put ${name} into the hosts of skiff-dns`);
      else if (!isWithinAny(name, zones)) context.ignore(line, `${name} is outside the zones of its block`);
      else addresses.set(name, (addresses.get(name) ?? new Set()).add(canonicalAddress(address)));
    }
  };
  const text = new Map(Object.entries(context.files)).get(OWN_FILE.exec(file ?? '')?.[1] ?? '');
  if (file !== undefined && text === undefined)
    context.ignore(directive, 'Skiff has no such file, and uses only the entries in the braces');
  for (const line of text?.split(/\r\n?|\n/) ?? []) {
    const [address, ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    budget.charge('words', 1 + names.length);
    if (address) add(address, names, directive);
  }
  context.eachOption(directive, (name, args, option) => {
    if (name === 'fallthrough') fallthrough = parseZones(args, [''], budget);
    else if (name === 'ttl') ttl = parseSeconds(args[0]);
    else if (name === 'no_reverse') hasReverse = false;
    else if (name !== 'reload') add(name, args, option);
  });
  if (context.zones.includes('') && isWithinAny(clusterDomain, zones) && !isWithinAny(clusterDomain, fallthrough))
    throw new Error('all other names would fail, even those of Services; add the line "fallthrough"');
  const hosts = new StaticHosts(new Map([...addresses].map(([name, all]) => [name, [...all]])), {
    ttl,
    allNames: true,
  });
  return (labels, type) => {
    if (type === TYPE.PTR) return hasReverse ? hosts.answer(labels, type) : undefined;
    const name = labels.join('.');
    if (addresses.has(name)) return hosts.answer(labels, type) ?? { ...plain(RCODE.NOERROR), authoritative: true };
    return isWithinAny(name, zones) && !isWithinAny(name, fallthrough) ? plain(RCODE.SERVFAIL) : undefined;
  };
}
