/**
 * Validation rules as data. This file has the structure: tables of fields, lists, maps, conditions and paths.
 * `constraints.ts` has the rules that report errors. `src/control-plane/apiserver/validation/README.md` has an example.
 */

import { atOnce, type Steps } from '../../../lib/async/steps.ts';
import { runSteps } from '../../../lib/async/time-slices.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import { type FieldError, isFull, Path } from '../../schema/errors/field-error.ts';
import { Cursor } from './cursor.ts';
import { type FieldOf, LazyRule, type OnValue, type Row, Rule, sequence, table } from './rule.ts';

export { Rule };

/** Computes something from a value, the object that holds it, and the context of the run. */
export type Getter<T, C, P, R = unknown> = (value: T, parent: P, context: C) => R;

export type Fields<T, C> = { readonly [K in FieldOf<T>]?: Rules<NonNullable<T[K]>, C, T> };

/** A rule, a table of rules by field, or a list of either. Errors are reported in the order written. */
export type Rules<T, C = unknown, P = unknown> = Rule<T, C, P> | Fields<T, C> | readonly Rules<T, C, P>[];

/** Rules as an argument: their types come from where the result is used, so that callbacks need no annotations. */
export type Nested<T, C, P> = NoInfer<Rules<T, C, P>>;
export type Test<T, C, P> = Getter<NoInfer<T>, NoInfer<C>, NoInfer<P>>;

const isList = <T, C, P>(part: Rules<T, C, P>): part is readonly Rules<T, C, P>[] => Array.isArray(part);

/** Compiles rules into one. */
export function rules<T, C = unknown, P = unknown>(...parts: readonly Nested<T, C, P>[]): Rule<T, C, P> {
  const all = parts.map((part: Rules<T, C, P>): Rule<T, C, P> => {
    if (part instanceof Rule) return part instanceof LazyRule ? part.resolve() : part;
    return isList(part) ? rules<T, C, P>(...part) : table<T, C, P>(rowsOf<T, C>(part));
  });
  const [only] = all;
  return only && all.length === 1 ? only : sequence(all, 'end');
}

type Build<T, C, P> = () => Nested<T, C, P>;

/** A rule at the top level of a module. It is built on first use: building all would add 17 ms and 2 MB to every start. */
export const define = <T, C = unknown, P = unknown>(build: Build<T, C, P>): Rule<T, C, P> =>
  new LazyRule(() => rules<T, C, P>(build()));

function rowsOf<T, C>(fields: Fields<T, C>): Row<T, C>[] {
  const isField = (key: string): key is FieldOf<T> => key in fields;
  return Object.keys(fields)
    .filter(isField)
    .map((key) => {
      const part: Rules<NonNullable<T[FieldOf<T>]>, C, T> | undefined = fields[key];
      return { field: key, rule: rules<NonNullable<T[FieldOf<T>]>, C, T>(part ?? []) };
    });
}

/** The errors of `value`, which is at `path`. */
export function validate<T, C>(
  rule: Rule<T, C, undefined>,
  value: NoInfer<T> | undefined,
  context: NoInfer<C>,
  path?: Path,
): FieldError[] {
  const cursor = new Cursor();
  if (path) cursor.enter(path);
  rule.run(value, undefined, context, cursor);
  return cursor.finished ? cursor.errors : atOnce(cursor.finish());
}

/** Like `validate`, but yields during deferred work. */
export function* validateInSteps<T, C>(
  rule: Rule<T, C, undefined>,
  value: NoInfer<T>,
  context: NoInfer<C>,
): Steps<FieldError[]> {
  const cursor = new Cursor();
  rule.run(value, undefined, context, cursor);
  return yield* cursor.finish();
}

/** The context of a create or an update. */
export interface Write<T> {
  readonly object: T;
  readonly old: T | undefined;
  /** The cluster's version, for validators that are given it. */
  readonly minor?: Minor | undefined;
}

export interface Update<T> extends Write<T> {
  readonly old: T;
}

/** A function that validates both creates and updates. */
export function writeValidator<T>(
  build: Build<T, Write<T>, undefined>,
): (object: T, old?: T, version?: { readonly minor: Minor }) => FieldError[] {
  const rule = define<T, Write<T>, undefined>(build);
  return (object, old, version) => validate(rule, object, { object, old, minor: version?.minor });
}

/** A function that validates an object by itself. It ignores further arguments. */
export function validator<T>(build: Build<T, Write<T>, undefined>): (object: T) => FieldError[] {
  const run = writeValidator<T>(build);
  return (object) => run(object);
}

