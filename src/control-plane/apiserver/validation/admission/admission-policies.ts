/** Admission policies and their bindings. https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/ */

import type {
  AuditAnnotation,
  MutatingAdmissionPolicy,
  MutatingAdmissionPolicyBinding,
  Mutation,
  ParamKind,
  ParamRef,
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicyBinding,
  Validation,
  Variable,
} from '../../../../kube/api/admissionregistration/v1.gen.ts';
import { dns1035LabelProblems, dns1123SubdomainProblems } from '../../../../kube/api/machinery/names.ts';
import {
  forbiddenIf,
  invalid,
  invalidIf,
  missing,
  missingIf,
  oneOf,
  required,
  unique,
  unsupported,
} from '../../../../kube/api/validation/constraints.ts';
import { dnsSubdomain, joined, kindName, qualifiedName } from '../../../../kube/api/validation/formats.ts';
import { labelSelector } from '../../../../kube/api/validation/label-selector.ts';
import {
  cases,
  define,
  derived,
  each,
  firstError,
  type Nested,
  optional,
  orEmpty,
  pacedValidator,
  type Rule,
  type Rules,
  rules,
  validator,
  type Write,
  when,
  whenParent,
  withContext,
} from '../../../../kube/api/validation/rules.ts';
import {
  AdmissionCompiler,
  type AdmissionScope,
  JSON_PATCH_TYPE,
  OBJECT_TYPE,
} from '../../../../kube/cel/admission.ts';
import { BOOL, type CelType, listOf, NULL, STRING } from '../../../../kube/cel/values/types.ts';
import { deepEqual } from '../../../../kube/schema/json/equal.ts';
import { baselineMinor, type Minor } from '../../../../lib/kubernetes-version.ts';
import { conditions } from '../shared/conditions.ts';
import { pathSegmentName } from '../shared/path-segment.ts';
import { failurePolicy, matchResources, mutableOperations, reinvocationPolicy } from './admission-matching.ts';
import { compilable, isBlank, limitedExpressions, matchConditions, trim } from './match-conditions.ts';

type Policy = ValidatingAdmissionPolicy | MutatingAdmissionPolicy;

interface PolicyScope {
  readonly name: string;
  /** Knows the variables that have been validated so far. */
  readonly compiler: AdmissionCompiler;
  readonly params: boolean;
  readonly minor: Minor;
  /** Match conditions that an update leaves alone are not compiled again. */
  readonly sameConditions: boolean;
}

const scopeOf =
  (mutating: boolean) =>
  (spec: Policy['spec'], { metadata }: Policy, { old, minor = baselineMinor }: Write<Policy>): PolicyScope => ({
    minor,
    name: metadata.name,
    compiler: new AdmissionCompiler(mutating || Boolean(spec.variables?.length), minor),
    params: spec.paramKind !== undefined,
    sameConditions: deepEqual(
      [spec.paramKind, spec.matchConditions],
      old && [old.spec.paramKind, old.spec.matchConditions],
    ),
  });

const compiles = (
  types: readonly CelType[],
  scope: Omit<AdmissionScope, 'params'>,
  prepare = (text: string) => text,
): Rule<string, PolicyScope> =>
  compilable((text, _, { compiler, params }) => compiler.condition(prepare(text), { ...scope, params }, types));

const specified = <C, P>(detail: string, part: Nested<string, C, P>): Rule<string, C, P> =>
  orEmpty(when(isBlank, missing(detail), part));
const notBlank = define<string>(() => invalidIf(isBlank, 'must be non-empty if specified'));

const versionOf = (apiVersion: string) => apiVersion.split('/').at(-1);

const paramKind = define<ParamKind>(() => ({
  apiVersion: required(
    firstError(
      invalidIf(
        (value) => value.split('/').length > 2,
        (value) => `unexpected GroupVersion string: ${value}`,
      ),
      [
        derived((value) => value.split('/').at(-2), optional(joined(dns1123SubdomainProblems))),
        when(versionOf, derived(versionOf, joined(dns1035LabelProblems)), invalid('version must be specified')),
      ],
    ),
  ),
  kind: required(kindName),
}));

const reserved = new Set(
  'true false null in as break const continue else for function if import let loop package namespace return var void while'.split(
    ' ',
  ),
);

const variable = define<Variable, PolicyScope>(() => ({
  name: specified(
    'name is not specified',
    invalidIf((name) => !/^[_a-zA-Z]\w*$/.test(name) || reserved.has(name), 'must be a valid CEL identifier'),
  ),
  expression: specified(
    'expression is not specified',
    compilable((text, { name }, { compiler, params }) => compiler.variable(name, text, { params, authorizer: true })),
  ),
}));

const policySpec = (operations: Rules<NonNullable<Policy['spec']['matchConstraints']>>) =>
  rules<Policy['spec'], PolicyScope>({
    failurePolicy,
    paramKind,
    matchConstraints: required([matchResources, { resourceRules: required() }, operations]),
    matchConditions: whenParent((_, { sameConditions }) => !sameConditions, matchConditions),
    variables: each(variable),
  });

const validation = define<Validation, PolicyScope>(() => ({
  expression: specified('expression is not specified', compiles([BOOL], { authorizer: true })),
  messageExpression: optional(firstError(notBlank, compiles([STRING], {}))),
  message: optional(
    notBlank,
    invalidIf((message) => /[\r\n]/.test(trim(message)), 'must not contain line breaks'),
  ),
  reason: oneOf('Forbidden', 'Invalid', 'RequestEntityTooLarge'),
}));

