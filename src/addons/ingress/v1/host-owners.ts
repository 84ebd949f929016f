// The first namespace to use a host owns it. Ages alone cannot tell which that was, because an old Ingress can be edited
// to name another namespace's host, so the leader records the owners.
import { configmaps } from '../../../api/core/v1.gen.ts';
import { isNotFound } from '../../../api/machinery/errors.ts';
import type { Client } from '../../../client/client.ts';
import type { Hostname } from '../model/model.ts';
import type { References } from '../model/source.ts';

export const SHARE_ANNOTATION = 'skiff.dev/share-hosts-with';
export const RESERVE_ANNOTATION = 'skiff.dev/reserve-hosts';
/** The owner of a host that a Gateway's route had first. No namespace can have this name. */
export const GATEWAY = 'Gateway';
export const OWNERS = { namespace: 'kube-system', name: 'skiff-ingress-hosts' } as const;
/** The ConfigMap's keys, which together stay below its size limit. Further hosts go by age. */
const MAX_LENGTH = { owners: 900_000, bindings: 100_000 };
type RecordKey = keyof typeof MAX_LENGTH;

/** The namespace of each host, or `GATEWAY`. */
export type HostOwners = ReadonlyMap<Hostname, string>;

export function recordedOwners(references: References, key: RecordKey = 'owners'): HostOwners {
  const text = references.configMap(OWNERS.namespace, OWNERS.name)?.data?.[key] ?? '';
  return new Map(Array.from(text.matchAll(/^(\S+) (\S+)$/gm), ([, host = '', namespace = '']) => [host, namespace]));
}

/** Writes the owners if they have changed. Recorded hosts come first, so that new ones cannot push them out. */
export async function recordOwners(
  client: Client,
  recorded: HostOwners,
  current: HostOwners,
  key: RecordKey = 'owners',
): Promise<void> {
  const kept = new Map<Hostname, string>();
  let owners = '';
  for (const host of [...recorded.keys(), ...current.keys()]) {
    const namespace = current.get(host);
    if (!host || namespace === undefined || kept.has(host) || owners.length > MAX_LENGTH[key]) continue;
    kept.set(host, namespace);
    owners += `${host} ${namespace}\n`;
  }
  if (kept.size === recorded.size && kept.entries().every(([host, owner]) => recorded.get(host) === owner)) return;
  const api = client.resource(configmaps);
  const { namespace, name } = OWNERS;
  await api.patch(namespace, name, { type: 'merge', body: { data: { [key]: owners } } }).catch((error: unknown) => {
    if (!isNotFound(error)) throw error;
    return api.create(namespace, { metadata: { name }, data: { [key]: owners } });
  });
}
