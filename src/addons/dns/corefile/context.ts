import { addressBytes, addressInRange, familyOfRange } from '../../../lib/net/ip.ts';
import { isPlainName, normalName } from '../rules/names.ts';
import type { RuleBudget } from '../rules/rule-budget.ts';
import type { Directive } from './syntax.ts';

/** What a plugin's parser needs. It throws if the directive cannot be honoured. */
export interface Context {
  readonly clusterDomain: string;
  /** The address of the Service kube-dns. */
  readonly serviceIP: string;
  /** The ConfigMap's keys, which CoreDNS would see as files. */
  readonly files: Readonly<Record<string, string>>;
  readonly budget: RuleBudget;
  /** Those of the server block; [""] in an override. */
  readonly zones: readonly string[];
  /** Reports a line that can be left out without sending a query to the wrong place. */
  ignore(directive: Directive, why: string): void;
  /** Runs `parse` for each line in the braces. A line for which it throws is reported, and the block is not applied. */
  eachOption(directive: Directive, parse: (name: string, args: readonly string[], option: Directive) => void): void;
}

export const unsupported = (): Error => new Error('Skiff does not support this');

/** Without arguments, `otherwise`. An IPv4 range stands for its reverse zones. */
export function parseZones(args: readonly string[], otherwise: readonly string[], budget: RuleBudget): string[] {
  budget.charge('rules', Math.max(args.length - 1, 0));
  const zones = args.flatMap((text) => {
    if (familyOfRange(text) === 'IPv4') return reverseZones(text, budget);
    const zone = normalName(text);
    if (zone.includes('*')) throw new Error('a zone includes the names below it, so leave out "*."');
    if (zone !== '' && !isPlainName(zone)) throw new Error(`${JSON.stringify(text)} is not a DNS name`);
    return zone;
  });
  return args.length > 0 ? zones : [...otherwise];
}

function reverseZones(range: string, budget: RuleBudget): string[] {
  const bits = Number(range.split('/')[1]);
  const octets = Math.ceil(bits / 8);
  const length = 2 ** (octets * 8 - bits);
  budget.charge('rules', length - 1);
  return Array.from({ length }, (_, i) => {
    const bytes = addressBytes(addressInRange(range, i * 2 ** (32 - octets * 8))) ?? [];
    return [...[...bytes].slice(0, octets).reverse(), 'in-addr.arpa'].join('.');
  });
}

export function parseSeconds(text = ''): number {
  if (!/^\d{1,9}$/.test(text)) throw new Error(`${JSON.stringify(text)} is not a number of seconds`);
  return Number(text);
}
