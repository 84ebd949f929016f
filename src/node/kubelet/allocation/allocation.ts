import type { Container, Pod, ResourceRequirements, Volume } from '../../../kube/api/core/v1.gen.ts';
import { compareQuantities } from '../../../kube/schema/scalars/quantity.ts';
import { sameRequirements } from './amounts.ts';

/** A pod's allocated resources. Its spec may have changed since. */
export interface Allocation {
  readonly containers: ReadonlyMap<string, ResourceRequirements>;
  /** Pod-level resources, if any. */
  readonly pod: ResourceRequirements | undefined;
  /** The sizeLimit of each memory volume, or "0". Absent without such volumes, and in older checkpoints. */
  readonly sizeLimits?: Readonly<Record<string, string>> | undefined;
}

export function allocationOf({ spec }: Pod): Allocation {
  const containers = [...(spec.initContainers ?? []), ...spec.containers];
  const limits = (spec.volumes ?? []).flatMap(({ name, emptyDir }) =>
    emptyDir?.medium === 'Memory' ? [[name, emptyDir.sizeLimit ?? '0'] as const] : [],
  );
  return {
    containers: new Map(containers.map((c) => [c.name, c.resources ?? {}])),
    pod: spec.resources,
    ...(limits.length > 0 && { sizeLimits: Object.fromEntries(limits) }),
  };
}

/** The pod with its allocated resources; the same object if they equal its spec. */
export function withAllocation(pod: Pod, allocation: Allocation): Pod {
  const { spec } = pod;
  let changed = false;
  const granted = (container: Container): Container => {
    const resources = allocation.containers.get(container.name);
    if (!resources || sameRequirements(resources, container.resources)) return container;
    changed = true;
    return { ...container, resources };
  };
  const sized = (volume: Volume): Volume => {
    const { name, emptyDir } = volume;
    const sizeLimit = emptyDir?.medium === 'Memory' ? allocation.sizeLimits?.[name] : undefined;
    if (sizeLimit === undefined || compareQuantities(sizeLimit, emptyDir?.sizeLimit ?? '0') === 0) return volume;
    changed = true;
    return { ...volume, emptyDir: { ...emptyDir, sizeLimit } };
  };
  const volumes = allocation.sizeLimits && spec.volumes?.map(sized);
  const containers = spec.containers.map(granted);
  const initContainers = spec.initContainers?.map(granted);
  const { resources: _, ...rest } = spec;
  const whole = sameRequirements(spec.resources, allocation.pod) ? spec.resources : allocation.pod;
  if (!changed && whole === spec.resources) return pod;
  return {
    ...pod,
    spec: {
      ...rest,
      containers,
      ...(initContainers && { initContainers }),
      ...(volumes && { volumes }),
      ...(whole && { resources: whole }),
    },
  };
}

export const isAllocated = (pod: Pod, allocation: Allocation): boolean => withAllocation(pod, allocation) === pod;
