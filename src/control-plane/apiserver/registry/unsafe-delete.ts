/**
 * Removes an object that cannot be read, without admission, finalizers or preconditions.
 * https://kubernetes.io/docs/reference/using-api/api-concepts/#force-deletion
 */
import { isOnByDefault } from '../../../kube/api/feature-gates.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { type FieldError, fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { isJsonObject, parseExactJson } from '../../../kube/schema/json/json.ts';
import { isErrorOf } from '../../../lib/errors/is-error.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { Store } from '../../store/store.ts';
import { UndecryptableError } from '../encryption/encrypted-store.ts';
import type { DeleteParameters, DeleteResult } from '../interfaces/core.ts';
import { blank } from './delete.ts';
import { MODIFIED } from './update-checks.ts';
import { groupResourceOf, keyOf, type Write } from './write.ts';

export const UNSAFE_DELETE_VERB = 'unsafe-delete-ignore-read-errors';

const OPTION = 'ignoreStoreReadErrorWithClusterBreakingPotential';

/** Earlier versions ignore the option. */
export const isUnsafeDelete = (options: DeleteParameters, minor: Minor): boolean =>
  options[OPTION] === true && isOnByDefault('AllowUnsafeMalformedObjectDeletion', minor);

/** The option cannot be combined with what it would bypass. */
export function unsafeDeleteErrors(options: DeleteParameters, minor: Minor, ofCollection = false): FieldError[] {
  if (!isUnsafeDelete(options, minor)) return [];
  const reasons = (['propagationPolicy', 'orphanDependents', 'gracePeriodSeconds', 'preconditions'] as const)
    .filter((name) => options[name] !== undefined)
    .map((name) => `cannot be set together with .${name}`);
  if (ofCollection && reasons.length === 0)
    reasons.push('is not allowed with DELETECOLLECTION, try again after removing the option');
  return reasons.map((why) => fieldErrors.invalid(Path.of(OPTION), true, why));
}

/** A failure of the store itself says nothing about the value, and is thrown. */
async function isUnreadable(store: Store, key: string): Promise<boolean> {
  try {
    const found = await store.get(key);
    return found !== undefined && !isJsonObject(parseExactJson(found.value.toString()));
  } catch (error) {
    if (error instanceof UndecryptableError || isErrorOf(error, SyntaxError)) return true;
    throw error;
  }
}

export async function deleteUnreadable(store: Store, { target, storage, dryRun }: Write): Promise<DeleteResult> {
  const resource = groupResourceOf(target.resource);
  const key = keyOf(storage, target.namespace, target.name);
  const [found] = (await store.range(key, `${key}\0`, { keysOnly: true })).items;
  if (!found) throw errors.notFound(resource, target.name);
  if (!(await isUnreadable(store, key))) {
    const why = 'unsafe deletion is not allowed because the object is decodable from storage';
    const message = `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0, AdditionalErrorMsg: ${why}`;
    throw errors.conflict(resource, target.name, message);
  }
  const result = dryRun ? undefined : await store.txn([{ type: 'delete', key, expect: found.modRevision }]);
  if (result && !result.ok) throw errors.conflict(resource, target.name, MODIFIED);
  return {
    ...blank(target.resource, { key, revision: result?.revision ?? found.modRevision }),
    blank: undefined,
    unread: true,
  };
}
