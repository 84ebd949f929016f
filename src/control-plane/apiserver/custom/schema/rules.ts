/**
 * Compiles the CEL rules of x-kubernetes-validations.
 * https://kubernetes.io/docs/tasks/extend-kubernetes/custom-resources/custom-resource-definitions/#validation-rules
 */

import type { ValidationRule } from '../../../../kube/api/apiextensions/v1.gen.ts';
import type { Structural } from '../../../../kube/api/crd/structural.ts';
import { estimateCost } from '../../../../kube/cel/cost/cost.ts';
import { type Declaration, declarationOf, ScopeTypes, sizeAt } from '../../../../kube/cel/crd-declarations.ts';
import type { Environment } from '../../../../kube/cel/declarations/environment.ts';
import { environmentIn } from '../../../../kube/cel/library/kubernetes.ts';
import { compileUncachedInSteps, type Program } from '../../../../kube/cel/program.ts';
import { BOOL, optionalOf, STRING, sameType } from '../../../../kube/cel/values/types.ts';
import { atOnce, type Steps } from '../../../../lib/async/steps.ts';
import { type Minor, newestMinor } from '../../../../lib/kubernetes-version.ts';
import { fieldPath } from './field-path.ts';

/** A compiled rule, or its compile error. */
export interface CompiledRule {
  readonly rule: ValidationRule;
  /** Undefined for an empty or invalid rule. */
  readonly program?: Program;
  readonly problem?: string;
  readonly message?: Program;
  readonly messageProblem?: string;
  /** True for a transition rule. */
  readonly usesOldSelf: boolean;
  /** Worst-case estimates. */
  readonly cost: number;
  readonly messageCost: number;
  /** The error's path relative to the rule's value: "a.b", or "" for the value itself. */
  readonly fieldPath: string;
}

/** Compiles the rules of one node, whose CEL declaration is `declared`. */
export function* compileRules(node: Structural, declared: Declaration, minor = newestMinor): Steps<CompiledRule[]> {
  if (node.rules.length === 0) return [];
  const types = new ScopeTypes(declared);
  const base = environmentIn(minor).extend({ resolve: types.resolve });
  const scopes = {
    plain: base.extend({ variables: { self: types.self, oldSelf: types.self } }),
    optional: base.extend({ variables: { self: types.self, oldSelf: optionalOf(types.self) } }),
  };
  const compiled: CompiledRule[] = [];
  for (const rule of node.rules) {
    compiled.push(
      yield* compileRule(rule, node, declared, rule.optionalOldSelf ? scopes.optional : scopes.plain, minor),
    );
    yield;
  }
  return compiled;
}

function* compileRule(
  rule: ValidationRule,
  node: Structural,
  declared: Declaration,
  env: Environment,
  minor: Minor,
): Steps<CompiledRule> {
  const failed = (problem?: string): CompiledRule => ({
    rule,
    usesOldSelf: false,
    cost: 0,
    messageCost: 0,
    fieldPath: '',
    ...(problem !== undefined && { problem }),
  });
  if (rule.rule.trim() === '') return failed();
  const compiled = yield* compileUncachedInSteps(rule.rule, env);
  if ('issues' in compiled) return failed(`compilation failed: ${compiled.issues}`);
  const { program } = compiled;
  if (!sameType(program.ast.type, BOOL)) return failed('cel expression must evaluate to a bool');
  const costOf = (one: Program) => estimateCost(one.ast, { minor, size: (path) => sizeAt(declared, path, minor) }).max;
  const at = rule.fieldPath ? fieldPath(rule.fieldPath, node, { arrays: true }) : '';
  const references = [...program.ast.references.values()];
  const message = yield* compileMessage(rule, env);
  return {
    rule,
    program,
    usesOldSelf: references.some((reference) => reference.kind === 'variable' && reference.name === 'oldSelf'),
    cost: costOf(program),
    messageCost: message.message ? costOf(message.message) : 0,
    fieldPath: typeof at === 'string' ? '' : at.path.toString(),
    ...message,
  };
}

function* compileMessage(
  { messageExpression }: ValidationRule,
  env: Environment,
): Steps<{ readonly message?: Program; readonly messageProblem?: string }> {
  if (!messageExpression) return {};
  const compiled = yield* compileUncachedInSteps(messageExpression, env);
  if ('issues' in compiled) return { messageProblem: `messageExpression compilation failed: ${compiled.issues}` };
  if (!sameType(compiled.program.ast.type, STRING)) {
    return { messageProblem: 'messageExpression must evaluate to a string' };
  }
  return { message: compiled.program };
}

/** The rules of a node and of its descendants. */
export interface RuleTree {
  readonly node: Structural;
  /** A whole resource, whose rules can also read apiVersion, kind and the metadata names. */
  readonly isRoot: boolean;
  readonly rules: readonly CompiledRule[];
  readonly properties: ReadonlyMap<string, RuleTree>;
  readonly additional: RuleTree | undefined;
  readonly items: RuleTree | undefined;
}

/**
 * Undefined if the schema has no rules. A node's rules are compiled when evaluation first reaches it, between pauses.
 */
export const ruleTree = (node: Structural, isRoot: boolean): RuleTree | undefined => {
  if (!node.below.rules) return undefined;
  let rules: readonly CompiledRule[] | undefined;
  const child = (below: Structural | undefined) => below && ruleTree(below, below.embedded);
  const properties = new Map<string, RuleTree>();
  for (const [name, property] of node.properties) {
    const tree = child(property);
    if (tree) properties.set(name, tree);
  }
  return {
    node,
    isRoot,
    get rules() {
      if (rules) return rules;
      const declared = node.rules.length > 0 && declarationOf(node, isRoot);
      rules = declared ? atOnce(compileRules(node, declared)) : [];
      return rules;
    },
    properties,
    additional: child(node.additional),
    items: child(node.items),
  };
};
