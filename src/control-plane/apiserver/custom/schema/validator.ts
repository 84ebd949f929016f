/**
 * Validates values against OpenAPI schemas, with Kubernetes' messages. A schema is compiled to checks once, and
 * checking a valid value allocates almost nothing.
 */

import { isSchema, type JsonSchema } from '../../../../kube/api/crd/structural.ts';
import { compileRegExp } from '../../../../kube/cel/values/regexp.ts';
import { CelError } from '../../../../kube/cel/values/values.ts';
import { fieldErrors } from '../../../../kube/schema/errors/field-error.ts';
import { isInt64, isWhole } from '../../../../kube/schema/errors/go-number.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { isJsonNumber, LargeInt } from '../../../../kube/schema/json/int64.ts';
import { isJsonContainer, isJsonObject, type JsonObject } from '../../../../kube/schema/json/json.ts';
import { sorted } from '../../../../kube/schema/json/sorted-keys.ts';
import { MAX_SHOWN_VALUE, truncate } from '../../../../kube/schema/messages/message-limits.ts';
import { quote } from '../../../../kube/schema/messages/quote.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import { contains } from '../../../../lib/collections/lookup.ts';
import { closestAlternative } from './closest-alternative.ts';
import type { Correlated } from './correlation.ts';
import { formatCheck, knownFormat } from './formats.ts';
import { numberCheck } from './numbers.ts';
import {
  invalid,
  type Problem,
  resolvePath,
  rootProblem,
  tooFew,
  tooShort,
  typeProblem,
  ValidationResult,
} from './validation-result.ts';

/**
 * Checks a value at a path ("spec.rules[0]"). With an old value, problems of unchanged parts are ignored. The caller
 * must run the returned steps, if any; a scalar usually has none.
 */
export type Check = (
  value: unknown,
  path: string,
  out: ValidationResult,
  old: Correlated | undefined,
) => Steps<void> | undefined;

/** The schema must not contain references. */
export function compileCheck(schema: JsonSchema): Check {
  const type = typeCheck(schema);
  const logical = junctorChecks(schema);
  const string = stringCheck(schema);
  const number = numberCheck(schema);
  const values = enumCheck(schema);
  const list = listCheck(schema, values);
  const object = objectCheck(schema);
  const own: Check = (value, path, out, old) => {
    if (typeof value === 'string') string?.(value, path, out);
    else if (isJsonNumber(value)) number?.(value, path, out);
    else if (list && Array.isArray(value)) return list(value, path, out, old);
    values?.(value, path, out);
    return isJsonObject(value) ? object(value, path, out, old) : undefined;
  };
  function* withJunctors(...[value, path, out, old]: Parameters<Check>): Steps<void> {
    for (const check of logical) yield* check(value, path, out);
    yield* own(value, path, out, old) ?? [];
  }
  const weight = 1 + (schema.enum?.length ?? 0);
  return (value, path, out, old) => {
    type?.(value, path, out);
    const steps = (logical.length > 0 && value !== null ? withJunctors : own)(value, path, out, old);
    const units = typeof value === 'string' ? 1 + value.length / CHARACTERS_PER_UNIT : weight;
    return out.effort.add(units) ? afterPause(steps) : steps;
  };
}

const CHARACTERS_PER_UNIT = 16;

function* afterPause(steps: Steps<void> | undefined): Steps<void> {
  yield;
  if (steps) yield* steps;
}

/** Compiles lazily, since an object uses few of a large schema's properties. */
function compiledOnUse(schema: JsonSchema): Check {
  let check: Check | undefined;
  return (value, path, out, old) => {
    check ??= compileCheck(schema);
    return check(value, path, out, old);
  };
}

/** Checks a child value, ignoring its problems if it is unchanged. */
function checkPart(
  check: Check,
  value: unknown,
  path: string,
  out: ValidationResult,
  old: Correlated | undefined,
): Steps<void> | undefined {
  if (!old) return check(value, path, out, undefined);
  if (value === old.old) return undefined;
  return isJsonContainer(value) ? ratcheted(check, path, out, old) : check(value, path, out, undefined);
}

