import type { LinearRegExp } from '../../../kube/cel/values/regexp.ts';
import { familyOf } from '../../../lib/net/ip.ts';
import { plain, type RecordData, type ResourceRecord } from '../protocol/response.ts';
import { RCODE, type Rcode, TYPE } from '../protocol/wire.ts';
import { arePlain, isPlainName, isWithin, isWithinAny, normalName } from '../rules/names.ts';
import type { Answer, AnswerRule } from '../rules/server-block.ts';
import { type Context, parseZones, unsupported } from './context.ts';
import type { Directive } from './syntax.ts';

const QUERY_TYPES = new Map<string, number>(Object.entries({ ...TYPE, MX: 15, SVCB: 64, HTTPS: 65, CAA: 257 }));
const RCODES = new Map<string, Rcode>(Object.entries(RCODE));
const DEFAULT_TTL = 3600;
const MAX_ANSWER_LENGTH = 512;

const ACTION = /\{\{\s*(.*?)\s*\}\}/g;
const VARIABLE = /^(?:\.(Name|Zone)|\.Group\.(\w+)|index \.Match (\d+))$/;
/** With the actions replaced by their numbers in braces. */
const RECORD = /^\s*(\S+)\s+(?:(\d{1,9})\s+)?(?:IN\s+)?(?:(\d{1,9})\s+)?(A|AAAA|CNAME|TXT)\s+(\S+|"[^"\\]*")\s*$/i;

/** The value of "Name", "Zone" or a group for one query. */
type Values = (variable: { readonly field?: string; readonly group?: string | number }) => string;
/** Undefined if the values make no valid record. */
type RecordTemplate = (values: Values) => ResourceRecord | undefined;

/** template CLASS TYPE [ZONES...] */
export function parseTemplate(directive: Directive, context: Context): AnswerRule {
  const { budget, clusterDomain } = context;
  const [, dnsClass = '', typeName = '', ...zoneArgs] = directive.words;
  const queryType = QUERY_TYPES.get(typeName.toUpperCase());
  if (!/^(IN|ANY)$/i.test(dnsClass) || queryType === undefined)
    throw new Error('expected the class IN or ANY, and a record type such as A or ANY');
  const zones = parseZones(zoneArgs, context.zones, budget).sort((a, b) => b.length - a.length);
  const patterns: LinearRegExp[] = [];
  const records: RecordTemplate[] = [];
  let fallthrough: readonly string[] = [];
  let rcode: Rcode = RCODE.NOERROR;
  context.eachOption(directive, (name, args, option) => {
    budget.charge('rules', name === 'answer' ? args.length : 0);
    if (name === 'match') patterns.push(...args.map((pattern) => budget.compile(pattern)));
    else if (name === 'answer') records.push(...args.map(parseRecord));
    else if (name === 'fallthrough') fallthrough = parseZones(args, [''], budget);
    else if (name === 'rcode') rcode = parseRcode(args[0]);
    else if (name === 'authority' || name === 'additional') context.ignore(option, 'Skiff sends only the answers');
    else if (name !== 'upstream') throw unsupported();
  });
  const rule: AnswerRule = (labels, type) => {
    if (queryType !== TYPE.ANY && queryType !== type) return undefined;
    const name = labels.join('.');
    const zone = zones.find((one) => isWithin(name, one));
    if (zone === undefined) return undefined;
    const values = (arePlain(labels) || records.length === 0) && match(patterns, name, zone);
    if (!values) return isWithinAny(name, fallthrough) ? undefined : plain(RCODE.SERVFAIL);
    const answers = records.flatMap((record) => record(values) ?? []);
    return answers.length < records.length ? plain(RCODE.SERVFAIL) : answerOf(rcode, answers, type);
  };
  const api = `kubernetes.default.svc.${clusterDomain}`;
  if (context.zones.includes('') && rule(api.split('.'), TYPE.A))
    throw new Error(`it would also take over ${api}; name a zone, or use "match" and "fallthrough"`);
  return rule;
}

function parseRcode(name = ''): Rcode {
  const rcode = RCODES.get(name.toUpperCase());
  if (rcode === undefined) throw new Error('expected NOERROR, NXDOMAIN, SERVFAIL or REFUSED');
  return rcode;
}

function match(patterns: readonly LinearRegExp[], name: string, zone: string): Values | undefined {
  const fieldOf = (field: string) => `${field === 'Zone' ? zone : name}.`;
  if (patterns.length === 0) return ({ field, group }) => (field ? fieldOf(field) : group === 0 ? `${name}.` : '');
  for (const pattern of patterns) {
    const groups = pattern.groups(`${name}.`);
    if (!groups) continue;
    return ({ field, group = 0 }) =>
      field ? fieldOf(field) : (groups[typeof group === 'number' ? group : pattern.groupNumber(group)] ?? '');
  }
  return undefined;
}

function answerOf(rcode: Rcode, answers: readonly ResourceRecord[], type: number): Answer {
  const last = answers.at(-1)?.data;
  const alias = last?.type === 'CNAME' && (type === TYPE.A || type === TYPE.AAAA) ? last.target : undefined;
  return { rcode, authoritative: true, answers, alias };
}

/** The record's fields are fixed here, so nothing in a query can change its form. */
function parseRecord(text: string): RecordTemplate {
  if (text.length > MAX_ANSWER_LENGTH) throw new Error(`an answer may have ${MAX_ANSWER_LENGTH} characters`);
  const variables: Parameters<Values>[0][] = [];
  const numbered = text.replace(ACTION, (action, inner: string) => {
    const [found, field, group, index] = VARIABLE.exec(inner) ?? [];
    if (!found) throw new Error(`Skiff knows .Name, .Zone, .Group.NAME and index .Match N, but not ${action}`);
    return `{${variables.push({ field, group: index ? Number(index) : group }) - 1}}`;
  });
  const [, owner, ttl, laterTtl, type, value] = RECORD.exec(numbered) ?? [];
  if (!owner || !type || !value) throw new Error('expected "NAME [TTL] IN TYPE VALUE", of type A, AAAA, CNAME or TXT');
  if (!value.includes('{') && !recordData(type, value)) throw new Error(`${value} is no value of type ${type}`);
  return (values) => {
    const expand = (part: string) =>
      part.replace(/\{(\d+)\}/g, (whole, n) => {
        const variable = variables[Number(n)];
        return variable ? values(variable) : whole;
      });
    const [name, data] = [normalName(expand(owner)), recordData(type, expand(value))];
    return data && isPlainName(name) ? { name, ttl: Number(ttl ?? laterTtl ?? DEFAULT_TTL), data } : undefined;
  };
}

function recordData(typeName: string, value: string): RecordData | undefined {
  const type = typeName.toUpperCase();
  if (type === 'A' || type === 'AAAA')
    return familyOf(value) === (type === 'A' ? 'IPv4' : 'IPv6') ? { type, address: value } : undefined;
  if (type === 'CNAME') return isPlainName(normalName(value)) ? { type, target: normalName(value) } : undefined;
  const text = value.replace(/^"(.*)"$/, '$1');
  return /^[ -~]{0,255}$/.test(text) ? { type: 'TXT', text } : undefined;
}
