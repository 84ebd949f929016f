/** Compiles the CEL rules of a CRD's schema, and checks their estimated cost against the budgets. */

import type { JsonSchema, Structural } from '../../../../kube/api/crd/structural.ts';
import { forbiddenIf, invalid, invalidIf, satisfies } from '../../../../kube/api/validation/constraints.ts';
import { at, define, type Rule, validate, when } from '../../../../kube/api/validation/rules.ts';
import { MAX_ESTIMATE } from '../../../../kube/cel/cost/estimate.ts';
import { declarationOf, MAX_REQUEST } from '../../../../kube/cel/crd-declarations.ts';
import { type FieldError, fieldErrors, type Path } from '../../../../kube/schema/errors/field-error.ts';
import type { Steps } from '../../../../lib/async/steps.ts';
import type { Minor } from '../../../../lib/kubernetes-version.ts';
import { goRule } from '../../custom/schema/go-schema.ts';
import { type CompiledRule, compileRules } from '../../custom/schema/rules.ts';
import { type Edge, edgesTo, type Site } from './schema-sites.ts';

const EXPRESSION_BUDGET = 10_000_000;
const SCHEMA_BUDGET = 100_000_000;

function costProblem(what: string, cost: number, limit: number): string {
  const factor = cost / limit;
  const times = factor > 100 ? 'more than 100x' : `${factor < 1.5 ? factor.toFixed(6) : oneDecimal(factor)}x`;
  const advice =
    'try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared';
  return `${what} exceeds budget by factor of ${times} (${advice})`;
}

/** Rounds ties to even, as Go does. */
const oneDecimal = (value: number): string => ((value * 4) % 4 === 1 ? (value - 0.05).toFixed(1) : value.toFixed(1));

/** Undefined under a logical keyword, where rules are not allowed. */
const nodeAt = (root: Structural, edges: readonly Edge[]) =>
  edges.reduce<Structural | undefined>((node, { keyword, key }) => {
    if (keyword === 'properties') return node?.properties.get(String(key));
    return keyword === 'items' ? node?.items : keyword === 'additionalProperties' ? node?.additional : undefined;
  }, root);

/** The most members that one value can have under a single subschema; undefined if there is no bound. */
function fanOut({ type, additionalProperties, maxProperties, maxItems }: JsonSchema): number | undefined {
  if (type === 'array') return maxItems;
  return type === 'object' && additionalProperties !== undefined ? maxProperties : 1;
}

/** How often a rule can run for one object. */
function occurrences(edges: readonly Edge[], minSize: number): number {
  const bounds = edges.flatMap(({ parent }) => fanOut(parent.schema) ?? []);
  if (bounds.length < edges.length) return Math.floor(MAX_REQUEST / (minSize + 1));
  return bounds.reduce((product, bound) => Math.min(MAX_ESTIMATE, product * Math.max(0, bound)), 1);
}

/** Whether the values below this edge are uncorrelatable, so that their rules cannot use oldSelf. */
function losesOldValue({ parent: { schema }, keyword }: Edge): boolean {
  if (keyword === 'items') return schema['x-kubernetes-list-type'] !== 'map';
  return keyword === 'properties' && !['granular', 'atomic'].includes(schema['x-kubernetes-map-type'] ?? 'granular');
}

/** A compiled rule with its path in the schema. */
interface Placed extends CompiledRule {
  readonly path: Path;
  readonly uncorrelated: Path | undefined;
}

const hasMessageCost = ({ message, messageProblem }: Placed): boolean =>
  Boolean(message) && messageProblem === undefined;
const shownRule = ({ rule }: Placed) => goRule(rule);

/** The context says whether the budget applies. */
const withinBudget = (what: string, costOf: (rule: Placed) => number): Rule<Placed, boolean> =>
  forbiddenIf(
    (rule, _, applies) => applies && costOf(rule) > EXPRESSION_BUDGET,
    (rule) => costProblem(`estimated ${what} cost`, costOf(rule), EXPRESSION_BUDGET),
  );

const placedRule = define<Placed, boolean>(() => [
  at(
    'rule',
    withinBudget('rule', ({ cost }) => cost),
    satisfies(({ problem }) => problem, shownRule),
  ),
  at(
    'messageExpression',
    satisfies(({ messageProblem }) => messageProblem, shownRule),
    when(
      hasMessageCost,
      withinBudget('messageExpression', ({ messageCost }) => messageCost),
    ),
  ),
  when(
    ({ usesOldSelf }) => usesOldSelf,
    at(
      'rule',
      invalidIf(
        ({ uncorrelated }) => uncorrelated,
        ({ uncorrelated }) =>
          `oldSelf cannot be used on the uncorrelatable portion of the schema within ${uncorrelated}`,
        ({ rule }) => rule.rule,
      ),
    ),
    { rule: at('..', { optionalOldSelf: invalid('may not be set if oldSelf is not used in rule') }) },
  ),
]);

const NO_TYPE =
  'internal error: failed to construct type information for x-kubernetes-validations rules: unable to convert structural schema to CEL declarations';

function* compileAt(site: Site, root: Structural, minor: Minor): Steps<Placed[] | FieldError> {
  const edges = edgesTo(site);
  const node = nodeAt(root, edges);
  if (!node) return [];
  const path = site.path.child('x-kubernetes-validations');
  const declared = declarationOf(node, node === root || node.embedded);
  if (!declared) return fieldErrors.internal(path, NO_TYPE);
  const times = occurrences(edges, declared.minSize);
  const uncorrelated = edges.find(losesOldValue)?.parent.path;
  return (yield* compileRules(node, declared, minor)).map((rule, i) => ({
    ...rule,
    cost: Math.min(MAX_ESTIMATE, rule.cost * times),
    path: path.index(i),
    uncorrelated,
  }));
}

/** If the total is over budget, names the four most expensive expressions that take at least one percent of it. */
function totalProblems(placed: readonly Placed[], path: Path): FieldError[] {
  const costs = placed.flatMap((rule) => [
    { path: rule.path.child('rule'), cost: rule.cost },
    { path: rule.path.child('messageExpression'), cost: hasMessageCost(rule) ? rule.messageCost : 0 },
  ]);
  const total = Math.min(
    MAX_ESTIMATE,
    costs.reduce((sum, { cost }) => sum + cost, 0),
  );
  if (total <= SCHEMA_BUDGET) return [];
  const whole = 'for entire OpenAPIv3 schema';
  return [
    ...costs
      .filter(({ cost }) => cost >= SCHEMA_BUDGET / 100)
      .sort((a, b) => b.cost - a.cost)
      .slice(0, 4)
      .map((one) =>
        fieldErrors.forbidden(one.path, `contributed to estimated rule cost total exceeding cost limit ${whole}`),
      ),
    fieldErrors.forbidden(
      path,
      costProblem(`x-kubernetes-validations estimated rule cost total ${whole}`, total, SCHEMA_BUDGET),
    ),
  ];
}

/** `sites` have rules, and are in the structural schema `root` at `path`. */
export function* celProblems(
  sites: readonly Site[],
  root: Structural,
  path: Path,
  limitEach: boolean,
  minor: Minor,
): Steps<FieldError[]> {
  const results: (Placed | FieldError)[] = [];
  for (const site of sites) for (const result of [yield* compileAt(site, root, minor)].flat()) results.push(result);
  return [
    ...results.flatMap((result) => ('rule' in result ? validate(placedRule, result, limitEach, result.path) : result)),
    ...totalProblems(
      results.filter((result) => 'rule' in result),
      path,
    ),
  ];
}
