import { isOnByDefault } from '../../api/feature-gates.ts';
import type { KubeObject } from '../../api/machinery/resource.ts';
import { withoutGated } from '../../schema/gated-fields.ts';
import type { ObjectSchema } from '../../schema/model.ts';
import { type Minor, minorVersion } from '../../utils/kubernetes-version.ts';

/** Strategies drop the gated fields of earlier versions, each with its own quirks. */
const FIRST_MINOR: Minor = 37;

function gatesUsed(schema: ObjectSchema, object: KubeObject | undefined): ReadonlySet<string> {
  const used = new Set<string>();
  withoutGated(schema, object, (gate) => !used.add(gate));
  return used;
}

/**
 * Drops the fields whose gates are off, unless the old object uses the same gate, as Kubernetes does. Warns once for
 * each gate.
 */
export function dropGatedFields(
  schema: ObjectSchema,
  object: KubeObject,
  old: KubeObject | undefined,
  warn: (text: string) => void,
): void {
  const { minor } = schema;
  if (minor === undefined || minor < FIRST_MINOR) return;
  let used: ReadonlySet<string> | undefined;
  const warned = new Set<string>();
  const kept = withoutGated(schema, object, (gate, path) => {
    if (isOnByDefault(gate, minor)) return false;
    used ??= gatesUsed(schema, old);
    if (used.has(gate)) return false;
    if (!warned.has(gate))
      warn(
        `${path()}: dropped, because Skiff does not support the feature gate ${gate} in Kubernetes ${minorVersion(minor)}`,
      );
    warned.add(gate);
    return true;
  });
  // Gated fields are never at the top level.
  if (kept !== object) Object.assign(object, kept);
}
