import { type ApiError, errors } from '../../api/errors.ts';
import type { KubeObject } from '../../api/resource.ts';
import type { ValueTooLargeError } from '../../store/store.ts';
import type { Entry } from '../cache/entry.ts';

/** Fits the largest request body with its defaults and managedFields. Without a limit, patches could grow an object forever. */
export const MAX_OBJECT_BYTES = 8 * 1024 * 1024;

/** The size limit of a write. An object that is already over the limit can still shrink and be deleted. */
export function maxStoredBytes(object: KubeObject, old: Entry | undefined): number | undefined {
  if (!old) return MAX_OBJECT_BYTES;
  if (object.metadata.deletionTimestamp && !old.object.metadata.deletionTimestamp) return undefined;
  return Math.max(MAX_OBJECT_BYTES, old.bytes);
}

export const objectTooLarge = (error: ValueTooLargeError): ApiError =>
  errors.entityTooLarge(`${error.message}; split the data across several objects or keep it outside the API`);
