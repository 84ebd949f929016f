// Which objects without a namespace a selection needs.
import { listAt, textAt } from '../../../kube/schema/json/fields.ts';
import type { JsonObject } from '../../../kube/schema/json/json.ts';
import { type ApiObject, groupKindOf, groupOf, nestedObjects, objectsAt } from '../objects/objects.ts';
import { isGatekeeper } from './order.ts';
import type { Source } from './read-source.ts';

export const CRD = 'CustomResourceDefinition.apiextensions.k8s.io';
export const HELM_NAMESPACE = 'meta.helm.sh/release-namespace';

const CLASS_FIELDS: Readonly<Record<string, string>> = {
  storageClassName: 'StorageClass',
  volumeAttributesClassName: 'VolumeAttributesClass',
  ingressClassName: 'IngressClass',
  gatewayClassName: 'GatewayClass',
  priorityClassName: 'PriorityClass',
  runtimeClassName: 'RuntimeClass',
  deviceClassName: 'DeviceClass',
};

export const isClass = ({ kind }: ApiObject): boolean => Object.values(CLASS_FIELDS).includes(kind);

/** The namespace of the service accounts that an RBAC subject stands for. */
export const subjectNamespace = (subject: JsonObject): string | undefined =>
  subject.kind === 'ServiceAccount'
    ? textAt(subject, 'namespace')
    : /^system:serviceaccounts?:([^:]+)/.exec(textAt(subject, 'name') ?? '')?.[1];

/** Whether the object grants rights to one of the namespaces, is served from one, or is part of a release in one. */
function belongsTo(object: ApiObject, namespaces: readonly string[]): boolean {
  const named = [
    object.metadata.annotations?.[HELM_NAMESPACE],
    ...objectsAt(object, 'subjects').map(subjectNamespace),
    ...objectsAt(object, 'webhooks').map((hook) => textAt(hook, 'clientConfig', 'service', 'namespace')),
    textAt(object, 'spec', 'service', 'namespace'),
    textAt(object, 'spec', 'conversion', 'webhook', 'clientConfig', 'service', 'namespace'),
  ];
  return named.some((one) => one !== undefined && namespaces.includes(one));
}

function* referencesOf(object: ApiObject): Generator<string> {
  yield `kind ${groupKindOf(object)}`;

  if (groupKindOf(object) === CRD) return;
  // An operator fails without the CRDs that it watches, even if no object has their kind.
  if (groupOf(object) === 'rbac.authorization.k8s.io')
    for (const rule of objectsAt(object, 'rules'))
      for (const group of listAt(rule, 'apiGroups')) yield `group ${group}`;
  for (const one of nestedObjects([object.spec, object.roleRef])) {
    if (typeof one.kind === 'string' && typeof one.name === 'string') yield `${one.kind} ${one.name}`;
    for (const [field, kind] of Object.entries(CLASS_FIELDS))
      if (typeof one[field] === 'string') yield `${kind} ${one[field]}`;
  }
}

function namesOf(object: ApiObject): string[] {
  const own = `${object.kind} ${object.metadata.name}`;
  if (groupKindOf(object) !== CRD) return [own];
  const group = textAt(object, 'spec', 'group');
  return [own, `group ${group}`, `kind ${textAt(object, 'spec', 'names', 'kind')}.${group}`];
}

export interface Needs {
  readonly needed: readonly ApiObject[];
  /** What the original namespace has, and its copy does not get. */
  readonly withheld: readonly ApiObject[];
}

export function clusterObjectsFor(
  { selected, clusterScoped }: Source,
  namespaces: readonly string[] | 'all',
  { isCopy, onlyClaims }: { readonly isCopy: boolean; readonly onlyClaims: boolean },
): Needs {
  // A volume with a claim comes with that claim, or not at all.
  const candidates = clusterScoped.filter(
    (one) => one.kind !== 'PersistentVolume' || !textAt(one, 'spec', 'claimRef', 'name'),
  );
  if (namespaces === 'all') return { needed: candidates, withheld: [] };
  const own = onlyClaims ? [] : candidates.filter((one) => one.kind !== 'Namespace' && belongsTo(one, namespaces));
  const chosen = candidates.filter(({ kind, metadata }) => kind === 'Namespace' && namespaces.includes(metadata.name));
  const needed = new Set([...(isCopy ? [] : own), ...chosen]);
  const wanted = new Set<string>();
  // A tenant can name any object in a spec, and must not bring namespaces, rights, storage or webhooks that way.
  const nameable = candidates.filter(
    (one) => !['Namespace', 'ClusterRoleBinding', 'PersistentVolume'].includes(one.kind) && !isGatekeeper(one),
  );
  for (let added = [...selected, ...needed]; added.length > 0; ) {
    for (const object of added) for (const reference of referencesOf(object)) wanted.add(reference);
    added = nameable.filter((one) => !needed.has(one) && namesOf(one).some((name) => wanted.has(name)));

    for (const object of added) needed.add(object);
  }
  return { needed: [...needed], withheld: own.filter((one) => !needed.has(one)) };
}
