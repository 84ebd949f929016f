/**
 * The CEL environment for admission: object, oldObject, request, namespaceObject, params, variables and authorizer.
 * https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/
 */

import type { Steps } from '../../lib/async/steps.ts';
import { type Minor, newestMinor } from '../../lib/kubernetes-version.ts';
import { declare } from './declarations/declare.ts';
import type { Environment, ObjectType } from './declarations/environment.ts';
import { objectOfTypes, objectType } from './declarations/object-types.ts';
import { AUTHORIZER_TYPE, authorizerTypes } from './library/authorizer.ts';
import { environmentIn } from './library/kubernetes.ts';
import { type Compiled, compileUncachedInSteps, type Program } from './program.ts';
import { type CelType, DYN, declaredTypeName, sameType, structType } from './values/types.ts';

const groupVersion = { group: 'string', version: 'string' };

/** https://kubernetes.io/docs/reference/config-api/apiserver-admission.v1/, and core/v1 Namespace. */
const objects: readonly ObjectType[] = [
  objectType('kubernetes.GroupVersionKind', { ...groupVersion, kind: 'string' }),
  objectType('kubernetes.GroupVersionResource', { ...groupVersion, resource: 'string' }),
  objectType('kubernetes.UserInfo', {
    username: 'string',
    uid: 'string',
    groups: 'list(string)',
    extra: 'map(string, list(string))',
  }),
  objectType('kubernetes.AdmissionRequest', {
    kind: 'kubernetes.GroupVersionKind',
    resource: 'kubernetes.GroupVersionResource',
    subResource: 'string',
    requestKind: 'kubernetes.GroupVersionKind',
    requestResource: 'kubernetes.GroupVersionResource',
    requestSubResource: 'string',
    name: 'string',
    __namespace__: 'string',
    namespace: 'string',
    operation: 'string',
    userInfo: 'kubernetes.UserInfo',
    dryRun: 'bool',
    options: 'dyn',
  }),
  objectType('kubernetes.NamespaceSpec', { finalizers: 'list(string)' }),
  objectType('kubernetes.NamespaceCondition', {
    status: 'string',
    type: 'string',
    lastTransitionTime: 'timestamp',
    message: 'string',
    reason: 'string',
  }),
  objectType('kubernetes.NamespaceStatus', { conditions: 'list(kubernetes.NamespaceCondition)', phase: 'string' }),
  objectType('kubernetes.NamespaceMetadata', {
    name: 'string',
    generateName: 'string',
    namespace: 'string',
    __namespace__: 'string',
    labels: 'map(string, string)',
    annotations: 'map(string, string)',
    UID: 'string',
    creationTimestamp: 'timestamp',
    deletionGracePeriodSeconds: 'int',
    deletionTimestamp: 'timestamp',
    generation: 'int',
    resourceVersion: 'string',
    finalizers: 'list(string)',
  }),
  objectType('kubernetes.Namespace', {
    metadata: 'kubernetes.NamespaceMetadata',
    spec: 'kubernetes.NamespaceSpec',
    status: 'kubernetes.NamespaceStatus',
  }),
];

export interface AdmissionScope {
  readonly params?: boolean;
  readonly authorizer?: boolean;
  /** Declares the patch types: Object, Object.spec ..., JSONPatch. */
  readonly patchTypes?: boolean;
}

const VARIABLES = 'kubernetes.variables';
const environments = new Map<string, Environment>();

/** Cached for each of the eight scopes and each version. */
function environmentOf(scope: AdmissionScope, minor: Minor): Environment {
  const key = [minor, ...[scope.params, scope.authorizer, scope.patchTypes].map(Boolean)].join();
  const known = environments.get(key);
  if (known) return known;
  const resourceCheck = authorizerTypes.find(({ name }) => name.endsWith('.ResourceCheck')) ?? DYN;
  const made = environmentIn(minor).extend({
    objects,
    variables: {
      object: DYN,
      oldObject: DYN,
      namespaceObject: structType('kubernetes.Namespace'),
      request: structType('kubernetes.AdmissionRequest'),
      ...(scope.params && { params: DYN }),
      ...(scope.authorizer && { authorizer: AUTHORIZER_TYPE, 'authorizer.requestResource': resourceCheck }),
    },
    ...(scope.patchTypes && { resolve: patchType, functions: patchFunctions }),
  });
  environments.set(key, made);
  return made;
}

/** Schemaless types for object literals, whose fields are all dyn. */
function patchType(name: string): ObjectType | undefined {
  if (name === 'JSONPatch') return jsonPatch;
  return name === 'Object' || name.startsWith('Object.') ? { name, field: () => DYN } : undefined;
}

