import type { Device, DeviceConstraint } from '../../../kube/api/resource/v1.gen.ts';
import type { PoolDevice } from './pools.ts';
import type { Request } from './requests.ts';

/**
 * Whether a constraint covers a request. A subrequest may be named by itself or by its parent.
 * https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/resource-claim-v1/
 */
export const covers = ({ requests }: DeviceConstraint, { name, parent }: Request): boolean =>
  !requests?.length || requests.includes(name) || requests.includes(parent);

/** The typed values of the attribute that a constraint compares; undefined if the device lacks it. */
export function comparedValues(
  constraint: DeviceConstraint,
  { pool, spec }: PoolDevice,
): readonly string[] | undefined {
  const attribute = attributeOf(spec, constraint.matchAttribute ?? constraint.distinctAttribute ?? '', pool.driver);
  if (!attribute) return undefined;
  const { int, ints, bool, bools, string, strings, version, versions } = attribute;
  const typed = (type: string, values: unknown) =>
    values === undefined ? [] : [values].flat().map((value) => `${type} ${value}`);
  return [
    ...typed('int', int ?? ints),
    ...typed('bool', bool ?? bools),
    ...typed('string', string ?? strings),
    ...typed('version', version ?? versions),
  ];
}

/**
 * What a constraint knows after one more device: the values that all devices share for matchAttribute, or those that
 * any has for distinctAttribute. Undefined if the device's `own` values violate it.
 */
export function valuesAfter(
  { matchAttribute }: DeviceConstraint,
  before: readonly string[] | undefined,
  own: readonly string[],
): readonly string[] | undefined {
  if (!before) return own;
  const common = own.filter((value) => before.includes(value));
  if (matchAttribute !== undefined) return common.length > 0 ? common : undefined;
  return common.length > 0 ? undefined : [...before, ...own];
}

/** Looks up a qualified name. The driver's own attributes may omit the domain. */
function attributeOf({ attributes = {} }: Device, name: string, driver: string) {
  if (Object.hasOwn(attributes, name)) return attributes[name];
  const own = name.startsWith(`${driver}/`) ? name.slice(driver.length + 1) : undefined;
  return own !== undefined && Object.hasOwn(attributes, own) ? attributes[own] : undefined;
}
