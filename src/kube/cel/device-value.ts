/** The `device` variable of CEL device selectors, and their evaluation. */

import type { Device, DeviceAttribute } from '../api/resource/v1.gen.ts';
import { comparable } from '../schema/json/int64.ts';
import { parseQuantity } from '../schema/scalars/quantity.ts';
import { MAX_REGEXP_ELEMENTS, REGEXP_PROBLEM } from './devices.ts';
import { CelQuantity, parseSemver } from './library/numbers.ts';
import type { Program } from './program.ts';
import { withRegExpBudget } from './values/regexp.ts';
import { ArrayList, CelError, display, EntryMap, type Value, valueType } from './values/values.ts';

const nothing = EntryMap.of([]);

/** Attributes or capacity by domain. An unknown domain yields an empty map, so only the lookup of a name fails. */
class Domains extends EntryMap {
  override get(key: Value): Value {
    return super.get(key) ?? nothing;
  }
  override has(key: Value): boolean {
    return super.get(key) !== undefined;
  }
}

/** Unqualified names belong to the driver's domain. */
function byDomain(entries: readonly (readonly [string, Value])[], driver: string): Domains {
  const domains = new Map<string, [string, Value][]>();
  for (const [name, value] of entries) {
    const slash = name.indexOf('/');
    const domain = slash < 0 ? driver : name.slice(0, slash);
    const own = domains.get(domain) ?? [];
    domains.set(domain, own);
    own.push([name.slice(slash + 1), value]);
  }
  return new Domains(new Map(Array.from(domains, ([domain, own]) => [domain, [domain, EntryMap.of(own)]])));
}

function attributeValue({ int, bool, string, version, ints, bools, strings, versions }: DeviceAttribute): Value {
  const list = ints?.map(comparable) ?? bools ?? strings ?? versions?.map((one) => attributeValue({ version: one }));
  if (list) return list.find((item) => item instanceof CelError) ?? new ArrayList(list);
  if (version === undefined && int !== undefined) return comparable(int);
  if (version === undefined) return bool ?? string ?? new CelError('unsupported attribute value');
  const semver = parseSemver(version);
  return semver instanceof CelError ? new CelError(`parse semantic version: ${semver.message}`) : semver;
}

/**
 * Whether a selector matches a device, or its error. Undefined if it is not done within `ms`: call it again to
 * continue.
 */
export type DeviceMatch = (ms: number) => boolean | CelError | undefined;

export function beginDeviceMatch(program: Program, driver: string, device: Device): DeviceMatch {
  const attributes = Object.entries(device.attributes ?? {}).map(
    ([name, attribute]) => [name, attributeValue(attribute)] as const,
  );
  for (const [name, value] of attributes) {
    if (value instanceof CelError) return () => new CelError(`attribute ${name}: ${value.message}`);
  }
  const capacity = Object.entries(device.capacity ?? {}).map(
    ([name, { value }]) => [name, new CelQuantity(parseQuantity(value))] as const,
  );
  const variable = EntryMap.of([
    ['driver', driver],
    ['allowMultipleAllocations', device.allowMultipleAllocations ?? false],
    ['attributes', byDomain(attributes, driver)],
    ['capacity', byDomain(capacity, driver)],
  ]);
  const execution = program.begin((name) => (name === 'device' ? variable : undefined));
  return (ms) => {
    const advance = () => ({ evaluation: execution.advance(performance.now() + ms) });
    const outcome = withRegExpBudget(MAX_REGEXP_ELEMENTS, advance);
    return outcome
      ? outcome.evaluation && asBoolean(outcome.evaluation.value)
      : new CelError(`${REGEXP_PROBLEM}, on less text`);
  };
}

function asBoolean(value: Value): boolean | CelError {
  if (typeof value === 'boolean' || value instanceof CelError) return value;
  return new CelError(`CEL result of type ${valueType(value).name} could not be converted to bool: ${display(value)}`);
}
