import { controllerOf } from '../../../kube/api/machinery/owner-references.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import type { ResourceClient } from '../../../kube/client/client.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import {
  ADOPTING_ANNOTATION,
  ADOPTION_MANAGER,
  FIELD_MANAGER,
  HUB_LABEL,
  kindKey,
  TEMPLATE_ANNOTATION,
  TEMPLATE_UID_ANNOTATION,
  templateKey,
} from '../api/names.ts';
import { objectAt, valueAt } from '../templates/json-path.ts';
import { isLocal } from '../templates/select.ts';
import { accessName } from './credentials.ts';

/** Why the hub may not adopt a member's object, whatever its template. */
export function takeoverProblem(kind: string, object: KubeObject, hubId: string): string | undefined {
  const { name, labels, deletionTimestamp } = object.metadata;
  const [owner, hub] = [controllerOf(object), labels?.[HUB_LABEL]];
  if (deletionTimestamp) return 'it is being deleted';
  if (owner) return `${owner.kind} ${owner.name} controls it; adopt that instead`;
  if (hub && hub !== hubId) return 'it belongs to another hub; if that one is lost, join with --replace-hub';
  const isSystem =
    kind === '/Namespace' && (name === 'default' || name.startsWith('kube-') || name.startsWith(accessName('')));
  return isSystem || isLocal(kind, object) ? 'every cluster has its own' : undefined;
}

/** The keys of a ConfigMap or Secret whose values the manifest lacks. The member may have the only copy of them. */
export function dataProblem(kind: string, object: KubeObject, manifest: object): string | undefined {
  if (kind !== '/ConfigMap' && kind !== '/Secret') return undefined;
  const keys = ['data', 'binaryData'].flatMap((field) =>
    Object.entries(objectAt(object, field) ?? {}).flatMap(([key, value]) =>
      valueAt(manifest, field, key) === value ? [] : key,
    ),
  );
  return keys.length > 0
    ? `its values of ${keys.slice(0, 5).join(', ')} would be lost; make the template equal to it, or give those values up by deleting it in the member`
    : undefined;
}

/** Makes a member's object a copy by changing only its metadata, so no pod restarts. */
export function takeOver(
  api: ResourceClient<KubeObject>,
  object: KubeObject,
  hubId: string,
  templateUid?: string,
): Promise<KubeObject> {
  const { namespace = '', name, uid } = object.metadata;
  const annotations = {
    [TEMPLATE_ANNOTATION]: templateKey(api.type, namespace, name),
    [TEMPLATE_UID_ANNOTATION]: templateUid ?? null,
    [ADOPTING_ANNOTATION]: 'true',
  };
  const metadata = { uid, labels: { [HUB_LABEL]: hubId }, annotations };
  return api.patch(namespace, name, { type: 'merge', body: { metadata } }, { fieldManager: ADOPTION_MANAGER });
}

/** The members of a managedFields set that are not in `other`. */
export function withoutFields(fields: JsonObject, other: JsonObject): JsonObject {
  const isLeaf = (set: JsonObject) => Object.keys(set).length === 0;
  return Object.fromEntries(
    Object.keys(fields).flatMap((key) => {
      const [ours = {}, theirs] = [objectAt(fields, key), objectAt(other, key)];
      if (!theirs) return [[key, ours]];
      if (isLeaf(ours)) return isLeaf(theirs) || '.' in theirs ? [] : [[key, ours]];
      const rest = withoutFields(ours, theirs);
      return isLeaf(rest) ? [] : [[key, rest]];
    }),
  );
}

/**
 * After the first apply to an adopted object, takes the template's fields from their earlier managers. Otherwise a
 * field that is later removed from the template would stay in the member.
 */
export async function finishTakeover(api: ResourceClient<KubeObject>, applied: KubeObject): Promise<KubeObject> {
  return isAdopting(applied) ? takeFields(api, applied, { [ADOPTING_ANNOTATION]: null }) : applied;
}

/**
 * Call before an apply. If `finishTakeover` failed after an earlier one, this takes that apply's fields, which the
 * template may have lost since.
 */
export async function resumeTakeover(api: ResourceClient<KubeObject>, object: KubeObject): Promise<void> {
  if (isAdopting(object) && ownEntry(object)) await takeFields(api, object, {});
}

const isAdopting = ({ metadata }: KubeObject) => Boolean(metadata.annotations?.[ADOPTING_ANNOTATION]);

const ownEntry = ({ metadata }: KubeObject) =>
  metadata.managedFields?.find(({ manager, operation }) => manager === FIELD_MANAGER && operation === 'Apply');

function takeFields(api: ResourceClient<KubeObject>, object: KubeObject, annotations: JsonObject): Promise<KubeObject> {
  const { namespace = '', name, resourceVersion, managedFields: entries = [] } = object.metadata;
  const own = ownEntry(object);
  const managedFields = entries.flatMap((entry) => {
    // The member's administrator keeps the labels of a namespace, which include its minimum Pod Security level.
    if (entry === own || entry.subresource || kindKey(api.type) === '/Namespace') return entry;
    const fieldsV1 = withoutFields(objectAt(entry, 'fieldsV1') ?? {}, objectAt(own, 'fieldsV1') ?? {});
    return Object.keys(fieldsV1).length > 0 ? { ...entry, fieldsV1 } : [];
  });
  const metadata = { resourceVersion, managedFields, annotations };
  return api.patch(namespace, name, { type: 'merge', body: { metadata } });
}
