import type { FeatureGates } from '../../api/feature-gates.ts';
import { apiVersionOf } from '../../api/machinery/resource.ts';
import { storedForm } from '../../schema/decode/stored-form.ts';
import { formatTime } from '../../schema/scalars/time.ts';
import type { Store } from '../../store/store.ts';
import { newUid } from '../../utils/uid.ts';
import { keyOf } from '../registry/write.ts';
import type { Resources } from '../resources/resource-table.ts';
import { bootstrapObjects, installerBindings } from './objects.ts';

export interface SeedOptions {
  readonly store: Store;
  readonly resources: Resources;
  readonly gates: FeatureGates;
  readonly now: number;
}

/** The FieldsV1 of an RBAC object, in which lists and `roleRef` are atomic. */
function fieldsOf(object: object): object {
  const members = Object.entries(object).filter(([, value]) => value !== undefined && value !== null);
  const owned = (name: string, value: unknown): object => {
    if (typeof value !== 'object' || value === null || Array.isArray(value) || name === 'roleRef') return {};
    return name === 'metadata' ? fieldsOf(value) : { '.': {}, ...fieldsOf(value) };
  };
  members.sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(members.map(([name, value]) => [`f:${name}`, owned(name, value)]));
}

/**
 * Writes the default roles and bindings to a store that has no ClusterRoles, and returns whether it did. They are most
 * of a new cluster's writes, and constant, so bootstrap-seed.test.ts checks once that the registry would store the same.
 */
export async function seedRbac({ store, resources, gates, now }: SeedOptions): Promise<boolean> {
  const { clusterRoles, clusterRoleBindings, roles, roleBindings } = bootstrapObjects(gates);
  const time = formatTime(now);
  const writes: Promise<{ readonly ok: boolean }>[] = [];
  for (const { type, objects } of [clusterRoles, roles, clusterRoleBindings, installerBindings, roleBindings]) {
    const served = resources.find(type.group, type.version, type.resource);
    if (!served) throw new Error(`${type.resource} are not served`);
    if (type === clusterRoles.type) {
      const { count } = await store.range(served.prefix, `${served.prefix}~`, { limit: 1, countOnly: true });
      if (count > 0) return false;
    }
    const apiVersion = apiVersionOf(type);
    for (const { apiVersion: _version, kind: _kind, metadata = {}, ...rest } of objects) {
      const { name = '', namespace, labels, annotations } = metadata;
      const fieldsV1 = fieldsOf({ metadata: { labels, annotations }, ...rest });
      const owner = {
        manager: 'kube-apiserver',
        operation: 'Update',
        apiVersion,
        time,
        fieldsType: 'FieldsV1',
        fieldsV1,
      };
      const object = storedForm(served.schema, {
        kind: type.kind,
        apiVersion,
        metadata: {
          name,
          namespace,
          uid: newUid(),
          creationTimestamp: time,
          labels,
          annotations,
          managedFields: [owner],
        },
        ...rest,
      });
      const value = Buffer.from(JSON.stringify(object));
      writes.push(store.txn([{ type: 'put', key: keyOf(served, namespace ?? '', name), value, expect: 0 }]));
    }
  }
  return (await Promise.all(writes)).every(({ ok }) => ok);
}
