import type { VersionAndGates } from '../../../kube/api/feature-gates.ts';
import type { KubeObject, Mutable } from '../../../kube/api/machinery/resource.ts';
import { loopbackUser } from '../../../kube/component-base/authentication/user.ts';
import { isJsonObject } from '../../../kube/schema/json/json.ts';
import type { ServedResource } from '../interfaces/core.ts';
import { dropGatedFields } from '../registry/drop-gated.ts';

/** Defaults that only clusters with a feature gate write. They mean the same as the field's absence. */
const gatedDefaults: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['CSIDriver spec.preventPodSchedulingIfMissing', false],
  ['Pod *.httpGet.protocol', 'HTTP1'],
  ['StatefulSet spec.updateStrategy.rollingUpdate.maxUnavailable', 1],
]);

export function isGatedDefault(object: KubeObject, path: string): boolean {
  const expected = gatedDefaults.get(`${object.kind} ${path.replace(/^.*(?=\.httpGet\.)/, '*')}`);
  return expected !== undefined && path.split(/\]?\.|\[/).reduce<unknown>(childOf, object) === expected;
}

/** A path has a list's item by its name or its index. */
function childOf(value: unknown, name: string): unknown {
  if (!Array.isArray(value)) return isJsonObject(value) ? value[name] : undefined;
  return value.find((item) => isJsonObject(item) && item.name === name) ?? value[Number(name)];
}

/**
 * The fields that a create keeps in one version and drops in the other. They would stay in the stored object, but a
 * workload's next pods would lack them.
 */
export function droppedFields(
  object: KubeObject,
  from: readonly [ServedResource, VersionAndGates],
  to: readonly [ServedResource, VersionAndGates],
): string[] {
  const [before, after] = [createdFields(object, ...from), createdFields(object, ...to)];
  const dropped = new Set([...fieldsOf(object)].filter((path) => before.has(path) && !after.has(path)));
  const parentOf = (path: string) => path.replace(/(\[[^\]]*\])?\.[^.]*$/, '');
  return [...dropped].filter((path) => !dropped.has(parentOf(path)));
}

function createdFields(object: KubeObject, served: ServedResource, { minor, gates }: VersionAndGates): Set<string> {
  const copy = structuredClone(object) as Mutable<KubeObject>;
  const warn = () => {};
  dropGatedFields(served.schema, copy, undefined, warn, gates);
  served.strategy.prepareForCreate?.(copy, {
    minor,
    gates,
    warn,
    group: served.group,
    user: loopbackUser,
    verb: 'create',
    refusal: async () => undefined,
    namespaceLabels: () => ({}),
    now: 0,
  });
  return fieldsOf(copy);
}

function fieldsOf(value: unknown, path = '', found = new Set<string>()): Set<string> {
  if (Array.isArray(value)) {
    // Items go by name where they have one, since dropping one shifts the others.
    for (const [i, item] of value.entries())
      fieldsOf(item, `${path}[${isJsonObject(item) && typeof item.name === 'string' ? item.name : i}]`, found);
  } else if (isJsonObject(value)) {
    for (const [name, inner] of Object.entries(value)) {
      const below = path ? `${path}.${name}` : name;
      if (inner !== undefined && below !== 'metadata') fieldsOf(inner, below, found.add(below));
    }
  }
  return found;
}
