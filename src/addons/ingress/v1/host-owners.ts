// The first namespace to use a host owns it. Ages alone cannot tell which that was, because an old Ingress can be edited
// to name another namespace's host, so the leader records the owners.
import { type ConfigMap, configmaps } from '../../../kube/api/core/v1.gen.ts';
import { isNotFound } from '../../../kube/api/machinery/errors.ts';
import type { Client } from '../../../kube/client/client.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { Hostname } from '../model/model.ts';
import type { References } from '../model/source.ts';
import { lineSize, RecordSpace } from './record-space.ts';

export const SHARE_ANNOTATION = 'skiff.dev/share-hosts-with';
export const RESERVE_ANNOTATION = 'skiff.dev/reserve-hosts';
/** The owner of a host that a Gateway's route had first. No namespace can have this name. */
export const GATEWAY = 'Gateway';
export const OWNERS = { namespace: 'kube-system', name: 'skiff-ingress-hosts' } as const;
/** With the bindings, this stays below the size limit of a ConfigMap. Further hosts go by age. */
const MAX_OWNERS_BYTES = 900_000;
type RecordKey = 'owners' | 'bindings' | 'upgrades';

/** The namespace of each host, or `GATEWAY`. */
export type HostOwners = ReadonlyMap<Hostname, string>;

const parsed = new WeakMap<ConfigMap, Map<RecordKey, HostOwners>>();

export function recordedOwners(references: References, key: RecordKey = 'owners'): HostOwners {
  const record = references.configMap(OWNERS.namespace, OWNERS.name);
  if (!record) return new Map();
  const keys = getOrCreate(parsed, record, () => new Map());
  return getOrCreate(keys, key, () => {
    const lines = (record.data?.[key] ?? '').matchAll(/^(\S+) (\S+)$/gm);
    return new Map(Array.from(lines, ([, host = '', namespace = '']) => [host, namespace]));
  });
}

export const isSameRecord = (a: HostOwners, b: HostOwners): boolean =>
  a === b || (a.size === b.size && a.entries().every(([host, owner]) => b.get(host) === owner));

/** The owners that fit the record. Recorded hosts come first, so that new ones cannot push them out. */
export function ownersToRecord(recorded: HostOwners, current: HostOwners): HostOwners {
  const space = new RecordSpace(MAX_OWNERS_BYTES);
  const kept = new Map(current.entries().filter(([host, owner]) => recorded.get(host) === owner));
  for (const [host, owner] of kept) space.hold(lineSize(host, owner), [owner]);
  for (const [host, owner] of current)
    if (host && !kept.has(host) && space.take(lineSize(host, owner), owner)) kept.set(host, owner);
  return kept;
}

/** Writes a key of the record if it has changed. */
export async function recordOwners(
  client: Client,
  recorded: HostOwners,
  current: HostOwners,
  key: RecordKey = 'owners',
): Promise<void> {
  if (isSameRecord(recorded, current)) return;
  const owners = Array.from(current, ([host, namespace]) => `${host} ${namespace}\n`).join('');
  const api = client.resource(configmaps);
  const { namespace, name } = OWNERS;
  await api.patch(namespace, name, { type: 'merge', body: { data: { [key]: owners } } }).catch((error: unknown) => {
    if (!isNotFound(error)) throw error;
    return api.create(namespace, { metadata: { name }, data: { [key]: owners } });
  });
}