function* ratcheted(check: Check, path: string, out: ValidationResult, old: Correlated): Steps<void> {
  const own = new ValidationResult(out.effort);
  const steps = check(old.value, path, own, old);
  if (steps) yield* steps;
  if (own.problems.length > 0 && !old.unchanged) out.merge(own);
}

const jsonType = (value: unknown): { readonly type: string; readonly format: string } => {
  switch (typeof value) {
    case 'string':
      return { type: 'string', format: '' };
    case 'boolean':
      return { type: 'boolean', format: '' };
    case 'number':
      // The lowest int64 is a LargeInt; the number -2^63 was rounded from below the range.
      return isInt64(value) && value !== -(2 ** 63)
        ? { type: 'integer', format: 'int64' }
        : { type: 'number', format: 'float64' };
    default:
      if (value instanceof LargeInt) return { type: 'integer', format: 'int64' };
      return { type: Array.isArray(value) ? 'array' : 'object', format: '' };
  }
};

type SimpleCheck = (value: unknown, path: string, out: ValidationResult) => void;

function typeCheck(schema: JsonSchema): SimpleCheck | undefined {
  const format = knownFormat(schema);
  const types = schema['x-kubernetes-int-or-string'] ? ['integer', 'string'] : schema.type ? [schema.type] : [];
  if (types.length === 0 && format === '') return undefined;
  const numeric = types.includes('number') || types.includes('integer');
  const wanted = types.join(',');
  const plain = format === '' && types.length === 1 ? types[0] : '';
  return (value, path, out) => {
    if (value === null) {
      if (types.length > 0 && !schema.nullable) out.add(typeProblem(path, wanted, 'null'));
      return;
    }
    const got = jsonType(value);
    if (got.type === plain) return;
    const fits =
      types.includes(got.type) ||
      (got.type === 'number' && types.includes('integer') && isWhole(value as number)) ||
      (got.type === 'integer' && types.includes('number'));
    const texty = got.type === 'string' || got.type === 'array';
    if (!texty && format !== '' && !fits && got.format !== format) out.add(typeProblem(path, format, got.format));
    else if (!fits && !(texty && format !== '' && !numeric)) out.add(typeProblem(path, wanted, got.type));
  };
}

function enumCheck({ enum: values }: JsonSchema): SimpleCheck | undefined {
  if (!values || values.length === 0) return undefined;
  const texts = values.map((value) => (typeof value === 'string' ? value : JSON.stringify(sorted(value))));
  const shown = `[${truncate(texts.join(' '), MAX_SHOWN_VALUE)}]`;
  const allowed = new Set(values);
  return (value, path, out) => {
    if (value !== null && allowed.has(value)) return;
    if (typeof value !== 'string' && values.some((one) => isSame(value, one))) return;
    const text = `${path} in body should be one of ${shown}`;
    out.add({ text, at: (base) => fieldErrors.notSupported(resolvePath(base, path), sorted(value), texts) });
  };
}

/** Go converts a value to the type of the enum entry, even an integer to a character. */
function isSame(value: unknown, allowed: unknown): boolean {
  if (typeof value === 'number') {
    if (typeof allowed === 'number') return (isInt64(allowed) ? Math.trunc(value) : value) === allowed;
    return (
      typeof allowed === 'string' &&
      isInt64(value) &&
      value >= 0 &&
      value <= 0x10ffff &&
      String.fromCodePoint(value) === allowed
    );
  }
  return value !== null && deepEqual(value, allowed);
}

/** Limits the input of a pattern, because a regular expression match cannot yield. */
const MAX_MATCHED_LENGTH = 1024 * 1024;