export interface PacedValidator<T> {
  (object: T, old?: T, version?: { readonly minor: Minor }): FieldError[] | Promise<FieldError[]>;
  /** Validates a new object without yielding. */
  atOnce(object: T, minor: Minor): FieldError[];
}

/** Like `writeValidator`, for rules that defer work: it yields to the event loop if that takes long. */
export function pacedValidator<T>(build: Build<T, Write<T>, undefined>): PacedValidator<T> {
  const rule = define<T, Write<T>, undefined>(build);
  const paced = (object: T, old?: T, version?: { readonly minor: Minor }) =>
    validatePaced(rule, object, { object, old, minor: version?.minor });
  return Object.assign(paced, {
    atOnce: (object: T, minor: Minor) => validate(rule, object, { object, old: undefined, minor }),
  });
}

export function pacedUpdateValidator<T>(
  build: Build<T, Update<T>, undefined>,
): (object: T, old: T) => FieldError[] | Promise<FieldError[]> {
  const rule = define<T, Update<T>, undefined>(build);
  return (object, old) => validatePaced(rule, object, { object, old });
}

function validatePaced<T, C>(rule: Rule<T, C, undefined>, value: T, context: C): FieldError[] | Promise<FieldError[]> {
  const cursor = new Cursor();
  rule.run(value, undefined, context, cursor);
  return cursor.finished ? cursor.errors : runSteps(cursor.finish());
}

export function updateValidator<T>(
  build: Build<T, Update<T>, undefined>,
): (object: T, old: T, version?: { readonly minor: Minor }) => FieldError[] {
  const rule = define<T, Update<T>, undefined>(build);
  return (object, old, version) => validate(rule, object, { object, old, minor: version?.minor });
}

/** A rule as a function that appends to a list of errors, for code that validates by hand. */
export const asCheck =
  <T>(rule: Rule<T>) =>
  (value: T | undefined, path: Path, found: FieldError[]): void => {
    if (isFull(found)) return;
    for (const error of validate(rule, value, undefined, path)) found.push(error);
  };

/** A rule written as code. */
export const custom = <T, C = unknown, P = unknown>(run: OnValue<NoInfer<T>, NoInfer<C>, NoInfer<P>>) =>
  new Rule<T, C, P>(run);

/** Rules for every item. An item's parent is the object that holds the list. */
export function each<T, C, P>(...parts: readonly Nested<T, C, P>[]): Rule<readonly T[], C, P> {
  const rule = rules<T, C, P>(...parts);
  return new Rule((items, parent, context, cursor) => {
    const outer = cursor.seen;
    cursor.seen = items.length > 1 ? undefined : null;
    for (let i = 0; i < items.length && !cursor.full; i++) {
      cursor.enter(i);
      rule.run(items[i], parent, context, cursor);
      cursor.leave();
    }
    cursor.seen = outer;
  });
}

const ITEMS_PER_STEP = 500;

/**
 * `each` for items that are slow to check, such as addresses. Beyond a few hundred in one run, lists are deferred, so that a
 * paced validator can yield. Use it for the enclosing lists too, and not before another part of a `firstError`.
 */
export function eachPaced<T, C, P>(...parts: readonly Nested<T, C, P>[]): Rule<readonly T[], C, P> {
  const rule = rules<T, C, P>(...parts);
  const inline = each<T, C, P>(rule);
  function* later(items: readonly T[], parent: P, context: C, path: Path): Steps<FieldError[]> {
    const seen = new Map<object, Set<unknown>>();
    let found: FieldError[] = [];
    for (let i = 0; i < items.length && !isFull(found); ) {
      const cursor = new Cursor();
      cursor.seen = seen;
      cursor.enter(path);
      for (; i < items.length && cursor.pacedItems++ < ITEMS_PER_STEP && !cursor.full; i++) {
        cursor.enter(i);
        rule.run(items[i], parent, context, cursor);
        cursor.leave();
      }
      found = found.concat(yield* cursor.finish());
      yield;
    }
    return found;
  }
  return new Rule((items, parent, context, cursor) => {
    cursor.pacedItems += items.length;
    if (cursor.pacedItems <= ITEMS_PER_STEP) inline.onValue(items, parent, context, cursor);
    else cursor.defer(later(items, parent, context, cursor.path));
  });
}

