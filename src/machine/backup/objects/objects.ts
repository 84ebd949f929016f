// API objects of any kind.
import { isManifest } from '../../../kube/api/machinery/manifests.ts';
import {
  apiVersionOf,
  type KubeObject,
  parseApiVersion,
  type ResourceType,
} from '../../../kube/api/machinery/resource.ts';
import { fieldOf, listAt } from '../../../kube/schema/json/fields.ts';
import { cloneJson, isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';

export type ApiObject = KubeObject & JsonObject;

export function asApiObject(value: unknown): ApiObject {
  if (isJsonObject(value) && isManifest(value) && typeof value.metadata.name === 'string') return value;
  throw new Error('the source has an object without an apiVersion, a kind or a name');
}

export const copyOf = (object: object): ApiObject => asApiObject(cloneJson(object));

export const isOfType = <T extends KubeObject>(type: ResourceType<T>, object: KubeObject): object is T =>
  object.kind === type.kind && object.apiVersion === apiVersionOf(type);

export const untyped = ({ phantom: _, ...type }: ResourceType): ResourceType<ApiObject> => type;

type Typed = Pick<KubeObject, 'apiVersion' | 'kind'>;

export const groupOf = ({ apiVersion }: Typed): string => parseApiVersion(apiVersion)?.group ?? '';

export const hasBuiltInGroup = (object: Typed): boolean => /^[^.]*$|\.k8s\.io$/.test(groupOf(object));

/** "Pod", "Deployment.apps" */
export const groupKindOf = (object: Typed): string => [object.kind, groupOf(object)].filter(Boolean).join('.');

/** "Deployment shop/web" */
export const nameOf = ({ kind, metadata: { namespace, name } }: KubeObject): string =>
  `${kind} ${namespace ? `${namespace}/` : ''}${name}`;

export const objectsAt = (value: unknown, ...path: readonly string[]): JsonObject[] =>
  listAt(value, ...path).filter(isJsonObject);

/** Deletes keys from the object at `path`, if there is one. */
export function drop(value: unknown, path: readonly string[], ...keys: readonly string[]): void {
  const parent = fieldOf(value, ...path);
  if (isJsonObject(parent)) for (const key of keys) delete parent[key];
}

/** Sets a key of the object at `path`, if there is one. */
export function put(value: unknown, path: readonly string[], key: string, to: unknown): void {
  const parent = fieldOf(value, ...path);
  if (isJsonObject(parent)) parent[key] = to;
}

/** The value and every object in it. */
export function* nestedObjects(value: unknown): Generator<JsonObject> {
  const pending = [value];
  while (pending.length > 0) {
    const next = pending.pop();
    if (isJsonObject(next)) yield next;
    if (isJsonObject(next) || Array.isArray(next)) for (const child of Object.values(next)) pending.push(child);
  }
}
