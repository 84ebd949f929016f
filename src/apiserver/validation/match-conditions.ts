/** https://kubernetes.io/docs/reference/access-authn-authz/extensible-admission-controllers/#matching-requests-matchconditions */
import type { MatchCondition } from '../../api/admissionregistration/v1.gen.ts';
import { maxItems, required, satisfies, unique } from '../../api/validation/constraints.ts';
import { qualifiedName } from '../../api/validation/formats.ts';
import { define, derived, each, orEmpty } from '../../api/validation/rules.ts';
import { AdmissionCompiler } from '../../cel/admission.ts';
import { BOOL } from '../../cel/types.ts';

const spaces = /^[\t-\r \u0085\p{Z}]+|(?<![\t-\r \u0085\p{Z}])[\t-\r \u0085\p{Z}]+$/gu;

/** Like Go's strings.TrimSpace. */
export const trim = (text: string): string => text.replace(spaces, '');
export const isBlank = (text: string): boolean => trim(text) === '';

/** Why an expression does not compile. */
export const problemOf = (compiled: object): string | undefined =>
  'problem' in compiled && typeof compiled.problem === 'string' ? compiled.problem : undefined;

const stateless = new AdmissionCompiler(false);

/** The context says whether expressions can use `params`. */
export const matchConditions = define<readonly MatchCondition[], { readonly params: boolean }>(() => [
  maxItems(64),
  each({
    expression: orEmpty(
      derived(
        trim,
        required(
          satisfies((text, _, { params }) =>
            problemOf(stateless.condition(text, { params, authorizer: true }, [BOOL])),
          ),
        ),
      ),
    ),
    name: required([qualifiedName, unique()]),
  }),
]);