const jsonPatch = objectType('JSONPatch', { op: 'string', path: 'string', from: 'string', value: 'dyn' });

const patchFunctions = [
  declare('jsonpatch.escapeKey', {
    'string_jsonpatch_escapeKey_string (string) string': (key: string) =>
      key.replaceAll('~', '~0').replaceAll('/', '~1'),
  }),
];

/** A compiled expression, or the detail of its field error. */
export type Condition = { readonly program: Program } | { readonly problem: string };

/** Compiles the expressions of one policy. Each variable may use earlier ones. */
export class AdmissionCompiler {
  readonly #variables = new Map<string, CelType>();
  readonly #composed: boolean;
  readonly #minor: Minor;

  /** Stored expressions are compiled with the functions of the newest version. */
  constructor(composed: boolean, minor = newestMinor) {
    this.#minor = minor;
    this.#composed = composed;
  }

  /** `types` are the allowed result types; empty allows any. */
  *condition(expression: string, scope: AdmissionScope, types: readonly CelType[]): Steps<Condition> {
    yield;
    const compiled = yield* compileUncachedInSteps(expression, this.#environment(scope));
    if ('issues' in compiled) return { problem: `compilation failed: ${compiled.issues}` };
    const { type } = compiled.program.ast;
    if (types.length === 0 || types.some((wanted) => sameType(wanted, type))) return compiled;
    const [first = DYN] = types;
    const wanted = types.length === 1 ? declaredTypeName(first) : `one of [${types.map(declaredTypeName).join(' ')}]`;
    return { problem: `must evaluate to ${wanted} but got ${declaredTypeName(type)}` };
  }

  /** Compiles a variable and declares it for later expressions, as dyn if it does not compile. */
  *variable(name: string, expression: string, scope: AdmissionScope): Steps<Condition> {
    const condition = yield* this.condition(expression, scope, []);
    const type = 'program' in condition ? condition.program.ast.type : DYN;
    this.#variables.set(name, variableType(type));
    return condition;
  }

  #environment(scope: AdmissionScope): Environment {
    const env = environmentOf(scope, this.#minor);
    return this.#composed ? withVariables(env, this.#variables) : env;
  }
}

/** The schema-derived types of a policy's inputs. */
export interface TypedScope {
  /** The type of object and oldObject. */
  readonly object: CelType;
  /** Absent if the policy has no parameters. */
  readonly params?: CelType;
  /** Resolves the object types that these reference. */
  readonly resolve: (name: string) => ObjectType | undefined;
}

/** Type-checks a policy's expressions against schema types, without evaluating them. */
export class TypeChecker {
  readonly #env: Environment;
  readonly #variables = new Map<string, CelType>();

  constructor({ object, params, resolve }: TypedScope) {
    this.#env = environmentIn(newestMinor).extend({
      objects,
      resolve,
      variables: {
        object,
        oldObject: object,
        namespaceObject: structType('kubernetes.Namespace'),
        request: structType('kubernetes.AdmissionRequest'),
        authorizer: AUTHORIZER_TYPE,
        ...(params && { params }),
      },
    });
  }

  /** Declares a variable for later expressions, as dyn if it has a type error. */
  *variable(name: string, expression: string): Steps<void> {
    const compiled = yield* this.#compile(expression);
    this.#variables.set(name, 'program' in compiled ? variableType(compiled.program.ast.type) : DYN);
  }

  /** The expression's compile errors, if any. */
  *issues(expression: string): Steps<string | undefined> {
    const compiled = yield* this.#compile(expression);
    return 'issues' in compiled ? compiled.issues : undefined;
  }

  #compile(expression: string): Steps<Compiled> {
    return compileUncachedInSteps(expression, withVariables(this.#env, this.#variables));
  }
}

const withVariables = (env: Environment, variables: ReadonlyMap<string, CelType>): Environment =>
  env.extend({ objects: [objectOfTypes(VARIABLES, variables)], variables: { variables: structType(VARIABLES) } });

const plain = new Set(['bool', 'bytes', 'double', 'duration', 'int', 'null', 'string', 'timestamp', 'uint']);

/** In a variable, objects and optionals become dyn. */
function variableType(type: CelType): CelType {
  if (type.kind === 'list' || type.kind === 'map') return { ...type, params: type.params.map(variableType) };
  return plain.has(type.kind) ? type : DYN;
}

export const JSON_PATCH_TYPE = structType('JSONPatch');
export const OBJECT_TYPE = structType('Object');
