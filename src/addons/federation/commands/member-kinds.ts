import { parseApiVersion, type ResourceType } from '../../../api/resource.ts';
import type { Client } from '../../../client/client.ts';
import { messageOf } from '../../../utils/message-of.ts';
import { objectsAt, valueAt } from '../templates/json-path.ts';

/** The kinds that a member serves and that can be propagated. A restored hub may have forgotten some that it used. */
export async function memberKinds(member: Client, onProblem: (problem: string) => void): Promise<ResourceType[]> {
  const versions = objectsAt(await member.raw('/apis'), 'groups').flatMap((group) =>
    [valueAt(group, 'preferredVersion'), ...objectsAt(group, 'versions')].map((one) => valueAt(one, 'groupVersion')),
  );
  const lists = [...new Set(['v1', ...versions])].map(async (text) => {
    const groupVersion = parseApiVersion(String(text));
    // Aggregated metrics APIs are often down, and store nothing.
    if (!groupVersion || groupVersion.group.endsWith('metrics.k8s.io')) return [];
    const list = await member.raw(text === 'v1' ? '/api/v1' : `/apis/${text}`).catch((error: unknown) => {
      onProblem(`cannot discover ${text}: ${messageOf(error)}`);
    });
    return objectsAt(list, 'resources').flatMap(({ name, kind, namespaced, verbs }) =>
      Array.isArray(verbs) && verbs.includes('watch') && verbs.includes('delete')
        ? [{ ...groupVersion, resource: String(name), kind: String(kind), namespaced: namespaced === true }]
        : [],
    );
  });
  const all = (await Promise.all(lists)).flat();
  return all.filter((type) => all.find(({ group, kind }) => group === type.group && kind === type.kind) === type);
}