const auditAnnotationList = define<readonly AuditAnnotation[], PolicyScope>(() => [
  invalidIf(
    ({ length }) => length > 20,
    'must not have more than 20 auditAnnotations',
    (all) => all.map(({ key, valueExpression }) => ({ Key: key, ValueExpression: valueExpression })),
  ),
  each(
    {
      key: whenParent(
        (_, { name }) => name,
        derived((key, _, { name }) => `${name}/${key}`, qualifiedName),
        invalid('requires metadata.name be non-empty'),
      ),
      valueExpression: specified(
        'valueExpression is not specified',
        firstError(
          missingIf((text) => Buffer.byteLength(trim(text)) > 5120, 'must not exceed 5120 bytes in length'),
          compiles([STRING, NULL], { authorizer: true }, trim),
        ),
      ),
    },
    { key: unique() },
  ),
]);

/** Validates only the first entries: a longer list is rejected anyway, and its errors would fill the message. */
const auditAnnotations = define<readonly AuditAnnotation[], PolicyScope>(() =>
  derived((all) => all.slice(0, MAX_EXPRESSIONS), auditAnnotationList),
);

const nothingToDo = define<unknown>(() =>
  required([], 'validations or auditAnnotations must contain at least one item'),
);

/** Each is compiled with the types of all variables before it. */
const MAX_EXPRESSIONS = 500;

const expressionsOf = (spec: Policy['spec']): number =>
  [
    spec.matchConditions,
    spec.variables,
    'validations' in spec ? spec.validations : [],
    'mutations' in spec ? spec.mutations : [],
  ].reduce((count, list) => count + (list?.length ?? 0), 0);

/** A stored policy may keep the expressions that it has. */
const fewExpressions = define<Policy['spec'], Write<Policy>>(() =>
  forbiddenIf(
    (spec, _, { old }) => expressionsOf(spec) > Math.max(MAX_EXPRESSIONS, old ? expressionsOf(old.spec) : 0),
    `may not have more than ${MAX_EXPRESSIONS} match conditions, variables, validations and mutations; split the policy`,
  ),
);

export const validateValidatingPolicy = pacedValidator<ValidatingAdmissionPolicy>(() => ({
  spec: firstError(
    fewExpressions,
    limitedExpressions<Policy, 'spec'>('spec'),
    withContext(scopeOf(false), [
      policySpec([]),
      when(
        (spec) => spec.validations?.length || spec.auditAnnotations?.length,
        { validations: each(validation), auditAnnotations },
        { validations: nothingToDo, auditAnnotations: nothingToDo },
      ),
    ]),
  ),
}));

export const validateValidatingPolicyStatus = validator<ValidatingAdmissionPolicy>(() => ({
  status: {
    typeChecking: { expressionWarnings: each({ warning: required(), fieldRef: specified('', []) }) },
    conditions,
  },
}));

const patch = (patchType: string, type: CelType): Rule<{ readonly expression?: string }, PolicyScope> =>
  required(
    { expression: orEmpty(derived(trim, required(compiles([type], { authorizer: true, patchTypes: true })))) },
    `must be specified when patchType is ${patchType}`,
  );

const otherPatch = (field: string): Rule<unknown, unknown, Mutation> =>
  invalid(
    (_, { patchType }) => `must not be specified when patchType is ${patchType}`,
    () => `{${field}}`,
  );

const mutation = define<Mutation, PolicyScope>(() =>
  cases(
    ({ patchType }) => patchType,
    {
      JSONPatch: {
        jsonPatch: patch('JSONPatch', listOf(JSON_PATCH_TYPE)),
        applyConfiguration: otherPatch('applyConfiguration'),
      },
      ApplyConfiguration: {
        applyConfiguration: patch('ApplyConfiguration', OBJECT_TYPE),
        jsonPatch: otherPatch('jsonPatch'),
      },
    },
    { patchType: required(unsupported(['ApplyConfiguration', 'JSONPatch'])) },
  ),
);

/** https://kubernetes.io/docs/reference/access-authn-authz/mutating-admission-policy/ */
export const validateMutatingPolicy = pacedValidator<MutatingAdmissionPolicy>(() => ({
  spec: firstError(
    fewExpressions,
    limitedExpressions<Policy, 'spec'>('spec'),
    withContext(scopeOf(true), [
      policySpec(mutableOperations),
      {
        mutations: required(each(mutation), 'mutations must contain at least one item'),
        reinvocationPolicy: required(reinvocationPolicy),
      },
    ]),
  ),
}));

const nameOrSelector = define<unknown, unknown, ParamRef>(() =>
  forbiddenIf((_, { name, selector }) => name && selector, 'name and selector are mutually exclusive'),
);

const paramRef = define<ParamRef>(() => [
  { name: [pathSegmentName, nameOrSelector], selector: [labelSelector, nameOrSelector] },
  missingIf(({ name, selector }) => !name && !selector, 'one of name or selector must be specified'),
  { parameterNotFoundAction: required(oneOf('Deny', 'Allow')) },
]);

export const validatePolicyBinding = validator<ValidatingAdmissionPolicyBinding>(() => ({
  spec: {
    policyName: required(dnsSubdomain),
    paramRef,
    matchResources,
    validationActions: required(
      [
        each(oneOf('Audit', 'Deny', 'Warn'), unique()),
        invalidIf(
          (actions) => actions.includes('Deny') && actions.includes('Warn'),
          'must not contain both Deny and Warn (repeating the same validation failure information in the API response and headers serves no purpose)',
        ),
      ],
      'at least one validation action is required',
    ),
  },
}));

export const validateMutatingBinding = validator<MutatingAdmissionPolicyBinding>(() => ({
  spec: { policyName: required(dnsSubdomain), paramRef, matchResources: [matchResources, mutableOperations] },
}));