function stringCheck(schema: JsonSchema): ((value: string, path: string, out: ValidationResult) => void) | undefined {
  const { maxLength, minLength, pattern } = schema;
  const format = knownFormat(schema);
  const isFormatted = format === '' ? undefined : formatCheck(format);
  const regexp = pattern ? compileRegExp(pattern) : undefined;
  const bounds = (value: string, path: string): Problem | undefined => {
    const length = maxLength === undefined && minLength === undefined ? 0 : lengthOf(value);
    if (maxLength !== undefined && length > maxLength) {
      const text = `${path} in body should be at most ${maxLength} chars long`;
      return { text, at: (base) => fieldErrors.tooLong(resolvePath(base, path), maxLength) };
    }
    if (minLength !== undefined && length < minLength) {
      return tooShort(path, value, minLength);
    }
    if (regexp instanceof CelError) {
      const why = `but pattern is invalid: ${regexp.message}`;
      return invalid(path, value, `${path} in body should match '${pattern}, ${why}'`);
    }
    if (regexp && value.length > MAX_MATCHED_LENGTH) {
      const why = `should be at most ${MAX_MATCHED_LENGTH} chars long, to be matched against a pattern`;
      return invalid(path, value.length, `${path} in body ${why}`);
    }
    return regexp && !regexp.test(value)
      ? invalid(path, value, `${path} in body should match '${pattern}'`)
      : undefined;
  };
  if (maxLength === undefined && minLength === undefined && !regexp && !isFormatted) return undefined;
  return (value, path, out) => {
    const problem = bounds(value, path);
    if (problem) out.add(problem);
    if (!isFormatted || isFormatted(value)) return;
    const text = `${path} in body must be of type ${format}: ${quote(value)}`;
    out.add({ text, at: (base) => fieldErrors.typeInvalid(resolvePath(base, path), value, text) });
  };
}

/** In code points, as Go counts. */
function lengthOf(text: string): number {
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code >= 0xd800 && code < 0xdc00) length--;
  }
  return length;
}

function listCheck({ items, minItems, maxItems }: JsonSchema, values: SimpleCheck | undefined): ListCheck | undefined {
  const each = items && isSchema(items) ? compileCheck(items) : undefined;
  if (!each && minItems === undefined && maxItems === undefined) return undefined;
  return function* (list, path, out, old) {
    for (let i = 0; each && i < list.length && !out.full; i++) {
      const steps = checkPart(each, list[i], `${path}[${i}]`, out, old?.index(i));
      if (steps) yield* steps;
      else if (out.effort.add()) yield;
    }
    if (minItems !== undefined && list.length < minItems) {
      out.add(tooFew(path, list.length, minItems, 'items'));
    }
    if (maxItems !== undefined && list.length > maxItems) {
      const text = `${path} in body should have at most ${maxItems} items`;
      out.add({ text, at: (base) => fieldErrors.tooMany(resolvePath(base, path), list.length, maxItems) });
    }
    values?.(list, path, out);
  };
}
type ListCheck = (
  list: readonly unknown[],
  path: string,
  out: ValidationResult,
  old: Correlated | undefined,
) => Steps<void>;

