import { isConflict, isNotFound } from '../../api/machinery/errors.ts';
import type { KubeObject, ResourceType } from '../../api/machinery/resource.ts';
import type { Client } from '../../client/client.ts';

/**
 * Updates the status, and retries once on the latest version after a conflict. Resolves to the written object, or
 * undefined if it was deleted or recreated.
 */
export async function writeStatus<T extends KubeObject>(
  client: Client,
  type: ResourceType<T>,
  object: T,
  withStatus: (object: T) => T,
): Promise<T | undefined> {
  const resource = client.resource(type);
  try {
    return await resource.updateStatus(withStatus(object));
  } catch (error) {
    if (isNotFound(error)) return undefined;
    if (!isConflict(error)) throw error;
    const { namespace = '', name, uid } = object.metadata;
    const fresh = await resource.get(namespace, name);
    return fresh.metadata.uid === uid ? resource.updateStatus(withStatus(fresh)) : undefined;
  }
}
