import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { jsonHead } from '../json/json-head.ts';
import { MAX_MESSAGE, MAX_SHOWN_VALUE, truncate } from '../messages/message-limits.ts';
import { quote } from '../messages/quote.ts';
import { formatFloat } from './go-number.ts';
import { goJson } from './go-text.ts';

/** A field path such as `spec.containers[0].image`. Built step by step and rendered on demand. */
export class Path {
  readonly #parent: Path | undefined;
  /** A field name, list index or map key. */
  readonly #step: string | number;
  readonly #isKey: boolean;

  private constructor(parent: Path | undefined, step: string | number, isKey: boolean) {
    this.#parent = parent;
    this.#step = step;
    this.#isKey = isKey;
  }

  /** The object itself. */
  static readonly root = new Path(undefined, '', false);

  static of(name: string, ...others: readonly string[]): Path {
    return Path.root.child(name, ...others);
  }

  child(name: string, ...others: readonly string[]): Path {
    let path = new Path(this, name, false);
    for (let i = 0; i < others.length; i++) path = new Path(path, others[i] ?? '', false);
    return path;
  }

  index(i: number): Path {
    return new Path(this, i, true);
  }

  key(k: string): Path {
    return new Path(this, k, true);
  }

  toString(): string {
    if (!this.#parent) return '';
    const before = this.#parent.toString();
    if (this.#isKey) return `${before}[${this.#step}]`;
    return this.#parent.#parent ? `${before}.${this.#step}` : String(this.#step);
  }
}

/** apimachinery's field.ErrorType: the reason in a Status cause, and the start of its message. */
const words = {
  FieldValueNotFound: 'Not found',
  FieldValueRequired: 'Required value',
  FieldValueDuplicate: 'Duplicate value',
  FieldValueInvalid: 'Invalid value',
  FieldValueNotSupported: 'Unsupported value',
  FieldValueForbidden: 'Forbidden',
  FieldValueTooLong: 'Too long',
  FieldValueTooShort: 'Too short',
  FieldValueTooMany: 'Too many',
  FieldValueTooFew: 'Too few',
  FieldValueTypeInvalid: 'Invalid value',
  InternalError: 'Internal error',
} as const;
export type FieldErrorType = keyof typeof words;

const valueless: ReadonlySet<FieldErrorType> = new Set([
  'FieldValueRequired',
  'FieldValueForbidden',
  'FieldValueTooLong',
  'FieldValueTooShort',
  'InternalError',
]);

export interface FieldError {
  readonly type: FieldErrorType;
  /** The path; "" or "<nil>" for the whole object. */
  readonly field: string;
  /** What follows the field in messages: `Invalid value: "x": must be ...`. */
  readonly body: string;
}

function make(type: FieldErrorType, path: Path, value: unknown, detail: string): FieldError {
  let body: string = words[type];
  if (!valueless.has(type) && value !== omitValue) body += `: ${render(value)}`;
  if (detail) body += `: ${truncate(detail, 2 * MAX_SHOWN_VALUE)}`;
  return { type, field: truncate(path.toString(), MAX_SHOWN_VALUE) || '<nil>', body };
}

/** Kubernetes' own test objects, with every field wrong, have about 200 errors. */
export const MAX_ERRORS = 500;
/** Truncated values are expensive to render, so they count more towards the limit. */
const TRUNCATED_WEIGHT = 4;

/** Caches the weight of each list's prefix, since `isFull` is called once per item of a client's list. */
const weighed = new WeakMap<readonly FieldError[], { count: number; weight: number }>();

/** Whether the errors exceed the reporting limit, so that validation may stop. The list must only grow. */
export function isFull(errors: readonly FieldError[]): boolean {
  if (errors.length < 2) return false;
  if (errors.length > MAX_ERRORS) return true;
  const known = getOrCreate(weighed, errors, () => ({ count: 0, weight: 0 }));
  for (const { field, body } of errors.slice(known.count, -1)) {
    known.count++;
    known.weight += (field.length + body.length) * (body.length > MAX_SHOWN_VALUE ? TRUNCATED_WEIGHT : 1);
  }
  return known.weight > MAX_MESSAGE / 2;
}

/** The errors that fit within the limits of one response. */
export function reported(errors: readonly FieldError[]): readonly FieldError[] {
  const kept: FieldError[] = [];
  for (const error of errors) {
    if (isFull(kept)) break;
    kept.push(error);
  }
  return isFull(kept) ? kept.slice(0, -1) : kept;
}

/** Pass as a value that must not be shown. */
const omitValue: unique symbol = Symbol('omit');

function render(value: unknown): string {
  if (typeof value === 'string') return quote(value);
  if (typeof value === 'number' && !Number.isInteger(value)) return formatFloat(value);
  return truncate(goJson(jsonHead(value, MAX_SHOWN_VALUE)), MAX_SHOWN_VALUE);
}

/**
 * Marks an enum or optional string. Field errors show those as JSON, where `<` is `\u003c`, and other strings with Go's
 * quoting.
 */
export const asJson = (text: string): object => ({ toJSON: () => text });

/** Constructors, named as in k8s.io/apimachinery/pkg/util/validation/field. */
export const fieldErrors = {
  notFound: (path: Path, value: unknown) => make('FieldValueNotFound', path, value, ''),
  required: (path: Path, detail = '') => make('FieldValueRequired', path, omitValue, detail),
  /** An error that omits the invalid value, for values that would be long. */
  bare: (type: FieldErrorType, path: Path, detail = '') => make(type, path, omitValue, detail),
  duplicate: (path: Path, value: unknown) => make('FieldValueDuplicate', path, value, ''),
  invalid: (path: Path, value: unknown, detail: string) => make('FieldValueInvalid', path, value, detail),
  typeInvalid: (path: Path, value: unknown, detail: string) => make('FieldValueTypeInvalid', path, value, detail),
  notSupported: (path: Path, value: unknown, valid: readonly string[]) => {
    const shown = typeof value === 'string' ? asJson(value) : value;
    const detail = valid.length ? `supported values: ${valid.slice(0, MAX_SHOWN_VALUE).map(quote).join(', ')}` : '';
    return make('FieldValueNotSupported', path, shown, detail);
  },
  forbidden: (path: Path, detail: string) => make('FieldValueForbidden', path, omitValue, detail),
  /** Forbidden for the whole object. Kubernetes gives these a path of one empty key. */
  forbiddenWhole: (detail: string) => make('FieldValueForbidden', Path.root.key(''), omitValue, detail),
  /** `max` is in bytes, and is omitted from the message if negative. */
  tooLong: (path: Path, max: number) =>
    make(
      'FieldValueTooLong',
      path,
      omitValue,
      max < 0 ? 'value is too long' : `may not be more than ${max} ${max === 1 ? 'byte' : 'bytes'}`,
    ),
  tooShort: (path: Path, min: number) =>
    make('FieldValueTooShort', path, omitValue, `must be at least ${min} ${min === 1 ? 'character' : 'characters'}`),
  tooMany: (path: Path, actual: number, max: number) => {
    const detail = max < 0 ? 'has too many items' : `must have at most ${max} ${max === 1 ? 'item' : 'items'}`;
    return make('FieldValueTooMany', path, actual < 0 ? omitValue : actual, detail);
  },
  tooFew: (path: Path, actual: number, min: number) =>
    make('FieldValueTooFew', path, actual, `must have at least ${min} ${min === 1 ? 'item' : 'items'}`),
  internal: (path: Path, detail: string) => make('InternalError', path, omitValue, detail),
};

/** Formats errors like a Kubernetes aggregate error: deduplicated, in brackets if there are several. */
export function aggregate(errors: readonly FieldError[]): string {
  const shown = reported(errors);
  const texts = [...new Set(shown.map((e) => `${e.field}: ${e.body}`))];
  if (shown.length < errors.length) texts.push('and more errors');
  return texts.length === 1 ? (texts[0] ?? '') : `[${texts.join(', ')}]`;
}
