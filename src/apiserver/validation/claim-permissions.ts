/**
 * Who may write which part of a ResourceClaim's status: to write the status at all is not enough.
 * https://kubernetes.io/docs/concepts/scheduling-eviction/dynamic-resource-allocation/
 */
import type { AllocatedDeviceStatus, AllocationResult, ResourceClaim } from '../../api/resource/v1.gen.ts';
import type { UserInfo } from '../../component-base/authentication/user.ts';
import { extraKeys, splitServiceAccountUsername } from '../../component-base/authentication/users.ts';
import { deepEqual } from '../../schema/equal.ts';
import { type FieldError, fieldErrors, Path } from '../../schema/field-error.ts';
import type { StrategyContext } from '../interfaces/strategy.ts';
import { deviceKey } from './resource-claims.ts';

const STATUS = Path.of('status');

/** The scheduler's part, everywhere, and for each driver what it says of its devices. */
export async function checkClaimPermissions(
  { metadata, status }: ResourceClaim,
  { status: old }: ResourceClaim,
  { user, verb, refusal }: StrategyContext,
): Promise<readonly FieldError[]> {
  const found: FieldError[] = [];
  if (!deepEqual(status.allocation, old.allocation) || !deepEqual(status.reservedFor, old.reservedFor)) {
    const why = await refusal({ verb, subresource: 'binding', namespace: '', name: '' });
    const needed = `changing status.allocation or status.reservedFor requires resource="resourceclaims/binding", verb="${verb}"`;
    if (why !== undefined)
      found.push(fieldErrors.forbidden(STATUS.child('allocation'), `${needed} permission: ${why}`));
  }
  if (!status.allocation) return found;
  const verbs = [`arbitrary-node:${verb}`];
  if (runsOn(user, nodeOf(status.allocation))) verbs.unshift(`associated-node:${verb}`);
  const needed = `changing status.devices requires resource="resourceclaims/driver", verb="[${verbs.join(' ')}]"`;
  for (const driver of changedDrivers(status.devices, old.devices)) {
    const asked = { subresource: 'driver', namespace: metadata.namespace ?? '', name: driver };
    const why = await refusalOfAll(verbs, (verb) => refusal({ ...asked, verb }));
    if (why !== undefined) found.push(fieldErrors.forbidden(STATUS.child('devices'), `${needed} permission: ${why}`));
  }
  return found;
}

/** One that is allowed is enough; else the first tells why not. */
async function refusalOfAll(
  verbs: readonly string[],
  refusal: (verb: string) => Promise<string | undefined>,
): Promise<string | undefined> {
  const refused: string[] = [];
  for (const verb of verbs) {
    const why = await refusal(verb);
    if (why === undefined) return undefined;
    refused.push(why);
  }
  return refused[0];
}

/** Whose devices are not told of as before. */
function changedDrivers(
  now: readonly AllocatedDeviceStatus[] = [],
  before: readonly AllocatedDeviceStatus[] = [],
): readonly string[] {
  const gone = new Map(before.map((device) => [deviceKey(device), device]));
  const drivers = new Set<string>();
  for (const device of now) {
    const key = deviceKey(device);
    if (!deepEqual(gone.get(key), device)) drivers.add(device.driver ?? '');
    gone.delete(key);
  }
  for (const { driver } of gone.values()) drivers.add(driver ?? '');
  return [...drivers].sort();
}

/** The one node that has the devices. */
function nodeOf({ nodeSelector }: AllocationResult): string | undefined {
  const [term, ...others] = nodeSelector?.nodeSelectorTerms ?? [];
  if (!term || others.length > 0 || term.matchExpressions?.length || term.matchFields?.length !== 1) return undefined;
  const [{ key, operator, values = [] } = {} as never] = term.matchFields;
  return key === 'metadata.name' && operator === 'In' && values.length === 1 ? values[0] : undefined;
}

/** Whether the token of a service account belongs to a pod of that node. */
function runsOn(user: UserInfo, node: string | undefined): boolean {
  const nodes = user.extra?.[extraKeys.nodeName] ?? [];
  return !!node && nodes.length === 1 && nodes[0] === node && splitServiceAccountUsername(user.name) !== undefined;
}
