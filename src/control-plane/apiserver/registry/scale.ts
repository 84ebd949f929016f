import type { Scale } from '../../../kube/api/autoscaling/v1.gen.ts';
import { errors } from '../../../kube/api/machinery/errors.ts';
import { type FieldManager, trackUpdate } from '../../../kube/api/machinery/managed-fields.ts';
import { apiVersionOf, type KubeObject, type Mutable } from '../../../kube/api/machinery/resource.ts';
import { parentManagedFields, scaleManagedFields } from '../../../kube/api/machinery/scale-managed-fields.ts';
import { model } from '../../../kube/api/model.ts';
import { fieldErrors, Path } from '../../../kube/schema/errors/field-error.ts';
import { isJsonObject, type JsonObject } from '../../../kube/schema/json/json.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { ScalePaths } from '../interfaces/core.ts';
import { subdomainName } from '../metadata/names.ts';
import { validateMetadata } from '../metadata/object-meta.ts';
import type { ExpectedKind } from './body.ts';
import { decodeAs } from './body.ts';

/** For Deployments, ReplicaSets, StatefulSets and ReplicationControllers, whose selector is a plain map. */
export const builtinScale: ScalePaths = {
  replicas: ['spec', 'replicas'],
  statusReplicas: ['status', 'replicas'],
  selector: ['spec', 'selector'],
};

export function scaleKind(): ExpectedKind {
  const schema = model.kind('autoscaling', 'v1', 'Scale');
  if (!schema) throw new Error('the model has no autoscaling/v1 Scale');
  return { group: 'autoscaling', version: 'v1', kind: 'Scale', schema };
}

/** The object's Scale. https://kubernetes.io/docs/reference/generated/kubernetes-api/v1.36/#scale-v1-autoscaling */
export function scaleOf(object: KubeObject, paths: ScalePaths): Scale {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = object.metadata;
  // An empty path means no selector, not the whole object.
  const selector = paths.selector.length > 0 && selectorText(at(object, paths.selector));
  const value = {
    metadata: { name, namespace, uid, resourceVersion, creationTimestamp },
    spec: { replicas: at(object, paths.replicas) ?? 0 },
    status: { replicas: at(object, paths.statusReplicas) ?? 0, ...(selector && { selector }) },
  };
  return asScale(decodeAs(scaleKind(), value, 'Scale').object);
}

/** The object's Scale with managedFields mapped to it, so that writes through it are tracked. */
export function scaleWithManagedFields(object: KubeObject, paths: ScalePaths, custom: boolean): KubeObject {
  const found = scaleOf(object, paths);
  const unset = custom && at(object, paths.replicas) === undefined;
  const shown = unset ? { ...found, spec: { ...found.spec, replicas: UNSET } } : found;
  const scale = shown as unknown as KubeObject; // it always has metadata
  const managedFields = scaleManagedFields(object.metadata.managedFields, object.apiVersion, paths.replicas);
  return { ...scale, metadata: { ...scale.metadata, managedFields } };
}

/** Placeholder replicas in the Scale of a custom resource that has none yet. */
const UNSET = -(2 ** 31);

const pathText = (path: readonly string[]): string => quote(`.${path.join('.')}`);

/** Throws if a custom resource has no replicas field. */
export function checkScales(object: KubeObject, { replicas }: ScalePaths): void {
  if (at(object, replicas) !== undefined) return;
  throw errors.internal(`the spec replicas field ${pathText(replicas)} does not exist`);
}

/** Throws BadRequest if the updated Scale still has the placeholder. */
export function checkScaled({ spec }: Scale, { replicas }: ScalePaths): void {
  if (spec?.replicas === UNSET)
    throw errors.badRequest(`the spec replicas field ${pathText(replicas)} cannot be empty`);
}

/** Updates the managedFields of a changed Scale. */
export function trackScale(
  before: KubeObject,
  scale: Mutable<KubeObject>,
  by: Pick<FieldManager, 'manager' | 'subresource' | 'now'>,
): void {
  const kind = scaleKind();
  const owners = trackUpdate(kind.schema, before, scale, { ...by, apiVersion: apiVersionOf(kind) });
  // Safe cast: a new array.
  scale.metadata.managedFields = owners as Mutable<typeof owners>;
}

/** For objects that were decoded as a Scale. */
export const asScale = (object: KubeObject): Scale => object as unknown as Scale;

/** Throws Invalid for negative replicas or invalid metadata. */
export function validateScale(scale: Scale, metadata: KubeObject['metadata'], minor?: Minor): void {
  const replicas = scale.spec?.replicas ?? 0;
  const found = validateMetadata(metadata, true, subdomainName, minor);
  if (replicas < 0)
    found.push(fieldErrors.invalid(Path.of('spec', 'replicas'), replicas, 'must be greater than or equal to 0'));
  if (found.length > 0) throw errors.invalid({ group: 'autoscaling', kind: 'Scale' }, metadata.name, found);
}

/** A copy of the object with the Scale's replicas, resourceVersion and managedFields. */
export function withScale(object: KubeObject, scale: Scale, paths: ScalePaths): Mutable<KubeObject> {
  const { uid, resourceVersion } = scale.metadata ?? {};
  const changed = setAt(object, paths.replicas, scale.spec?.replicas ?? 0);
  const metadata = {
    ...object.metadata,
    uid: uid || object.metadata.uid,
    resourceVersion: resourceVersion || object.metadata.resourceVersion,
  };
  const { managedFields } = object.metadata;
  const owners = parentManagedFields(managedFields, object.apiVersion, paths.replicas, scale.metadata?.managedFields);
  return { ...changed, metadata: { ...metadata, managedFields: owners } } as Mutable<KubeObject>;
}

function at(object: object, path: readonly string[]): unknown {
  let value: unknown = object;
  for (const step of path) value = isJsonObject(value) ? value[step] : undefined;
  return value;
}

function setAt<T extends object>(object: T, path: readonly string[], value: unknown): T {
  const [step, ...rest] = path;
  if (step === undefined) return object;
  const fields: JsonObject = { ...(object as JsonObject) };
  const inner = fields[step];
  fields[step] = rest.length === 0 ? value : setAt(isJsonObject(inner) ? inner : {}, rest, value);
  return fields as unknown as T;
}

/** A selector in the syntax of list options: "app=web,tier in (a,b)". */
function selectorText(selector: unknown): string {
  if (typeof selector === 'string') return selector;
  if (!isJsonObject(selector)) return '';
  const { matchLabels, matchExpressions } = selector;
  const isSelector = isJsonObject(matchLabels) || Array.isArray(matchExpressions);
  const labels = isSelector ? (isJsonObject(matchLabels) ? matchLabels : {}) : selector;
  const parts: { readonly key: string; readonly text: string }[] = Object.entries(labels).map(([key, value]) => ({
    key,
    text: `${key}=${String(value)}`,
  }));
  for (const expression of Array.isArray(matchExpressions) ? matchExpressions : []) {
    if (isJsonObject(expression)) parts.push({ key: String(expression.key), text: expressionText(expression) });
  }
  parts.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0));
  return parts.map((part) => part.text).join(',');
}

function expressionText({ key, operator, values }: JsonObject): string {
  const list = Array.isArray(values) ? values.map(String).sort().join(',') : '';
  switch (operator) {
    case 'In':
      return `${String(key)} in (${list})`;
    case 'NotIn':
      return `${String(key)} notin (${list})`;
    case 'Exists':
      return String(key);
    default:
      return `!${String(key)}`;
  }
}
