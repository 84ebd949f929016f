/** Whether a request has the cause that a rule gives as its reason. These do not use Skiff's validation. */

import { quantityMillis } from '../../../src/kube/schema/scalars/quantity.ts';
import { addressNumber } from '../../../src/lib/net/ip.ts';
import type { Facts } from '../facts.ts';
import { valueAt } from '../json-paths.ts';
import { fieldAt, isWithin, requested, setTo, withoutIndexes, ZERO_TIME } from './requested.ts';
import { ANY, type Context } from './rule.ts';

/** The field and message of each error whose "FIELD: MESSAGE" matches. */
export const errorsLike = (facts: Facts, pattern: RegExp): (readonly [field: string, message: string])[] =>
  [...facts].flatMap(([fact, messages]) => {
    const field = /^message (.*)/s.exec(fact)?.[1];
    return field && pattern.test(`${field}: ${messages}`) ? [[field, messages] as const] : [];
  });

/** The value that an error quotes, as JSON. */
export const quotedIn = (message: string): string => /Invalid value: ("(\\.|[^"])*"|-?\d+)/.exec(message)?.[1] ?? '';

/** The peer has changed one of these facts. If it has refused the request for another reason, that asks for a change. */
export const peerChanges =
  (name: RegExp) =>
  ({ request, peer, before }: Context): boolean => {
    const after = peer.has('reason') ? requested(request) : peer;
    const facts = [...after.keys(), ...(peer.has('reason') ? [] : before.keys())];
    return facts.some((fact) => name.test(fact) && after.get(fact) !== before.get(fact));
  };

export const isBeyondInt32 = (value = ''): boolean =>
  /^-?\d+$/.test(value) && (Number(value) >= 2 ** 31 || Number(value) < -(2 ** 31));

/** The peer would have kept the number in a field of 64 bits. */
export const overflowsInt32 = ({ request, peer }: Context): boolean =>
  [...requested(request)].some(
    ([fact, value]) =>
      isBeyondInt32(value) &&
      !peer.entries().some(([other, kept]) => withoutIndexes(other) === withoutIndexes(fact) && kept === value),
  );

/** Whether the request gives the zero time to this field, or to one below it. */
export const isZeroed = ({ request }: Context, field: string): boolean =>
  setTo(request, ANY, ZERO_TIME).some((fact) => isWithin(withoutIndexes(fact), withoutIndexes(field)));

/** The same by a field's last name, for errors and managedFields, which spell its path differently. */
export const hasZeroedName = ({ request }: Context, path: string): boolean =>
  setTo(request, ANY, ZERO_TIME).some((fact) => fact.split(/[ .]/).at(-1) === path.split(/[ .]/).at(-1));

/** One of the peer's conflicts is at a field for which it gives a map or a list. */
export function conflictsOverAMap({ request, peer }: Context): boolean {
  const facts = [...requested(request)].map(([fact, value]) => [withoutIndexes(fact), value] as const);
  return errorsLike(peer, /conflict with/).some(([path]) => {
    const field = `object ${path.slice(1).replace(/\[.*?\]/g, '[]')}`;
    return facts.some(([fact, value]) => isWithin(fact, field) && (fact !== field || /^[[{]/.test(value)));
  });
}

/** The class that follows from the resources of the pod in a response. */
export function qosClassOf(pod: Facts): string {
  const amount = (owner: string, name: string) =>
    quantityMillis(pod.get(`object ${owner}.resources.${name}`)?.slice(1, -1));
  const hasAny = (owner: string) =>
    ['requests.cpu', 'requests.memory', 'limits.cpu', 'limits.memory'].some((name) => amount(owner, name) > 0);
  const containers = [...pod.keys()].flatMap(
    (fact) => /^object (spec\.(c|initC)ontainers\[\d+\])\.name$/.exec(fact)?.[1] ?? [],
  );
  const owners = pod.keys().some((fact) => isWithin(fact, 'object spec.resources')) ? ['spec'] : containers;
  if (!owners.some(hasAny)) return '"BestEffort"';
  const isFixed = (owner: string, name: string) =>
    amount(owner, `limits.${name}`) > 0 && amount(owner, `limits.${name}`) === amount(owner, `requests.${name}`);
  return owners.every((one) => isFixed(one, 'cpu') && isFixed(one, 'memory')) ? '"Guaranteed"' : '"Burstable"';
}

/** The format of the string schema for each list that Skiff has refused as a default. Undefined if it has none. */
export function formatsOfListDefaults({ request, skiff, before }: Context): (string | undefined)[] {
  const all = [...requested(request), ...before];
  return errorsLike(skiff, /\.default: .*must be of type string: "array"/).map(([field]) => {
    const schema = field
      .replace(/.*?(?=openAPIV3Schema)|\.default$/g, '')
      .replace(/properties\[(.*?)\]/g, 'properties.$1');
    const of = (name: string) => all.find(([fact]) => fact.endsWith(`${schema}.${name}`))?.[1];
    const isList = of('default') === '[]' || all.some(([fact]) => fact.includes(`${schema}.default[`));
    return isList && of('type') === '"string"' ? of('format') : undefined;
  });
}

/** Whether the address in Skiff's error has the fault that the error names. */
export function isAmbiguous(message: string): boolean {
  const [address = '', prefix] = quotedIn(message).slice(1, -1).split('/');
  if (message.includes('leading 0s')) return /(^|[.:/])0\d/.test(`${address}/${prefix}`);
  if (message.includes('IPv4-mapped')) return /^[0:]+ffff:/i.test(address);
  const hostBits = (address.includes(':') ? 128 : 32) - Number(prefix);
  return hostBits > 0 && (addressNumber(address) ?? 0n) % 2n ** BigInt(hostBits) !== 0n;
}

/** Each test without a value is of a field that is null or absent. */
export const testsOnlyAbsentFields = ({ request, before }: Context): boolean =>
  Array.isArray(request.body) &&
  request.body.every((operation) => {
    if (valueAt(operation, ['op']) !== 'test' || valueAt(operation, ['value']) !== undefined) return true;
    const field = `object ${fieldAt(valueAt(operation, ['path']))}`;
    return !before.entries().some(([fact, value]) => isWithin(fact, field) && (fact !== field || value !== 'null'));
  });