function objectCheck(schema: JsonSchema): ObjectCheck {
  const { minProperties, maxProperties, required = [], additionalProperties } = schema;
  const properties = Object.entries(schema.properties ?? {}).map(([name, property]) => ({
    name,
    check: compiledOnUse(property),
    isRequired: contains(required, name),
    /** The name is also a member of Object.prototype. */
    isInherited: name in Object.prototype,
  }));
  const names = new Set(properties.map(({ name }) => name));
  const others = typeof additionalProperties === 'object' ? compileCheck(additionalProperties) : undefined;
  return function* (object, path, out, old) {
    if (out.effort.add(properties.length + required.length)) yield;
    const size = minProperties === undefined && maxProperties === undefined ? 0 : Object.keys(object).length;
    if (minProperties !== undefined && size < minProperties) {
      out.add(tooFew(path, size, minProperties, 'properties'));
    }
    if (maxProperties !== undefined && size > maxProperties) {
      const text = `${path} in body should have at most ${maxProperties} properties`;
      out.add({ text, at: (base) => fieldErrors.tooMany(resolvePath(base, path), size, maxProperties) });
    }
    if (others) {
      for (const name of Object.keys(object)) {
        if (out.full) return;
        if (names.has(name)) continue;
        const steps = checkPart(others, object[name], `${path}.${name}`, out, memberOld(old, path, name));
        if (steps) yield* steps;
        else if (out.effort.add()) yield;
      }
    }
    let present = 0;
    for (const { name, check, isRequired, isInherited } of properties) {
      const value = isInherited && !Object.hasOwn(object, name) ? undefined : object[name];
      if (value === undefined) continue;
      if (isRequired) present++;
      const steps = checkPart(check, value, path === '' ? name : `${path}.${name}`, out, memberOld(old, path, name));
      if (steps) yield* steps;
    }
    if (present === required.length) return;
    for (const name of required) {
      if (out.full) return;
      if (Object.hasOwn(object, name)) continue;
      const where = `${path}.${name}`;
      out.add({ text: `${where} in body is required`, at: (base) => fieldErrors.required(resolvePath(base, where)) });
    }
  };
}
type ObjectCheck = (
  object: JsonObject,
  path: string,
  out: ValidationResult,
  old: Correlated | undefined,
) => Steps<void>;

/** apiVersion and kind are never ratcheted, because the old object was converted to the same version. */
const memberOld = (old: Correlated | undefined, path: string, name: string): Correlated | undefined =>
  path === '' && (name === 'apiVersion' || name === 'kind') ? undefined : old?.key(name);

interface Junctor {
  /** The error, given how many of all branches match. */
  readonly failure: (matching: number, all: number) => string | undefined;
  /** Whose errors explain a failure. */
  readonly explains: 'closest' | 'all' | 'none';
  readonly oneSuffices?: true;
}

const junctors = {
  anyOf: { explains: 'closest', oneSuffices: true, failure: () => 'must validate at least one schema (anyOf)' },
  oneOf: {
    explains: 'closest',
    failure: (matching) =>
      matching === 1
        ? undefined
        : `must validate one and only one schema (oneOf). Found ${matching === 0 ? 'none valid' : `${matching} valid alternatives`}`,
  },
  allOf: {
    explains: 'all',
    failure: (matching, all) =>
      matching === all ? undefined : `must validate all the schemas (allOf)${matching === 0 ? '. None validated' : ''}`,
  },
  not: { explains: 'none', failure: (matching) => (matching === 0 ? undefined : 'must not validate the schema (not)') },
} satisfies Record<string, Junctor>;

type BranchCheck = (value: unknown, path: string, out: ValidationResult) => Steps<void>;

/** Ratcheting does not reach into the branches. */
function branchCheck({ failure, explains, oneSuffices }: Junctor, branches: readonly JsonSchema[]): BranchCheck {
  const checks = branches.map(compileCheck);
  return function* (value, path, out) {
    const outcomes: ValidationResult[] = [];
    for (const check of checks) {
      const outcome = new ValidationResult(out.effort);
      const steps = check(value, path, outcome, undefined);
      if (steps) yield* steps;
      if (oneSuffices && outcome.problems.length === 0) return;
      outcomes.push(outcome);
    }
    const matching = outcomes.filter(({ problems }) => problems.length === 0).length;
    const text = failure(matching, checks.length);
    if (text === undefined) return;
    if (explains === 'all') for (const outcome of outcomes) out.merge(outcome);
    out.add(rootProblem(`${quote(path)} ${text}`));
    const closest = explains === 'closest' && matching === 0 && outcomes[closestAlternative(branches, value)];
    if (closest) out.merge(closest);
  };
}

function junctorChecks(schema: JsonSchema): BranchCheck[] {
  return (['anyOf', 'oneOf', 'allOf', 'not'] as const).flatMap((keyword) => {
    const branches = [schema[keyword] ?? []].flat();
    return branches.length > 0 ? branchCheck(junctors[keyword], branches) : [];
  });
}
