import type { KubeObject, ResourceType } from './resource.ts';

/** Narrows an object by its group and kind. */
export const isKind = <T extends KubeObject>(object: KubeObject | undefined, type: ResourceType<T>): object is T =>
  object?.kind === type.kind && groupOf(object.apiVersion) === type.group;

export const groupOf = (apiVersion: string): string => apiVersion.slice(0, Math.max(apiVersion.indexOf('/'), 0));

/** Names an object for a link. */
export interface ObjectRef {
  readonly group: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export const refOf = ({ apiVersion, kind, metadata }: KubeObject): ObjectRef => ({
  group: groupOf(apiVersion),
  kind,
  namespace: metadata.namespace ?? '',
  name: metadata.name,
});

export const refKey = ({ group, kind, namespace, name }: ObjectRef): string => `${kind}.${group}/${namespace}/${name}`;
