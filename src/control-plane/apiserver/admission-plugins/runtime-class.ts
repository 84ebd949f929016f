import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { RuntimeClass } from '../../../kube/api/node/v1.gen.ts';
import { isGiven } from '../../../kube/api/validation/constraints.ts';
import { compareQuantities } from '../../../kube/schema/scalars/quantity.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import { type AdmissionReaders, admissionForbidden, mutableOf, objectOf } from '../admission/readers.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';
import { mergeTolerations } from './tolerations.ts';

/**
 * Applies a RuntimeClass's overhead and scheduling constraints to pods.
 * https://kubernetes.io/docs/concepts/containers/runtime-class/
 */
export function runtimeClass(readers: Pick<AdmissionReaders, 'runtimeClass'>, minor = baselineMinor): AdmissionPlugin {
  const classOf = (request: AdmissionRequest): RuntimeClass | undefined => {
    const name = objectOf<Pod>(request).spec.runtimeClassName;
    if (name === undefined || (name === '' && minor >= 38)) return undefined;
    const found = readers.runtimeClass(name);
    if (!found) throw admissionForbidden(request, `pod rejected: RuntimeClass "${name}" not found`);
    return found;
  };
  return {
    name: 'RuntimeClass',
    handles: (operation, group, resource, subresource) =>
      operation === 'CREATE' && group === '' && resource === 'pods' && subresource === '',

    admit(request) {
      const found = classOf(request);
      if (!found) return;
      const { spec } = mutableOf<Pod>(request);
      const fixed = found.overhead?.podFixed;
      if (fixed) {
        if (spec.overhead && !sameQuantities(spec.overhead, fixed))
          throw admissionForbidden(
            request,
            "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead",
          );
        spec.overhead = { ...fixed };
      }
      const { nodeSelector, tolerations } = found.scheduling ?? {};
      for (const [label, value] of Object.entries(nodeSelector ?? {})) {
        const own = spec.nodeSelector?.[label];
        if (own !== undefined && own !== value)
          throw admissionForbidden(
            request,
            `conflict: runtimeClass.scheduling.nodeSelector[${label}] = ${value}; pod.spec.nodeSelector[${label}] = ${own}`,
          );
        spec.nodeSelector = { ...spec.nodeSelector, [label]: value };
      }
      if (found.scheduling) spec.tolerations = mergeTolerations(spec.tolerations ?? [], tolerations ?? []);
      if (spec.tolerations?.length === 0) delete spec.tolerations;
    },

    validate(request) {
      const found = classOf(request);
      const { spec } = objectOf<Pod>(request);
      const { overhead = {} } = spec;
      if (minor >= 38 ? !spec.overhead : !isGiven(spec, 'overhead')) return;
      if (!found?.overhead?.podFixed)
        throw admissionForbidden(
          request,
          'pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead',
        );
      if (!sameQuantities(overhead, found.overhead.podFixed))
        throw admissionForbidden(request, "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead");
    },
  };
}

function sameQuantities(a: Readonly<Record<string, string>>, b: Readonly<Record<string, string>>): boolean {
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => {
      const [x, y] = [a[name], b[name]];
      return x !== undefined && y !== undefined && compareQuantities(x, y) === 0;
    })
  );
}
