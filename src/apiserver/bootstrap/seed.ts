import type { VersionAndGates } from '../../api/feature-gates.ts';
import { apiVersionOf, type KubeObject, type Mutable, type ResourceType } from '../../api/machinery/resource.ts';
import { clusterroles } from '../../api/rbac/v1.gen.ts';
import { loopbackUser } from '../../component-base/authentication/user.ts';
import { storedForm } from '../../schema/decode/stored-form.ts';
import { deepFreeze } from '../../schema/json/freeze.ts';
import type { JsonObject } from '../../schema/json/json.ts';
import { formatTime } from '../../schema/scalars/time.ts';
import type { Store } from '../../store/store.ts';
import { newUid } from '../../utils/uid.ts';
import { Entry, EntryPut } from '../cache/entry.ts';
import type { StrategyContext } from '../interfaces/strategy.ts';
import { canonicalMetadata } from '../metadata/object-meta.ts';
import { decodeAs, kindOf } from '../registry/body.ts';
import { defaultPrepareForCreate } from '../registry/defaults.ts';
import { trackOwners } from '../registry/ownership.ts';
import { resetFields } from '../registry/reset-fields.ts';
import { keyOf } from '../registry/write.ts';
import type { Resources } from '../resources/resource-table.ts';
import { bootstrapObjects, installerBindings } from './objects.ts';

export interface SeedOptions {
  readonly store: Store;
  readonly resources: Resources;
  readonly features: VersionAndGates;
  readonly now: number;
}

/** Frozen defaults of one kind, which the clusters of a process share. They lack what differs: UIDs and times. */
interface Templates {
  readonly type: ResourceType;
  readonly objects: readonly Mutable<KubeObject>[];
}

const MANAGER = 'kube-apiserver';

let latest: { readonly key: string; readonly templates: readonly Templates[] } | undefined;

/**
 * Writes the default objects other than namespaces to a store that has no ClusterRoles, and returns whether it did. They are
 * most of a new cluster's writes, and constant, so bootstrap-seed.test.ts checks once that the registry would store the same.
 */
export async function seedDefaults({ store, resources, features, now }: SeedOptions): Promise<boolean> {
  const { prefix } = servedAs(resources, clusterroles);
  if ((await store.range(prefix, `${prefix}~`, { limit: 1, countOnly: true })).count > 0) return false;
  const { minor, gates } = features;
  const key = [minor, ...[...gates].sort()].join();
  const known = latest?.key === key ? latest : { key, templates: await makeTemplates(resources, features) };
  latest = known;
  const time = formatTime(now);
  const writes = known.templates.flatMap(({ type, objects }) => {
    const served = servedAs(resources, type);
    const context: StrategyContext = {
      group: type.group,
      user: loopbackUser,
      verb: 'create',
      refusal: async () => 'no authorizer runs yet',
      warn: () => {},
      namespaceLabels: () => ({}),
      now,
      minor,
      gates,
    };
    return objects.map((template) => {
      const { name, namespace = '' } = template.metadata;
      const managedFields = template.metadata.managedFields?.map((entry) => ({ ...entry, time }));
      const metadata = { ...template.metadata, uid: newUid(), creationTimestamp: time, managedFields };
      const object: Mutable<KubeObject> = { ...template, metadata };
      if (served.strategy.prepareForCreate) served.strategy.prepareForCreate(object, context);
      else defaultPrepareForCreate(served, object);
      object.metadata = canonicalMetadata(object.metadata);
      const entry = Entry.forWrite(keyOf(served, namespace, name), storedForm(served.schema, object, template));
      return store.txn([new EntryPut(entry, 0)]);
    });
  });
  return (await Promise.all(writes)).every(({ ok }) => ok);
}

function servedAs(resources: Resources, { group, version, resource }: ResourceType) {
  const served = resources.find(group, version, resource);
  if (!served) throw new Error(`${resource} are not served`);
  return served;
}

async function makeTemplates(resources: Resources, features: VersionAndGates): Promise<Templates[]> {
  const { namespaces: _, ...kinds } = bootstrapObjects(features);
  const templates: Templates[] = [];
  for (const { type, objects: drafts } of [...Object.values(kinds), installerBindings]) {
    const served = servedAs(resources, type);
    const expected = kindOf(served);
    const apiVersion = apiVersionOf(type);
    const writer = { manager: MANAGER, subresource: '', apiVersion, now: 0, ignore: resetFields(served, '') };
    const objects: Mutable<KubeObject>[] = [];
    for (const draft of drafts) {
      const { object } = decodeAs(expected, draft, type.resource);
      const entries =
        type.group === clusterroles.group
          ? [rbacOwner(object)]
          : await trackOwners(expected, undefined, object, writer, 0);
      object.metadata.managedFields = entries?.map((entry) => ({ ...entry }));
      objects.push(deepFreeze(storedForm(served.schema, object)));
    }
    templates.push({ type, objects });
  }
  return templates;
}

/** What `trackOwners` returns for an RBAC object, at a fraction of the cost. */
function rbacOwner({ apiVersion, kind: _, metadata: { labels, annotations }, ...rest }: KubeObject) {
  const fieldsV1 = fieldsOf({ metadata: { labels, annotations }, ...rest });
  return { manager: MANAGER, operation: 'Update', apiVersion, time: formatTime(0), fieldsType: 'FieldsV1', fieldsV1 };
}

/** The FieldsV1 of an RBAC object, in which lists and `roleRef` are atomic. */
function fieldsOf(object: object): JsonObject {
  const fields: JsonObject = {};
  for (const [name, value] of Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (value === undefined || value === null) continue;
    if (typeof value !== 'object' || Array.isArray(value) || name === 'roleRef') fields[`f:${name}`] = {};
    else fields[`f:${name}`] = name === 'metadata' ? fieldsOf(value) : { '.': {}, ...fieldsOf(value) };
  }
  return fields;
}
