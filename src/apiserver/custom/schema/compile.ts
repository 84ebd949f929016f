/**
 * A definition's schema, compiled once for each of its versions: what objects of the version go through. All of it is
 * pure; objects are never changed, results share what could stay. Start reading here.
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/
 */

import { type JsonSchema, type Structural, structuralOf } from '../../../api/crd/structural.ts';
import { model } from '../../../api/model.ts';
import { type FieldError, type FieldErrorType, fieldErrors, isFull, Path } from '../../../schema/field-error.ts';
import { isJsonObject, type JsonObject } from '../../../schema/json.ts';
import { MAX_VALUES } from '../../../schema/json-limits.ts';
import type { ObjectSchema } from '../../../schema/model.ts';
import { paced, type Steps } from '../../../utils/turns.ts';
import { Correlated } from './correlation.ts';
import { applyDefaults, dropNulls } from './defaulting.ts';
import { evaluateRules, type Warn } from './evaluate.ts';
import { listTypeProblems } from './list-types.ts';
import { toModel } from './model.ts';
import { coerceEmbedded, coerceMetadata, embeddedProblems } from './object-meta.ts';
import { pruneObject } from './pruning.ts';
import { type RuleTree, ruleTree } from './rules.ts';
import { ValidationResult } from './validation-result.ts';
import { type Check, compileCheck } from './validator.ts';

export interface ReadOptions {
  /** Of objects from storage, metadata of a wrong type is dropped; of requests it is an error. */
  readonly stored: boolean;
  /** Gets the paths of fields that were dropped because the schema does not have them: `unknown field "spec.x"`. */
  readonly unknown?: string[];
}

type Problems = readonly FieldError[];

/** What is wrong with an object: a promise if validation yields. */
export type PendingFieldErrors = readonly FieldError[] | Promise<readonly FieldError[]>;

export class CompiledSchema {
  readonly root: Structural | undefined;
  /** For apply and strict decoding. */
  readonly model: ObjectSchema;
  readonly #preserves: boolean;
  readonly #check: Check | undefined;
  readonly #checkStatus: Check | undefined;
  #tree: { readonly of: RuleTree | undefined } | undefined;

  /** `name`: of the type, as in "example.com/v1.Widget"; `preserves`: the definition keeps unknown fields everywhere. */
  constructor(schema: JsonSchema | undefined, name: string, preserves: boolean) {
    this.root = schema && structuralOf(schema);
    this.model = toModel(preserves ? undefined : this.root, name, model.type('meta/v1.ObjectMeta'));
    this.#preserves = preserves;
    this.#check = schema && compileCheck(schema);
    const status = schema?.properties?.status;
    this.#checkStatus = status && compileCheck(status);
  }

  /**
   * An object of the kind as it is used: metadata that is ObjectMeta, without unknown fields and nulls that are none, with
   * defaults. Throws DecodeError about its metadata, CoerceError about that of objects within it.
   */
  read(object: JsonObject, options: ReadOptions): JsonObject {
    const { unknown } = options;
    const coercion = { dropInvalid: options.stored, ...(unknown && { unknown }) };
    const hasMetadata = Object.hasOwn(object, 'metadata');
    const metadata = hasMetadata ? coerceMetadata(object.metadata, 'metadata', coercion) : undefined;
    let out = object;
    if (!this.#preserves) {
      const pruned: string[] = [];
      out = dropNulls(pruneObject(out, this.root, unknown && pruned), this.root);
      unknown?.push(...pruned.sort());
    }
    out = coerceEmbedded(out, this.root, coercion);
    const { apiVersion, kind } = object;
    const meta = {
      ...(apiVersion !== undefined && { apiVersion }),
      ...(kind !== undefined && { kind }),
      ...(metadata && { metadata }),
    };
    return applyDefaults({ ...out, ...meta }, this.root, options.stored ? undefined : { left: MAX_VALUES });
  }

