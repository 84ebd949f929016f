import { groupOf } from '../../../kube/api/machinery/object-ref.ts';
import { parseApiVersion, type ResourceType } from '../../../kube/api/machinery/resource.ts';
import type { Client } from '../../../kube/client/client.ts';
import { listAt, textAt } from '../../../kube/schema/json/fields.ts';
import { inParallel } from '../../../lib/async/in-parallel.ts';
import { messageOf } from '../../../lib/errors/message-of.ts';
import { type ApiObject, objectsAt } from './objects.ts';

const MAX_DOCUMENT_BYTES = 16 * 2 ** 20;

export interface Served extends ResourceType<ApiObject> {
  readonly verbs: readonly unknown[];
}

/** Every resource in every served version, a group's preferred version first. `warn` gets the groups that do not answer. */
export async function discover(
  client: Pick<Client, 'raw'>,
  warn: (text: string, group: string) => void,
  signal?: AbortSignal,
): Promise<Served[]> {
  const get = (path: string) => client.raw(path, signal, MAX_DOCUMENT_BYTES);
  const versions = objectsAt(await get('/apis'), 'groups').flatMap((group) =>
    [group.preferredVersion, ...listAt(group, 'versions')].flatMap((one) => textAt(one, 'groupVersion') ?? []),
  );
  const found = new Map<string, Served[]>(['v1', ...versions].map((version) => [version, []]));
  const read = async (version: string) => {
    try {
      found.set(version, resourcesOf(version, await get(version === 'v1' ? '/api/v1' : `/apis/${version}`)));
    } catch (error) {
      if (version === 'v1' || signal?.aborted) throw error;
      warn(`the kinds of ${version} cannot be listed: ${messageOf(error)}`, groupOf(version));
    }
  };
  await inParallel([...found.keys()], read, 8);
  return [...found.values()].flat();
}

function resourcesOf(apiVersion: string, list: unknown): Served[] {
  const groupVersion = parseApiVersion(apiVersion);
  return objectsAt(list, 'resources').flatMap((one) => {
    const [resource, kind] = [textAt(one, 'name'), textAt(one, 'kind')];
    if (!groupVersion || !resource || !kind || resource.includes('/')) return [];
    return { ...groupVersion, resource, kind, namespaced: one.namespaced === true, verbs: listAt(one, 'verbs') };
  });
}
