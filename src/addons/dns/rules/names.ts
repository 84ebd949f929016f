// Names here are lowercase and have no final dot. The root is "".

import { canonicalAddress, familyOf } from '../../../lib/net/ip.ts';

export const isWithin = (name: string, zone: string): boolean =>
  zone === '' || name === zone || name.endsWith(`.${zone}`);

export const isWithinAny = (name: string, zones: readonly string[]): boolean =>
  zones.some((zone) => isWithin(name, zone));

export const normalName = (text: string): string => text.toLowerCase().replace(/\.$/, '');

const PLAIN_LABEL = /^[\w*-]{1,63}$/;

/** A query may have any bytes in a label, even dots. Rules match and produce only plain names. */
export const arePlain = (labels: readonly string[]): boolean => labels.every((label) => PLAIN_LABEL.test(label));

export const isPlainName = (name: string): boolean => name.length <= 253 && arePlain(name.split('.'));

/** The value of the longest zone that has the name, and that zone's number of labels. */
export function longestZone<T>(
  zones: ReadonlyMap<string, T>,
  labels: readonly string[],
): { readonly value: T; readonly depth: number } | undefined {
  for (let i = 0; zones.size > 0 && i < labels.length; i++) {
    const value = zones.get(labels.slice(i).join('.'));
    if (value !== undefined) return { value, depth: labels.length - i };
  }
  return undefined;
}

/** The address that a name under in-addr.arpa or ip6.arpa stands for. */
export function reverseAddress(labels: readonly string[]): string | undefined {
  if (labels.at(-1) !== 'arpa') return undefined;
  const parts = labels.slice(0, -2).toReversed();
  if (labels.at(-2) === 'in-addr' && parts.length === 4) {
    return familyOf(parts.join('.')) === 'IPv4' ? parts.join('.') : undefined;
  }
  if (labels.at(-2) !== 'ip6' || parts.length !== 32 || !parts.every((part) => /^[0-9a-f]$/.test(part)))
    return undefined;
  return canonicalAddress(parts.join('').replaceAll(/(.{4})(?=.)/g, '$1:'));
}
