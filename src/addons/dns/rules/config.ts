import { dns1123SubdomainProblems } from '../../../kube/api/machinery/names.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import { parseYamlFile } from '../../../kube/schema/yaml/file.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { canonicalAddress, familyOf } from '../../../lib/net/ip.ts';
import type { Upstream } from '../../../lib/net/resolv-conf.ts';
import { isPlainName, isWithin, normalName } from './names.ts';
import { exactRewrite, type Rewrite, regexRewrite, requireClusterNamesKept } from './rewrites.ts';
import { RuleBudget } from './rule-budget.ts';

/** Settings from the ConfigMap kube-system/skiff-dns. */
export interface DnsConfig {
  /** Name servers by domain. */
  readonly stubDomains: ReadonlyMap<string, readonly Upstream[]>;
  /** Replace the nodes' resolvers; empty: use those. */
  readonly upstreamNameservers: readonly Upstream[];
  /** Addresses by name, which may start with "*.". */
  readonly hosts: ReadonlyMap<string, readonly string[]>;
  readonly rewrites: readonly Rewrite[];
}

export const emptyConfig: DnsConfig = {
  stubDomains: new Map(),
  upstreamNameservers: [],
  hosts: new Map(),
  rewrites: [],
};

const MAX_STUB_DOMAINS = 100;
const MAX_NAMESERVERS = 3;

/** Parses the ConfigMap's data. An invalid key keeps its value from `previous` and is named in `problems`. */
export function parseDnsConfig(
  data: Readonly<Record<string, string>>,
  clusterDomain: string,
  previous = emptyConfig,
): { readonly config: DnsConfig; readonly problems: readonly string[] } {
  const known = Object.keys(emptyConfig);
  const problems = Object.keys(data)
    .filter((key) => !known.includes(key))
    .map((key) => `${key}: unknown key; use ${known.join(', ')}`);
  const read = <K extends keyof DnsConfig>(key: K, parse: (text: string) => DnsConfig[K]): DnsConfig[K] => {
    try {
      return parse((data[key] ?? '').replace(/^\uFEFF/, ''));
    } catch (error) {
      problems.push(`${key}: ${messageOf(error)}`);
      return previous[key];
    }
  };
  const config = {
    stubDomains: read('stubDomains', (text) => parseStubDomains(parseValue(text) ?? {}, clusterDomain)),
    upstreamNameservers: read('upstreamNameservers', (text) => parseNameservers(parseValue(text) ?? [])),
    hosts: read('hosts', (text) => parseHosts(text, clusterDomain)),
    rewrites: read('rewrites', (text) => parseRewrites(parseValue(text) ?? [], clusterDomain)),
  };
  return { config, problems };
}

function parseValue(text: string): unknown {
  const { value, repeated } = parseYamlFile(text);
  if (repeated[0]) throw new Error(repeated[0]);
  return value;
}

function parseStubDomains(value: unknown, clusterDomain: string): DnsConfig['stubDomains'] {
  if (!isJsonObject(value)) throw new Error('must map domains to lists of name servers');
  const entries = Object.entries(value);
  if (entries.length > MAX_STUB_DOMAINS) throw new Error(`at most ${MAX_STUB_DOMAINS} domains are allowed`);
  return new Map(
    entries.map(([domain, list]) => {
      const servers = parseNameservers(list);
      if (servers.length === 0) throw new Error(`${JSON.stringify(domain)} has no name server`);
      return [parseName(domain, clusterDomain), servers];
    }),
  );
}

function parseNameservers(value: unknown): Upstream[] {
  if (!Array.isArray(value)) throw new Error('name servers must be a list, such as ["192.0.2.1", "192.0.2.2:5353"]');
  if (value.length > MAX_NAMESERVERS) throw new Error(`a list may have at most ${MAX_NAMESERVERS} name servers`);
  return value.map(parseNameserver);
}

