import type { Node, Pod } from '../../../kube/api/core/v1.gen.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { admissionForbidden, objectOf, oldObjectOf } from '../admission/readers.ts';
import type { AdmissionPlugin } from '../interfaces/admission.ts';

/** Node features, and the pod updates that need each. */
const features: readonly { readonly name: string; needs(pod: Pod, old: Pod): boolean }[] = [
  {
    name: 'InPlacePodLevelResourcesVerticalScaling',
    needs: ({ spec }, { spec: old }) => !deepEqual(spec.resources, old.resources),
  },
  {
    name: 'InPlacePodVerticalScalingInitContainers',
    needs: ({ spec }, { spec: old }) =>
      (old.initContainers ?? []).some(
        (container, i) =>
          container.restartPolicy !== 'Always' &&
          !deepEqual(container.resources ?? {}, spec.initContainers?.[i]?.resources ?? {}),
      ),
  },
  {
    name: 'InPlacePodVerticalScalingMemoryBackedVolumes',
    needs: ({ spec }, { spec: old }) => !deepEqual(spec.volumes, old.volumes),
  },
];

/** Rejects pod updates that need a feature that the node has not declared (KEP-5328). */
export function nodeDeclaredFeatureValidator(readers: { node(name: string): Node | undefined }): AdmissionPlugin {
  return {
    name: 'NodeDeclaredFeatureValidator',
    handles: (operation, group, resource, subresource) =>
      operation === 'UPDATE' && group === '' && resource === 'pods' && (subresource === '' || subresource === 'resize'),
    validate(request) {
      const [pod, old] = [objectOf<Pod>(request), oldObjectOf<Pod>(request)];
      const { nodeName } = pod.spec;
      if (!nodeName || pod.metadata.generation === old.metadata.generation) return;
      const needed = features.filter(({ needs }) => needs(pod, old)).map(({ name }) => name);
      if (needed.length === 0) return;
      const node = readers.node(nodeName);
      if (!node) throw admissionForbidden(request, `node ${quote(nodeName)} not found`);
      const missing = needed.filter((name) => !node.status?.declaredFeatures?.includes(name)).sort();
      if (missing.length > 0)
        throw admissionForbidden(
          request,
          `pod update requires features ${missing.join(', ')} which are not available on node ${quote(nodeName)}`,
        );
    },
  };
}
