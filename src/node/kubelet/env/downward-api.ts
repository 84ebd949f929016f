import type { Pod, ResourceFieldSelector } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { quantityMilliValue, quantityValue } from '../../../kube/schema/scalars/quantity.ts';
import { containerSpec } from '../container/pod.ts';

/** The node's allocatable resources: the fallback for a container's missing limits. */
export interface NodeAllocatable {
  readonly cpu: string;
  readonly memory: string;
  readonly ephemeralStorage: string;
}

const subscript = /^(metadata\.(?:labels|annotations))\['(.*)'\]$/s;

/**
 * The value of a metadata field for the downward API; undefined for any other field.
 * https://kubernetes.io/docs/concepts/workloads/pods/downward-api/
 */
export function metadataField(pod: Pod, fieldPath: string): string | undefined {
  const { name, namespace = '', uid = '', labels = {}, annotations = {} } = pod.metadata;
  const [, map, key = ''] = subscript.exec(fieldPath) ?? [];
  const entries = map === 'metadata.labels' ? labels : annotations;
  if (map) return Object.hasOwn(entries, key) ? entries[key] : '';
  switch (fieldPath) {
    case 'metadata.name':
      return name;
    case 'metadata.namespace':
      return namespace;
    case 'metadata.uid':
      return uid;
    case 'metadata.labels':
      return formatMap(labels);
    case 'metadata.annotations':
      return formatMap(annotations);
    default:
      return undefined;
  }
}

/** A line `key="value"` for each entry, in the order of the keys. */
function formatMap(map: Readonly<Record<string, string>>): string {
  return Object.keys(map)
    .sort()
    .map((key) => `${key}=${quote(map[key] ?? '')}`)
    .join('\n');
}

/**
 * A container's request or limit in units of the divisor, rounded up. A missing limit falls back to the pod's, then to
 * the node's allocatable. Throws with Kubernetes' messages.
 */
export function resourceField(
  pod: Pod,
  container: AnyContainer | undefined,
  selector: ResourceFieldSelector,
  allocatable: NodeAllocatable,
): string {
  const { containerName, resource } = selector;
  const of = containerName ? containerSpec(pod, containerName) : container;
  if (!of) throw new Error(`container ${containerName ?? ''} not found`);
  const [kind, name] =
    /^(limits|requests)\.(cpu|memory|ephemeral-storage|hugepages-.+)$/.exec(resource)?.slice(1) ?? [];
  if (!kind || !name) throw new Error(`unsupported container resource : ${resource}`);
  const own = of.resources?.[kind as 'limits' | 'requests']?.[name];
  const ofAll = kind === 'limits' ? ofNode(allocatable, name) : undefined;
  const candidates = ofAll === undefined ? [own] : [own, pod.spec.resources?.limits?.[name], ofAll];
  const value = candidates.find((one) => one !== undefined && quantityMilliValue(one) !== 0n) ?? '0';
  const units = name === 'cpu' ? quantityMilliValue : quantityValue;
  const divisor = selector.divisor && quantityMilliValue(selector.divisor) !== 0n ? selector.divisor : '1';
  const [amount, by] = [units(value), units(divisor)];
  return String((amount + by - 1n) / by);
}

function ofNode(allocatable: NodeAllocatable, name: string): string | undefined {
  if (name === 'cpu') return allocatable.cpu;
  if (name === 'memory') return allocatable.memory;
  return name === 'ephemeral-storage' ? allocatable.ephemeralStorage : undefined;
}
