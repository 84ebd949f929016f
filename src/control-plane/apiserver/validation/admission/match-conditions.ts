/** https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/#matching-requests-matchconditions */

import type { MatchCondition } from '../../../../kube/api/admissionregistration/v1.gen.ts';
import { forbiddenIf, maxItems, required, unique } from '../../../../kube/api/validation/constraints.ts';
import { qualifiedName } from '../../../../kube/api/validation/formats.ts';
import {
  custom,
  define,
  derived,
  each,
  type Getter,
  orEmpty,
  type Write,
} from '../../../../kube/api/validation/rules.ts';
import { AdmissionCompiler, type Condition } from '../../../../kube/cel/admission.ts';
import { BOOL } from '../../../../kube/cel/values/types.ts';
import { type FieldError, fieldErrors, type Path } from '../../../../kube/schema/errors/field-error.ts';
import { isJsonObject } from '../../../../kube/schema/json/json.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';

const spaces = /^[\t-\r \u0085\p{Z}]+|(?<![\t-\r \u0085\p{Z}])[\t-\r \u0085\p{Z}]+$/gu;

/** Like Go's strings.TrimSpace. */
export const trim = (text: string): string => text.replace(spaces, '');
export const isBlank = (text: string): boolean => trim(text) === '';

function* compileErrors(steps: Steps<Condition>, text: string, path: Path): Steps<FieldError[]> {
  const compiled = yield* steps;
  return 'problem' in compiled ? [fieldErrors.invalid(path, text, compiled.problem)] : [];
}

/** Deferred, so that a write yields between expressions. They are compiled in the order of the rules. */
export const compilable = <C, P>(compile: Getter<string, C, P, Steps<Condition>>) =>
  custom<string, C, P>((text, parent, context, cursor) =>
    cursor.defer(compileErrors(compile(text, parent, context), text, cursor.path)),
  );

/** A compiled expression takes up to 100 bytes for each character. */
const MAX_CHARACTERS = 512 * 1024;

const lengthOf = (value: unknown, key = ''): number => {
  if (typeof value === 'string') return /^(?:e|messageE|valueE)xpression$/.test(key) ? value.length : 0;
  let sum = 0;
  if (Array.isArray(value)) for (const item of value) sum += lengthOf(item);
  else if (isJsonObject(value)) for (const name in value) sum += lengthOf(value[name], name);
  return sum;
};

/** Limits the CEL in a field of a policy or webhook configuration. A stored object may keep what it has. */
export const limitedExpressions = <T, F extends keyof T>(field: F) =>
  forbiddenIf<NonNullable<T[F]>, Write<T>, unknown>(
    (value, _, { old }) => lengthOf(value) > Math.max(MAX_CHARACTERS, lengthOf(old?.[field])),
    `CEL expressions may not have more than ${MAX_CHARACTERS} characters in total; split the object`,
  );

/** The context says whether expressions can use `params`. */
export const matchConditions = define<readonly MatchCondition[], { readonly params: boolean; readonly minor: Minor }>(
  () => [
    maxItems(64),
    each({
      expression: orEmpty(
        derived(
          trim,
          required(
            compilable((text, _, { params, minor }) =>
              new AdmissionCompiler(false, minor).condition(text, { params, authorizer: true }, [BOOL]),
            ),
          ),
        ),
      ),
      name: required([qualifiedName, unique()]),
    }),
  ],
);
