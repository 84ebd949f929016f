/**
 * The minimum and maximum cost of an expression, given the sizes of its inputs. Kubernetes rejects rules whose worst case
 * exceeds a limit, so the estimate is part of the API. One bottom-up pass computes the `Bounds` of each node.
 * https://kubernetes.io/docs/reference/using-api/cel/#estimated-cost-limits
 */

import { baselineMinor, type Minor } from '../../../lib/kubernetes-version.ts';
import type { CheckedAst } from '../checker/checked-ast.ts';
import type { CallExpr, ComprehensionExpr, Expr } from '../syntax/ast.ts';
import { type CelType, DYN, type TypeKind, unwrapOptional } from '../values/types.ts';
import { stringSize } from '../values/values.ts';
import { estimateLibraryCall } from './cost-libraries.ts';
import { estimateOperator } from './cost-operators.ts';
import { add, type Bounds, type CostNode, type Estimate, fixed, multiply, UNKNOWN, union } from './estimate.ts';

const READ_COST = fixed(1);
const LIST_COST = fixed(10);
const MAP_COST = fixed(30);
const STRUCT_COST = fixed(40);

export interface CostSizes {
  readonly minor?: Minor;
  /**
   * The size of the value at a path such as `['self', 'items', '@items', 'name']`, if it is bounded. Steps are field
   * names, `@items` and `@indices` of lists, and `@keys` and `@values` of maps.
   */
  readonly size: (path: readonly string[], type: CelType) => Estimate | undefined;
}

interface Scope {
  readonly ast: CheckedAst;
  readonly sizes: CostSizes;
  /** The comprehension variables in scope. */
  readonly locals: ReadonlyMap<string, Omit<Bounds, 'cost'>>;
}

type Operand = Bounds & CostNode;

export function estimateCost(ast: CheckedAst, sizes: CostSizes): Estimate {
  return analyze(ast.expr, { ast, sizes, locals: new Map() }).cost;
}

const total = (parts: readonly Bounds[], base = fixed(0)): Estimate =>
  parts.reduce((sum, { cost }) => add(sum, cost), base);
const sizeRange = (parts: readonly Bounds[]): Estimate =>
  parts.length === 0 ? fixed(0) : parts.map(({ size }) => size ?? UNKNOWN).reduce(union);

const scalarKinds: ReadonlySet<TypeKind> = new Set(['bool', 'double', 'duration', 'int', 'timestamp', 'uint']);

function isScalar(type: CelType): boolean {
  const content = unwrapOptional(type);
  return content ? isScalar(content) : scalarKinds.has(type.kind);
}

/** The bounds that follow from a node's form, with the size filled in from the schema or the type. */
function analyze(expr: Expr, scope: Scope): Operand {
  const { cost, size, entry, path = [] } = boundsOf(expr, scope);
  const type = scope.ast.types.get(expr.id) ?? DYN;
  const local = expr.kind === 'ident' ? scope.locals.get(expr.name) : undefined;
  const known = size ?? scope.sizes.size(path, type) ?? (isScalar(type) ? fixed(1) : local?.size);
  return { expr, type, cost, path, entry, size: known };
}

function boundsOf(expr: Expr, scope: Scope): Bounds {
  const all = (parts: readonly Expr[]) => parts.map((part) => analyze(part, scope));
  switch (expr.kind) {
    case 'literal': {
      const { value } = expr;
      const length = typeof value === 'string' ? stringSize(value) : value instanceof Uint8Array ? value.length : 1;
      return { cost: fixed(0), size: fixed(length) };
    }
    case 'ident': {
      const local = scope.locals.get(expr.name);
      return { cost: READ_COST, path: local ? local.path : [expr.name], entry: local?.entry };
    }
    case 'select': {
      // A variable with dots in its name.
      if (scope.ast.references.has(expr.id)) return { cost: READ_COST };
      const { cost, path, type } = analyze(expr.operand, scope);
      if (expr.testOnly) return { cost };
      const charged = type.kind === 'map' || type.kind === 'struct';
      return { cost: charged ? add(cost, READ_COST) : cost, path: [...path, expr.field] };
    }
    case 'list': {
      const items = all(expr.elements);
      const entry = { container: 'list', key: fixed(1), value: sizeRange(items) } as const;
      return { cost: total(items, LIST_COST), size: fixed(items.length), entry };
    }
    case 'map': {
      const keys = all(expr.entries.map(({ key }) => key));
      const values = all(expr.entries.map(({ value }) => value));
      const entry = { container: 'map', key: sizeRange(keys), value: sizeRange(values) } as const;
      return { cost: total([...keys, ...values], MAP_COST), size: fixed(keys.length), entry };
    }
    case 'struct':
      return { cost: total(all(expr.fields.map(({ value }) => value)), STRUCT_COST) };
    case 'call':
      return callBounds(expr, scope);
    case 'comprehension':
      return comprehensionBounds(expr, scope);
  }
}