/** Rules for every key of a map, and for its value, whose parent is the key. Both report at `map[key]`. */
export function eachEntry<T, C, P>(
  forKey: Nested<string, C, P>,
  forValue: Nested<T, C, string> = [],
): Rule<Readonly<Record<string, T>>, C, P> {
  const keyRule = rules<string, C, P>(forKey);
  const valueRule = rules<T, C, string>(forValue);
  return new Rule((map, parent, context, cursor) => {
    for (const key in map) {
      if (cursor.full) return;
      cursor.enterKey(key);
      keyRule.onValue(key, parent, context, cursor);
      valueRule.run(map[key], key, context, cursor);
      cursor.leaveKey();
    }
  });
}

/** Rules for the value of one key of a map. */
export function entry<T, C, P>(
  key: string,
  ...parts: readonly Nested<T, C, P>[]
): Rule<Readonly<Record<string, T>>, C, P> {
  const rule = rules<T, C, P>(...parts);
  const run = (map: Readonly<Record<string, T>> | undefined, parent: P, context: C, cursor: Cursor) => {
    cursor.enterKey(key);
    rule.run(map?.[key], parent, context, cursor);
    cursor.leaveKey();
  };
  return new Rule(run, rule.onAbsent && ((...rest) => run(undefined, ...rest)));
}

/** Reports a map's value at `map.key`, not `map[key]`. */
export function keyAsField<T, C>(...parts: readonly Nested<T, C, string>[]): Rule<T, C, string> {
  const inner = rules<T, C, string>(...parts);
  return new Rule((value, key, context, cursor) => {
    cursor.leaveKey();
    cursor.enter(key);
    inner.onValue(value, key, context, cursor);
    cursor.leave();
    cursor.enterKey(key);
  });
}

/** Chooses rules by a test of the value. */
export function when<T, C, P>(test: Test<T, C, P>, then: Nested<T, C, P>, otherwise?: Nested<T, C, P>): Rule<T, C, P> {
  const yes = rules<T, C, P>(then);
  const no = otherwise && rules<T, C, P>(otherwise);
  return new Rule((value, parent, context, cursor) => {
    (test(value, parent, context) ? yes : no)?.onValue(value, parent, context, cursor);
  });
}

/** Chooses rules by a test of the parent. Unlike `when`, it also applies to an absent value. */
export function whenParent<T, C, P>(
  test: (parent: NoInfer<P>, context: NoInfer<C>) => unknown,
  then: Nested<T, C, P>,
  otherwise?: Nested<T, C, P>,
): Rule<T, C, P> {
  const yes = rules<T, C, P>(then);
  const no = otherwise && rules<T, C, P>(otherwise);
  return new Rule(
    (value, parent, context, cursor) => (test(parent, context) ? yes : no)?.onValue(value, parent, context, cursor),
    yes.onAbsent || no?.onAbsent
      ? (parent, context, cursor) => (test(parent, context) ? yes : no)?.onAbsent?.(parent, context, cursor)
      : undefined,
  );
}

/** Chooses rules by a discriminator. An absent discriminator is the empty string. */
export function cases<T, C, P>(
  select: Getter<NoInfer<T>, NoInfer<C>, NoInfer<P>, string | undefined>,
  choices: Readonly<Record<string, Nested<T, C, P>>>,
  otherwise: Nested<T, C, P> = [],
): Rule<T, C, P> {
  const byName = new Map(Object.entries(choices).map(([name, part]) => [name, rules<T, C, P>(part)]));
  const fallback = rules<T, C, P>(otherwise);
  return new Rule((value, parent, context, cursor) => {
    (byName.get(select(value, parent, context) ?? '') ?? fallback).onValue(value, parent, context, cursor);
  });
}

/** Stops after the first of `parts` that reports an error. */
export function firstError<T, C, P>(...parts: readonly Nested<T, C, P>[]): Rule<T, C, P> {
  return sequence(
    parts.map((part) => rules<T, C, P>(part)),
    'first error',
  );
}

interface Union<T, C, P> {
  /** In order of precedence. */
  readonly members: Fields<T, C>;
  /** For a member that is set after another; undefined validates it like the first. */
  readonly further: (member: string) => Rule<unknown> | undefined;
  readonly none: Rules<T, C, P>;
}

