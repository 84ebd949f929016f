/**
 * CEL device selectors for DRA.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/
 */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { LruMap } from '../../lib/collections/lru-map.ts';
import { type Minor, newestMinor } from '../../lib/kubernetes-version.ts';
import { estimateCost } from './cost/cost.ts';
import type { Estimate } from './cost/estimate.ts';
import { objectOfTypes } from './declarations/object-types.ts';
import { environmentIn } from './library/kubernetes.ts';
import { QUANTITY_TYPE } from './library/numbers.ts';
import { cachedBytes, compileUncached, type Program } from './program.ts';
import { bindingMacros } from './syntax/macros.ts';
import { withRegExpBudget } from './values/regexp.ts';
import { BOOL, type CelType, DYN, declaredTypeName, mapOf, STRING, structType } from './values/types.ts';

/** Limit on a selector's estimated worst-case cost. */
const MAX_COST = 1_000_000;
/** Namespace users write selectors, and CEL's cost does not count compiling a pattern. */
export const MAX_REGEXP_ELEMENTS = 10_000;
export const REGEXP_PROBLEM = `its regular expressions expand to more than ${MAX_REGEXP_ELEMENTS} elements; use fewer or shorter ones`;
const MAX_DOMAIN = 63;
const MAX_ID = 32;
const MAX_ENTRIES = 32;
const MAX_ATTRIBUTE = 64;

/** The type of an attribute value. */
const ANY: CelType = { ...DYN, name: 'any' };
const attributes = mapOf(STRING, mapOf(STRING, ANY));
const capacity = mapOf(STRING, mapOf(STRING, QUANTITY_TYPE));

const declarations = {
  objects: [
    objectOfTypes(
      'kubernetes.DRADevice',
      new Map(Object.entries({ driver: STRING, allowMultipleAllocations: BOOL, attributes, capacity })),
    ),
  ],
  variables: { device: structType('kubernetes.DRADevice') },
  macros: bindingMacros,
};

const environments = new Map<Minor, ReturnType<typeof environmentIn>>();

/** Maximum sizes by path. */
const sizes = new Map<string, number>([
  ['device', 0],
  ['device.driver', MAX_DOMAIN],
  ['device.allowMultipleAllocations', 1],
  ['device.attributes.@values.@values.@items', MAX_ATTRIBUTE],
  ...['attributes', 'capacity'].flatMap((field): [string, number][] => [
    [`device.${field}`, MAX_ENTRIES],
    [`device.${field}.@keys`, MAX_DOMAIN],
    [`device.${field}.@values`, MAX_ENTRIES],
    [`device.${field}.@values.@keys`, MAX_ID],
    [`device.${field}.@values.@values`, field === 'attributes' ? MAX_ATTRIBUTE : 0],
  ]),
]);

type CompiledSelector = { readonly program: Program } | { readonly problem: string } | { readonly tooComplex: true };

const cache = new LruMap<string, CompiledSelector>(1024);

/** Compiles a selector, with caching. Exceeding the cost limit is reported as a separate kind of error. */
export function compileDeviceSelector(expression: string): CompiledSelector {
  const known = cache.get(expression);
  if (known) return known;
  const selector = compileSelector(expression);
  const result = 'program' in selector ? selector.program : 'problem' in selector ? selector.problem : '';
  cache.set(expression, selector, cachedBytes(expression, result));
  return selector;
}

/** Like `compileDeviceSelector`, without the cache and with only the functions of a version. */
export function compileSelector(expression: string, minor = newestMinor): CompiledSelector {
  const environment = getOrCreate(environments, minor, () => environmentIn(minor).extend(declarations));
  const compiled = withRegExpBudget(MAX_REGEXP_ELEMENTS, () => compileUncached(expression, environment));
  if (!compiled) return { problem: REGEXP_PROBLEM };
  if ('issues' in compiled) return { problem: `compilation failed: ${compiled.issues}` };
  const { ast } = compiled.program;
  if (ast.type.kind !== 'bool' && ast.type.name !== ANY.name) {
    return { problem: `must evaluate to bool or the unknown type, not ${declaredTypeName(ast.type)}` };
  }
  return estimateCost(ast, { size: bounded }).max > MAX_COST ? { tooComplex: true } : compiled;
}

function bounded(path: readonly string[]): Estimate | undefined {
  const [device, field, values, id, ...inner] = path;
  // Attributes selected by name have the same size bound as those selected by index.
  const named = field === 'attributes' && values === '@values' && id !== undefined && !id.startsWith('@');
  const max = sizes.get((named ? [device, field, values, '@values', ...inner] : path).join('.'));
  return max === undefined ? undefined : { min: 0, max };
}
