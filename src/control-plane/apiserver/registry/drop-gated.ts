import { gatesOf, isOnByDefault } from '../../../kube/api/feature-gates.ts';
import type { KubeObject } from '../../../kube/api/machinery/resource.ts';
import { withoutGated } from '../../../kube/schema/gated-fields.ts';
import type { ObjectSchema } from '../../../kube/schema/model.ts';
import { type Minor, minorVersion } from '../../../lib/kubernetes-version.ts';

/** Here the gates on fields are all on, and strategies drop the other gated fields, each with its own quirks. */
const WITHOUT_WALK: Minor = 36;

function gatesUsed(schema: ObjectSchema, object: KubeObject | undefined): ReadonlySet<string> {
  const used = new Set<string>();
  withoutGated(schema, object, (gate) => !used.add(gate));
  return used;
}

/**
 * Drops the fields whose gates are off, unless the old object uses the same gate, as Kubernetes does. From 1.37 it
 * warns once for each gate.
 */
export function dropGatedFields(
  schema: ObjectSchema,
  object: KubeObject,
  old: KubeObject | undefined,
  warn: (text: string) => void,
  gates?: ReadonlySet<string>,
): void {
  const { minor } = schema;
  if (minor === undefined || minor === WITHOUT_WALK) return;
  let used: ReadonlySet<string> | undefined;
  const warned = new Set<string>();
  const kept = withoutGated(schema, object, (gate, path, value) => {
    // Validation refuses these, because a pod must not run less confined than it asks.
    if (gate === 'SecurityProfileOCI' || (gate === 'NetworkIsolatedPods' && value !== 'Default')) return false;
    if (gates?.has(gate) || isOnByDefault(gate, minor)) return false;
    used ??= gatesUsed(schema, old);
    if (used.has(gate)) return false;
    if (minor > WITHOUT_WALK && !warned.has(gate)) {
      const why = new Set<string>(gatesOf(minor)).has(gate)
        ? `the feature gate ${gate} is off; turn it on with --feature-gates`
        : `Skiff does not support the feature gate ${gate} in Kubernetes ${minorVersion(minor)}`;
      warn(`${path()}: dropped, because ${why}`);
    }
    warned.add(gate);
    return true;
  });
  // Gated fields are never at the top level.
  if (kept !== object) Object.assign(object, kept);
}