  /** What is wrong with a new object, but for its own metadata: `before` tells what is wrong with that. */
  validateCreate(object: JsonObject, before: Problems = []): PendingFieldErrors {
    if (!this.root) return [];
    const found = objectProblems(this.#check, object, this.root, undefined);
    return this.#withRules(found, before, object, undefined, () => {});
  }

  /** The same for an update: what was wrong before and did not change may stay; of rules so broken `warn` is told. */
  validateUpdate(object: JsonObject, old: JsonObject, warn: Warn, before: Problems = []): PendingFieldErrors {
    const { root } = this;
    if (!root) return [];
    const correlated = new Correlated(object, old, root);
    const found = objectProblems(this.#check, object, root, correlated);
    return this.#withRules(found, before, object, correlated, warn);
  }

  /** The same for an update through the status subresource. */
  validateStatusUpdate(object: JsonObject, old: JsonObject, warn: Warn, before: Problems = []): PendingFieldErrors {
    const { root } = this;
    if (!root) return [];
    const correlated = new Correlated(object, old, root);
    const found = statusProblems(this.#checkStatus, object, root, correlated);
    return this.#withRules(found, before, object, correlated, warn);
  }

  /** Rules are compiled when the first object comes. */
  get #rules(): RuleTree | undefined {
    this.#tree ??= { of: this.root && ruleTree(this.root, true) };
    return this.#tree.of;
  }

  /** Rules are not evaluated on objects that may not have the shape they expect. */
  #withRules(
    steps: Steps<FieldError[]>,
    before: Problems,
    object: JsonObject,
    correlated: Correlated | undefined,
    warn: Warn,
  ): PendingFieldErrors {
    const evaluate = (found: FieldError[]): PendingFieldErrors => {
      const tree = this.#rules;
      if (!tree) return found;
      if (found.some(blocks) || before.some(blocks)) return [...found, notChecked];
      const broken = evaluateRules(tree, object, correlated?.old, Path.root, correlated, warn);
      return broken instanceof Promise ? broken.then((late) => [...found, ...late]) : [...found, ...broken];
    };
    const found = paced(steps);
    return found instanceof Promise ? found.then(evaluate) : evaluate(found);
  }
}

function* objectProblems(
  check: Check | undefined,
  object: JsonObject,
  root: Structural,
  old: Correlated | undefined,
): Steps<FieldError[]> {
  const found = yield* problems(check, object, Path.root, old);
  return found.concat(embeddedProblems(object, root), yield* newDuplicates(object, old?.old, root));
}

function* statusProblems(
  check: Check | undefined,
  object: JsonObject,
  root: Structural,
  old: Correlated,
): Steps<FieldError[]> {
  const found = Object.hasOwn(object, 'status')
    ? yield* problems(check, object.status, Path.of('status'), old.key('status'))
    : [];
  return found.concat(yield* newDuplicates(object, old.old, root));
}

/** An object that was stored with duplicates may have any. */
function* newDuplicates(object: JsonObject, old: unknown, root: Structural): Steps<FieldError[]> {
  const found = yield* listTypeProblems(object, root);
  return found.length > 0 && isJsonObject(old) && (yield* listTypeProblems(old, root)).length > 0 ? [] : found;
}

const blocking: ReadonlySet<FieldErrorType> = new Set([
  'FieldValueNotSupported',
  'FieldValueRequired',
  'FieldValueTooLong',
  'FieldValueTooMany',
  'FieldValueTypeInvalid',
]);

const blocks = ({ type }: FieldError): boolean => blocking.has(type);

const notChecked = fieldErrors.invalid(
  Path.root,
  null,
  'some validation rules were not checked because the object was invalid; correct the existing errors to complete validation',
);

function* problems(
  check: Check | undefined,
  value: unknown,
  base: Path,
  old: Correlated | undefined,
): Steps<FieldError[]> {
  if (!check) return [];
  const outcome = new ValidationResult();
  yield* check(value, '', outcome, old) ?? [];
  if (outcome.problems.length === 0 || old?.unchanged) return [];
  const found: FieldError[] = [];
  for (const problem of outcome.problems) if (!isFull(found)) found.push(problem.at(base));
  return found;
}

/** Compiles a schema; see CompiledSchema. */
export const compileSchema = (schema: JsonSchema | undefined, name: string, preserves = false): CompiledSchema =>
  new CompiledSchema(schema, name, preserves);