export function parseNameserver(entry: unknown): Upstream {
  const text = String(entry);
  if (familyOf(text)) return { address: canonicalAddress(text), port: 53 };
  const [, bracketed, plain, digits] = /^(?:\[(.+)\]|([\d.]+)):(\d+)$/.exec(text) ?? [];
  const [address, port] = [bracketed ?? plain ?? '', Number(digits)];
  if (familyOf(address) && port >= 1 && port <= 65_535) return { address: canonicalAddress(address), port };
  throw new Error(`${JSON.stringify(entry)} is not an IP address with an optional port`);
}

function parseRewrites(value: unknown, clusterDomain: string): Rewrite[] {
  if (!Array.isArray(value)) throw new Error('must be a list, such as [{name: a.example, to: b.example}]');
  const budget = new RuleBudget();
  return value.map((entry: unknown, index) => {
    try {
      budget.charge('rules');
      const rule = parseRewrite(entry, budget);
      requireClusterNamesKept(rule, clusterDomain);
      return rule;
    } catch (error) {
      throw new Error(`rule ${index + 1}: ${messageOf(error)}`);
    }
  });
}

function parseRewrite(entry: unknown, budget: RuleBudget): Rewrite {
  const { to, ...match } = isJsonObject(entry) ? entry : {};
  const [[kind = '', from] = [], ...others] = Object.entries(match);
  if (
    !['name', 'suffix', 'regex'].includes(kind) ||
    others.length > 0 ||
    typeof from !== 'string' ||
    typeof to !== 'string'
  )
    throw new Error('expected the text "to", and one of "name", "suffix" and "regex"');
  const nameOf = (text: string, example = text) => {
    if (isPlainName(normalName(example)) && !example.includes('*')) return normalName(text);
    throw new Error(`${JSON.stringify(text)} is not a DNS name`);
  };
  if (kind === 'regex') {
    if (/\\\.\$?$/.test(from)) throw new Error('names are matched without their final dot');
    // Alone, so that a stray parenthesis cannot escape the anchors.
    new RuleBudget().compile(from);
    return regexRewrite(budget.compile(`(?i)^(?:${from})$`), nameOf(to, to.replace(/\{\d+\}/g, 'x')));
  }
  if (kind === 'suffix') {
    const [domain, target] = [nameOf(from.replace(/^\./, '')), nameOf(to.replace(/^\./, ''))];
    return { apply: (name) => (isWithin(name, domain) ? name.slice(0, -domain.length) + target : undefined) };
  }
  const target = nameOf(to);
  if (!from.startsWith('*.')) return exactRewrite(nameOf(from), target);
  const below = nameOf(from, from.slice(2)).slice(1);
  return { apply: (name) => (name.endsWith(below) ? target : undefined) };
}

/** The format of hosts(5). */
function parseHosts(text: string, clusterDomain: string): DnsConfig['hosts'] {
  const hosts = new Map<string, string[]>();
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    if (address === '') continue;
    try {
      if (!familyOf(address) || names.length === 0) throw new Error('expected an IP address followed by names');
      for (const name of names.map((one) => parseHostName(one, clusterDomain))) {
        hosts.set(name, [...new Set(hosts.get(name)).add(canonicalAddress(address))]);
      }
    } catch (error) {
      throw new Error(`line ${index + 1}: ${messageOf(error)}`);
    }
  }
  return hosts;
}

const parseHostName = (text: string, clusterDomain: string): string =>
  text.startsWith('*.') ? `*.${parseName(text.slice(2), clusterDomain)}` : parseName(text, clusterDomain);

function parseName(text: string, clusterDomain: string): string {
  const name = normalName(text);
  const isValid = dns1123SubdomainProblems(name).length === 0 && name.split('.').every(({ length }) => length <= 63);
  if (!isValid) throw new Error(`${JSON.stringify(text)} is not a DNS name`);
  if (isWithin(name, clusterDomain)) throw new Error(`${name} is in the cluster domain; create a Service instead`);
  return name;
}
