import type { ControllerRevision, StatefulSet } from '../../../kube/api/apps/v1.gen.ts';
import type { Pod, PodTemplateSpec } from '../../../kube/api/core/v1.gen.ts';
import type { Draft } from '../../../kube/api/machinery/resource.ts';
import { podFromTemplate } from '../shared/pod-control.ts';
import { REVISION_LABEL } from '../shared/revisions.ts';

const NAME_LABEL = 'statefulset.kubernetes.io/pod-name';
const INDEX_LABEL = 'apps.kubernetes.io/pod-index';

export const podNameOf = (set: StatefulSet, ordinal: number): string => `${set.metadata.name}-${ordinal}`;

/** The ordinal in the pod's name; -1 when it is not the name of a pod of this set. */
export function ordinalOf(set: StatefulSet, pod: Pod): number {
  const prefix = `${set.metadata.name}-`;
  const { name } = pod.metadata;
  const text = name.startsWith(prefix) ? name.slice(prefix.length) : '';
  return /^(0|[1-9]\d{0,9})$/.test(text) ? Number(text) : -1;
}

/** The first ordinal, and the one after the last. */
export function ordinalRange({ spec }: StatefulSet): { readonly start: number; readonly end: number } {
  const start = spec.ordinals?.start ?? 0;
  return { start, end: start + (spec.replicas ?? 1) };
}

export function isInRange(set: StatefulSet, ordinal: number): boolean {
  const { start, end } = ordinalRange(set);
  return ordinal >= start && ordinal < end;
}

export const claimName = (set: StatefulSet, template: string, ordinal: number): string =>
  `${template}-${podNameOf(set, ordinal)}`;

/** The keys of a set's claims, without "-ORDINAL". */
export const claimPrefixes = ({ metadata, spec }: StatefulSet): string[] =>
  (spec.volumeClaimTemplates ?? []).map(
    (template) => `${metadata.namespace}/${template.metadata.name}-${metadata.name}`,
  );

export const revisionOf = (pod: Pod): string => pod.metadata.labels?.[REVISION_LABEL] ?? '';

const identityLabels = (set: StatefulSet, ordinal: number) => ({
  [NAME_LABEL]: podNameOf(set, ordinal),
  [INDEX_LABEL]: String(ordinal),
});

/** The identity labels that an adopted pod lacks; undefined if it has them. */
export function missingLabels(set: StatefulSet, pod: Pod): Readonly<Record<string, string>> | undefined {
  const known = pod.metadata.labels?.[NAME_LABEL] === pod.metadata.name;
  return known ? undefined : identityLabels(set, ordinalOf(set, pod));
}

/**
 * Whether a new pod gets the current revision instead of the update revision: below the partition or, without one,
 * where the update has not reached its ordinal yet.
 */
export function usesCurrentRevision({ spec, status }: StatefulSet, ordinal: number): boolean {
  const { type, rollingUpdate } = spec.updateStrategy;
  if (type === 'OnDelete' || type === 'Recreate') return false;
  const held = rollingUpdate ? (rollingUpdate.partition ?? 0) : (status.currentReplicas ?? 0);
  return ordinal < (spec.ordinals?.start ?? 0) + held;
}

/** A pod with the name, hostname and volumes of its ordinal. */
export function newPod(
  set: StatefulSet,
  template: PodTemplateSpec,
  revision: ControllerRevision,
  ordinal: number,
): Draft<Pod> {
  const name = podNameOf(set, ordinal);
  const pod = podFromTemplate(template, set);
  const claims = (set.spec.volumeClaimTemplates ?? []).map(({ metadata }) => metadata.name);
  const replaced = new Set(claims);
  const volumes = [
    ...claims.map((claim) => ({ name: claim, persistentVolumeClaim: { claimName: claimName(set, claim, ordinal) } })),
    ...(template.spec.volumes ?? []).filter((volume) => !replaced.has(volume.name)),
  ];
  // Only the set's Service gives its pods a DNS name.
  const { subdomain: _, ...spec } = template.spec;
  const labels = {
    ...template.metadata.labels,
    ...identityLabels(set, ordinal),
    [REVISION_LABEL]: revision.metadata.name,
  };
  return {
    ...pod,
    metadata: { ...pod.metadata, name, labels },
    spec: {
      ...spec,
      hostname: name,
      ...(set.spec.serviceName && { subdomain: set.spec.serviceName }),
      ...(volumes.length > 0 && { volumes }),
    },
  };
}
