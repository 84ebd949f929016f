import type { Node, Pod } from '../../../kube/api/core/v1.gen.ts';
import { withExtraResources } from '../../../kube/api/helpers/extra-resources.ts';
import { podTotals, quantityOf, type ResourceList } from '../../../kube/api/helpers/pod-resources.ts';
import { ApiError } from '../../../kube/api/machinery/errors.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { compareQuantities, quantityMilliValue, quantityValue } from '../../../kube/schema/scalars/quantity.ts';
import { baselineMinor } from '../../../lib/kubernetes-version.ts';
import { admissionForbidden, objectOf, oldObjectOf } from '../admission/readers.ts';
import type { AdmissionPlugin, AdmissionRequest } from '../interfaces/admission.ts';

/**
 * Rejects a resize that exceeds the node's allocatable resources.
 * https://kubernetes.io/docs/tasks/configure-pod-container/resize-container-resources/
 */
export function podResizeValidator(
  readers: { node(name: string): Node | undefined },
  minor = baselineMinor,
): AdmissionPlugin {
  return {
    name: 'PodResizeValidator',
    handles: (operation, group, resource, subresource) =>
      operation === 'UPDATE' && group === '' && resource === 'pods' && subresource === 'resize',
    validate(request) {
      const pod = objectOf<Pod>(request);
      const { nodeName } = pod.spec;
      if (!nodeName || pod.metadata.generation === oldObjectOf<Pod>(request).metadata.generation) return;
      const node = readers.node(nodeName);
      if (!node) throw admissionForbidden(request, `node ${quote(nodeName)} not found`);
      const os = node.metadata.labels?.['kubernetes.io/os'];
      if (os !== undefined && os !== 'linux')
        throw because(
          request,
          'UnsupportedPlatform',
          `pod resize is only supported on linux nodes, node ${quote(nodeName)} is ${quote(os)}`,
        );
      if (minor >= 38 && deepEqual(requestsOf(pod), requestsOf(oldObjectOf<Pod>(request)))) return;
      const short = missing(podTotals(withExtraResources(pod).spec, 'requests'), node.status?.allocatable ?? {});
      if (short.length > 0)
        throw because(request, 'NodeCapacity', `node didn't have enough allocatable resources: ${short.join('; ')}`);
    },
  };
}

const requestsOf = ({ spec }: Pod) =>
  [spec, ...spec.containers, ...(spec.initContainers ?? [])].map(({ resources }) => resources?.requests);

function missing(requests: ResourceList, allocatable: ResourceList): string[] {
  const short: string[] = [];
  const compare = (name: string, amount: (quantity: string) => bigint) => {
    const [asked, there] = [quantityOf(requests, name) ?? '0', quantityOf(allocatable, name) ?? '0'];
    if (compareQuantities(asked, there) > 0)
      short.push(`${name}, requested: ${amount(asked)}, allocatable: ${amount(there)}`);
  };
  compare('cpu', quantityMilliValue);
  compare('memory', quantityValue);
  return short;
}

function because(request: AdmissionRequest, reason: string, why: string): ApiError {
  const { status } = admissionForbidden(request, why);
  return new ApiError({
    ...status,
    details: { ...status.details, causes: [...(status.details?.causes ?? []), { reason }] },
  });
}