function callBounds(call: CallExpr, scope: Scope): Bounds {
  const reference = scope.ast.references.get(call.id);
  if (reference?.kind !== 'function') return { cost: fixed(0) };
  const { name } = reference.declaration;
  const receiver = reference.member && call.target ? analyze(call.target, scope) : undefined;
  const args = call.args.map((arg) => analyze(arg, scope));
  const operands = receiver ? [receiver, ...args] : args;
  if (name === 'dyn') return { cost: total(args, fixed(1)), size: args[0]?.size, entry: args[0]?.entry };

  const sizeOf = (node: CostNode) => node.size ?? scope.sizes.size(node.path, node.type) ?? UNKNOWN;
  // With a dyn operand, any of several overloads may run.
  const outcomes = reference.overloads.map(
    (overload): Bounds =>
      estimateLibraryCall(name, overload, receiver, args, sizeOf, scope.sizes.minor ?? baselineMinor) ??
      estimateOperator(overload, operands),
  );
  const own = outcomes.reduce((a, b) => ({
    cost: union(a.cost, b.cost),
    size: a.size && b.size ? union(a.size, b.size) : (a.size ?? b.size),
    entry: b.entry ?? a.entry,
    path: b.path ?? a.path,
  }));
  return { ...own, cost: add(own.cost, operandCost(name, operands)) };
}

/** Short-circuiting operators do not evaluate all of their operands. */
function operandCost(name: string, operands: readonly Bounds[]): Estimate {
  const [first = fixed(0), ...others] = operands.map(({ cost }) => cost);
  if (name === '_?_:_') return add(first, others.reduce(union));
  const all = total(operands);
  return name === '_&&_' || name === '_||_' ? { min: first.min, max: all.max } : all;
}

function comprehensionBounds(expr: ComprehensionExpr, scope: Scope): Bounds {
  const range = analyze(expr.range, scope);
  const init = analyze(expr.init, scope);
  const after: Scope = { ...scope, locals: new Map(scope.locals).set(expr.accuVar, init) };
  const result = analyze(expr.result, after);
  const once = total([range, init, result]);
  // cel.bind expands to a loop that never runs.
  const neverRuns = expr.condition.kind === 'literal' && expr.condition.value === false;
  if (neverRuns) return { cost: once, size: result.size, entry: result.entry };

  const loop: Scope = { ...scope, locals: new Map([...after.locals, ...iterators(expr, range)]) };
  const step = analyze(expr.step, loop);
  const count = range.size ?? UNKNOWN;
  const cost = add(once, multiply(count, total([analyze(expr.condition, loop), step])));
  const collects = expr.init.kind === 'list' || expr.init.kind === 'map';
  return collects ? { cost, size: count, entry: step.entry } : { cost, size: init.size };
}

function iterators({ iterVar, iterVar2 }: ComprehensionExpr, { path, entry, type }: Operand): Scope['locals'] {
  const isList = (entry?.container ?? type.kind) === 'list';
  const key = { path: [...path, isList ? '@indices' : '@keys'], size: entry?.key };
  const value = { path: [...path, isList ? '@items' : '@values'], size: entry?.value };
  const locals = new Map([[iterVar, isList && iterVar2 === undefined ? value : key]]);
  return iterVar2 === undefined ? locals : locals.set(iterVar2, value);
}
