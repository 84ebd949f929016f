/** What a request asks for, as facts like those of a response. */

import { type Facts, leavesOf } from '../facts.ts';
import { valueAt } from '../json-paths.ts';
import type { Request } from '../session.ts';

export const ZERO_TIME = /^"0001-01-01T00:00:00/;
export const EMPTY = /^(\{\}|\[\])$/;

/** A merge can move an item of a list, so a request's index need not be the response's. */
export const withoutIndexes = (fact: string): string => fact.replace(/\[\d+\]/g, '[]');

/** Whether `fact` is `field` or lies below it. */
export const isWithin = (fact: string, field: string): boolean =>
  fact.startsWith(field) && /^($|[.[])/.test(fact.slice(field.length));

/** The field that a JSON pointer names. */
export const fieldAt = (pointer: unknown): string =>
  String(pointer)
    .replace(/\/(-?\d+|-)(?=\/|$)/g, (_, index) => `[${Math.max(0, Number(index) || 0)}]`)
    .replaceAll('/', '.')
    .replaceAll('~1', '/')
    .replaceAll('~0', '~')
    .slice(1);

/** A field that a patch removes is null. */
export function requested({ method, contentType = '', body }: Request): Facts {
  if (method === 'DELETE' || body === undefined) return new Map();
  if (!contentType.includes('json-patch') || !Array.isArray(body)) return leavesOf(body, '');
  const writes = body.filter((operation) => valueAt(operation, ['op']) !== 'test');
  return new Map(
    writes.flatMap((operation) => [
      ...leavesOf(valueAt(operation, ['value']) ?? null, fieldAt(valueAt(operation, ['path']))),
    ]),
  );
}

/** The facts with this name to which the request gives such a value. */
export const setTo = (request: Request, name: RegExp, value: RegExp): string[] =>
  [...requested(request)].flatMap(([fact, given]) => (name.test(fact) && value.test(given) ? fact : []));

export const sets =
  (name: RegExp, value = /^/) =>
  ({ request }: { readonly request: Request }): boolean =>
    setTo(request, name, value).length > 0;