/** Fields of which exactly one must be set. */
export function union<T, C, P>({ members, further, none }: NoInfer<Union<T, C, P>>): Rule<T, C, P> {
  const rows = rowsOf<T, C>(members);
  const positions = new Map<string, number>(rows.map(({ field }, i) => [field, i]));
  const empty = rules<T, C, P>(none);
  return new Rule((object, parent, context, cursor) => {
    // An object has few fields, and a union may have thirty members.
    let from = rows.length;
    let to = -1;
    for (const field in object) {
      const position = positions.get(field);
      if (position === undefined) continue;
      from = Math.min(from, position);
      to = Math.max(to, position);
    }
    let found = false;
    for (let i = from; i <= to; i++) {
      const row = rows[i];
      const value = row && object[row.field];
      if (!row || value === undefined || value === null) continue;
      cursor.enter(row.field);
      ((found && further(row.field)) || row.rule).onValue(value, object, context, cursor);
      cursor.leave();
      found = true;
    }
    if (!found) empty.onValue(object, parent, context, cursor);
  });
}

/** Reports errors at another path: absolute, or relative like `name`, `..` and `../../name`. */
export function at<T, C, P>(where: string | Path, ...parts: readonly Nested<T, C, P>[]): Rule<T, C, P> {
  const inner = rules<T, C, P>(...parts);
  const { onAbsent } = inner;
  const step = where instanceof Path ? where : relocation(where);
  return new Rule(
    (value, parent, context, cursor) => {
      cursor.enter(step);
      inner.onValue(value, parent, context, cursor);
      cursor.leave();
    },
    onAbsent &&
      ((parent, context, cursor) => {
        cursor.enter(step);
        onAbsent(parent, context, cursor);
        cursor.leave();
      }),
  );
}

function relocation(where: string) {
  const steps = where.split('/');
  const up = steps.lastIndexOf('..') + 1;
  return { up, name: steps.slice(up).join('/') };
}

/** Rules for a value computed from this one, which becomes its parent. The path stays. */
export function derived<T, C, P, D>(
  compute: Getter<NoInfer<T>, NoInfer<C>, NoInfer<P>, D | null | undefined>,
  part: Nested<D, C, T>,
): Rule<T, C, P> {
  const rule = rules<D, C, T>(part);
  return new Rule((value, parent, context, cursor) =>
    rule.run(compute(value, parent, context), value, context, cursor),
  );
}

/** Rules that need another context. */
export function withContext<T, C, P, D>(
  compute: Getter<NoInfer<T>, NoInfer<C>, NoInfer<P>, D>,
  part: Nested<T, D, P>,
): Rule<T, C, P> {
  const inner = rules<T, D, P>(part);
  return new Rule((value, parent, context, cursor) =>
    inner.onValue(value, parent, compute(value, parent, context), cursor),
  );
}

/** Makes the value the context of the rules for its members. */
export function asContext<T, C, P>(...parts: readonly Nested<T, T, P>[]): Rule<T, C, P> {
  const inner = rules<T, T, P>(...parts);
  return new Rule((value, parent, _, cursor) => inner.onValue(value, parent, value, cursor));
}

/** Treats an absent value as `zero`. */
export function orElse<T, C, P>(zero: NoInfer<T>, ...parts: readonly Nested<T, C, P>[]): Rule<T, C, P> {
  const inner = rules<T, C, P>(...parts);
  return new Rule(
    (value, parent, context, cursor) => inner.onValue(value, parent, context, cursor),
    (parent, context, cursor) => inner.onValue(zero, parent, context, cursor),
  );
}

/** Treats an absent string as empty. */
export const orEmpty = <C, P>(...parts: readonly Nested<string, C, P>[]) => orElse<string, C, P>('', ...parts);

/** '', 0, false and []: what Go's `omitempty` leaves out. */
export const isEmpty = (value: unknown): boolean => !value || (Array.isArray(value) && value.length === 0);

/** Skips an empty value as well as an absent one. */
export function optional<T, C, P>(...parts: readonly Nested<T, C, P>[]): Rule<T, C, P> {
  const inner = rules<T, C, P>(...parts);
  return new Rule((value, parent, context, cursor) => {
    if (!isEmpty(value)) inner.onValue(value, parent, context, cursor);
  });
}

/** Pairs each item with the old item at the same index, and omits items that have none. */
export const paired = <T>(now: readonly T[] = [], before: readonly T[] = []): Update<T>[] =>
  (now ?? []).flatMap((object, i) => {
    const old = before?.[i];
    return old === undefined ? [] : [{ object, old }];
  });

/** Skips an absent value, even for rules like `required`. */
export const ifPresent = <T, C, P>(...parts: readonly Nested<T, C, P>[]) => when<T, C, P>(() => true, parts);
