/**
 * A CRD version's compiled schema, which reads and validates its objects. It is pure: inputs are not mutated, and
 * results share their unchanged parts.
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/
 */

import { type JsonSchema, type Structural, structuralOf } from '../../../../kube/api/crd/structural.ts';
import { model } from '../../../../kube/api/model.ts';
import {
  type FieldError,
  type FieldErrorType,
  fieldErrors,
  isFull,
  Path,
} from '../../../../kube/schema/errors/field-error.ts';
import { isJsonObject, type JsonObject } from '../../../../kube/schema/json/json.ts';
import { MAX_VALUES } from '../../../../kube/schema/json/json-limits.ts';
import type { ObjectSchema } from '../../../../kube/schema/model.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import { runSteps } from '../../../../lib/async/time-slices.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';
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
  /** Invalid metadata is dropped from stored objects, and is an error in requests. */
  readonly stored: boolean;
  /** The object is the result of server-side apply, where a null is not dropped. */
  readonly applied?: boolean;
  /** Collects the paths of pruned fields. */
  readonly unknown?: string[];
}

type Problems = readonly FieldError[];

/** Field errors, or a promise of them if validation yields. */
export type PendingFieldErrors = readonly FieldError[] | Promise<readonly FieldError[]>;

export class CompiledSchema {
  readonly root: Structural | undefined;
  /** For apply and strict decoding. */
  readonly model: ObjectSchema;
  readonly #preserves: boolean;
  readonly #check: Check | undefined;
  readonly #checkStatus: Check | undefined;
  #tree: { readonly of: RuleTree | undefined } | undefined;

  /** `name` is the type's name, such as "example.com/v1.Widget". `preserves` is spec.preserveUnknownFields. */
  constructor(schema: JsonSchema | undefined, name: string, preserves: boolean) {
    this.root = schema && structuralOf(schema);
    this.model = toModel(preserves ? undefined : this.root, name, model.type('meta/v1.ObjectMeta'));
    this.#preserves = preserves;
    this.#check = schema && compileCheck(schema);
    const status = schema?.properties?.status;
    this.#checkStatus = status && compileCheck(status);
  }

  /**
   * Coerces metadata, prunes unknown fields and non-nullable nulls, and applies defaults. Throws DecodeError for the
   * object's metadata, and CoerceError for that of embedded resources.
   */
  read(object: JsonObject, options: ReadOptions): JsonObject {
    const { unknown } = options;
    const coercion = { dropInvalid: options.stored, ...(unknown && { unknown }) };
    const hasMetadata = Object.hasOwn(object, 'metadata');
    const metadata = hasMetadata ? coerceMetadata(object.metadata, 'metadata', coercion) : undefined;
    let out = object;
    if (!this.#preserves) {
      const pruned: string[] = [];
      out = dropNulls(pruneObject(out, this.root, unknown && pruned), this.root, options.applied);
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

  /** Validates a new object, except its own metadata, whose errors are passed in `before`. */
  validateCreate(object: JsonObject, before: Problems = [], minor?: Minor): PendingFieldErrors {
    if (!this.root) return [];
    const found = objectProblems(this.#check, object, this.root, undefined, minor);
    return this.#withRules(found, before, object, undefined, () => {});
  }

  /** Validates an update with ratcheting: unchanged invalid values may stay, and their rule failures go to `warn`. */
  validateUpdate(
    object: JsonObject,
    old: JsonObject,
    warn: Warn,
    before: Problems = [],
    minor?: Minor,
  ): PendingFieldErrors {
    const { root } = this;
    if (!root) return [];
    const correlated = new Correlated(object, old, root);
    const found = objectProblems(this.#check, object, root, correlated, minor);
    return this.#withRules(found, before, object, correlated, warn);
  }

  /** The same for an update through the status subresource. */
  validateStatusUpdate(
    object: JsonObject,
    old: JsonObject,
    warn: Warn,
    before: Problems = [],
    minor?: Minor,
  ): PendingFieldErrors {
    const { root } = this;
    if (!root) return [];
    const correlated = new Correlated(object, old, root);
    const found = statusProblems(this.#checkStatus, object, root, correlated, minor);
    return this.#withRules(found, before, object, correlated, warn);
  }

  /** Built lazily. */
  get #rules(): RuleTree | undefined {
    this.#tree ??= { of: this.root && ruleTree(this.root, true) };
    return this.#tree.of;
  }

  /** Rules are not evaluated on an object that may have the wrong shape. */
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
    const found = runSteps(steps);
    return found instanceof Promise ? found.then(evaluate) : evaluate(found);
  }
}

function* objectProblems(
  check: Check | undefined,
  object: JsonObject,
  root: Structural,
  old: Correlated | undefined,
  minor: Minor | undefined,
): Steps<FieldError[]> {
  const found = yield* problems(check, object, Path.root, old, minor);
  return found.concat(embeddedProblems(object, root), yield* newDuplicates(object, old?.old, root));
}

function* statusProblems(
  check: Check | undefined,
  object: JsonObject,
  root: Structural,
  old: Correlated,
  minor: Minor | undefined,
): Steps<FieldError[]> {
  // Ratcheting takes a null for unchanged if no status is stored.
  const staysUnset = object.status === null && !old.key('status');
  const found =
    Object.hasOwn(object, 'status') && !staysUnset
      ? yield* problems(check, object.status, Path.of('status'), old.key('status'), minor)
      : [];
  return found.concat(yield* newDuplicates(object, old.old, root));
}

/** Duplicates are allowed if the stored object already had some. */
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
  minor: Minor | undefined,
): Steps<FieldError[]> {
  if (!check) return [];
  const outcome = new ValidationResult();
  yield* check(value, '', outcome, old) ?? [];
  if (outcome.problems.length === 0 || old?.unchanged) return [];
  const found: FieldError[] = [];
  for (const problem of outcome.problems) if (!isFull(found)) found.push(problem.at(base, minor));
  return found;
}

export const compileSchema = (schema: JsonSchema | undefined, name: string, preserves = false): CompiledSchema =>
  new CompiledSchema(schema, name, preserves);
