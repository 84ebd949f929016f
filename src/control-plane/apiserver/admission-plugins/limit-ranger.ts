import type { Container, LimitRange, PersistentVolumeClaim, Pod } from '../../../kube/api/core/v1.gen.ts';
import { claimViolations, podViolations } from '../../../kube/api/helpers/limit-ranges.ts';
import type { Mutable } from '../../../kube/api/machinery/resource.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import { type AdmissionReaders, admissionForbidden, mutableOf, objectOf, oldObjectOf } from '../admission/readers.ts';
import type { AdmissionPlugin } from '../interfaces/admission.ts';

const annotation = 'kubernetes.io/limit-ranger';

/**
 * Applies the default requests and limits of the namespace's LimitRanges, and enforces their bounds.
 * https://kubernetes.io/docs/concepts/policy/limit-range/
 */
export function limitRanger(readers: Pick<AdmissionReaders, 'limitRanges'>, minor = baselineMinor): AdmissionPlugin {
  return {
    name: 'LimitRanger',
    handles: (operation, group, resource, subresource) =>
      group === '' &&
      ((resource === 'pods' &&
        ((operation === 'CREATE' && subresource === '') || (operation === 'UPDATE' && subresource === 'resize'))) ||
        (resource === 'persistentvolumeclaims' &&
          subresource === '' &&
          (operation === 'CREATE' || operation === 'UPDATE'))),

    admit(request) {
      if (request.target.resource.data.kind !== 'Pod' || request.operation !== 'CREATE') return;
      for (const range of readers.limitRanges(request.target.namespace)) setDefaults(mutableOf<Pod>(request), range);
    },

    validate(request) {
      // An update must not be refused while finalizers are being removed.
      if (request.oldObject?.metadata.deletionTimestamp !== undefined) return;
      // From 1.38, an amount that an update leaves as it is may be out of range.
      const hasOld = minor >= 38 && request.oldObject !== undefined;
      for (const range of readers.limitRanges(request.target.namespace)) {
        const broken =
          request.target.resource.data.kind === 'Pod'
            ? podViolations(range, objectOf<Pod>(request).spec, hasOld ? oldObjectOf<Pod>(request).spec : undefined)
            : claimViolations(
                range,
                objectOf<PersistentVolumeClaim>(request),
                hasOld ? oldObjectOf<PersistentVolumeClaim>(request) : undefined,
              );
        const once = [...new Set(broken)];
        if (once.length)
          throw admissionForbidden(request, once.length === 1 ? (once[0] ?? '') : `[${once.join(', ')}]`);
      }
    },
  };
}

function setDefaults(pod: Mutable<Pod>, range: LimitRange): void {
  const requests: Record<string, string> = {};
  const limits: Record<string, string> = {};
  for (const item of range.spec.limits ?? []) {
    if (item.type !== 'Container') continue;
    Object.assign(requests, item.defaultRequest);
    Object.assign(limits, item.default);
  }
  const notes: string[] = [];
  const merge = (container: Mutable<Container>, what: string) => {
    // `resources` may be shared, so copy it instead of mutating.
    const resources = { ...container.resources };
    for (const [kind, defaults] of [
      ['requests', requests],
      ['limits', limits],
    ] as const) {
      const own: Record<string, string> = { ...resources[kind] };
      const set = Object.keys(defaults)
        .filter((name) => !Object.hasOwn(own, name))
        .sort();
      if (set.length === 0) continue;
      for (const name of set) own[name] = defaults[name] ?? '';
      resources[kind] = own;
      notes.push(`${set.join(', ')} ${kind.slice(0, -1)} for ${what} ${container.name}`);
    }
    container.resources = resources;
  };
  for (const container of pod.spec.containers) merge(container, 'container');
  for (const container of pod.spec.initContainers ?? []) merge(container, 'init container');
  if (notes.length)
    pod.metadata.annotations = {
      ...pod.metadata.annotations,
      [annotation]: `LimitRanger plugin set: ${notes.join('; ')}`,
    };
}
