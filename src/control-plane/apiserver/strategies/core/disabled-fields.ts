import type { Container, PodSpec, PodStatus, PodTemplateSpec } from '../../../../kube/api/core/v1.gen.ts';
import { isOnByDefault } from '../../../../kube/api/feature-gates.ts';
import type { Mutable } from '../../../../kube/api/machinery/resource.ts';
import type { StrategyContext } from '../../interfaces/strategy.ts';
import { dropImageVolumes, dropRestartRules } from './graduated-fields.ts';

type Gated = Pick<StrategyContext, 'gates' | 'minor'>;

/** Drops pod fields whose feature gate is off, unless the old object uses them. */
export function dropDisabledFields(spec: Mutable<PodSpec>, old: PodSpec | undefined, { gates, minor }: Gated): void {
  if (spec.schedulingGroup && !old?.schedulingGroup && !gates.has('GenericWorkload')) delete spec.schedulingGroup;
  if (spec.volumes && minor < 37) dropProjections(spec, old);
  if (!isOnByDefault('ContainerStopSignals', minor)) dropStopSignals(spec, old);
  if (!gates.has('ImageVolume')) dropImageVolumes(spec, old);
  if (!gates.has('ContainerRestartRules')) dropRestartRules(spec, old);
}

/** The same for a pod template. Validation reports a missing template. */
export function dropDisabledTemplateFields(
  template: Mutable<PodTemplateSpec> | undefined,
  old: PodTemplateSpec | undefined,
  context: Gated,
): void {
  if (template?.spec) dropDisabledFields(template.spec, old?.spec, context);
}

/** The same for a pod's status. */
export function dropDisabledStatus(status: Mutable<PodStatus>): void {
  delete status.nodeAllocatableResourceClaimStatuses;
  for (const list of [status.containerStatuses, status.initContainerStatuses, status.ephemeralContainerStatuses]) {
    for (const { volumeMounts } of list ?? []) for (const mount of volumeMounts ?? []) delete mount.volumeStatus;
  }
}

/** Both sources are stable from 1.37. */
function dropProjections(spec: Mutable<PodSpec>, old: PodSpec | undefined): void {
  let inUse: { readonly clusterTrustBundle: boolean; readonly podCertificate: boolean } | undefined;
  for (const { projected } of spec.volumes ?? []) {
    for (const source of projected?.sources ?? []) {
      if (!source.clusterTrustBundle && !source.podCertificate) continue;
      inUse ??= {
        clusterTrustBundle: projects(old, 'clusterTrustBundle'),
        podCertificate: projects(old, 'podCertificate'),
      };
      if (!inUse.clusterTrustBundle) delete source.clusterTrustBundle;
      if (!inUse.podCertificate) delete source.podCertificate;
    }
  }
}

const projects = (spec: PodSpec | undefined, source: 'clusterTrustBundle' | 'podCertificate'): boolean =>
  spec?.volumes?.some(({ projected }) => projected?.sources?.some((one) => one[source])) ?? false;

const kinds = ['containers', 'initContainers', 'ephemeralContainers'] as const;

function dropStopSignals(spec: Mutable<PodSpec>, old: PodSpec | undefined): void {
  for (const kind of kinds) {
    for (const container of spec[kind] ?? []) {
      const { lifecycle } = container as Mutable<Container>;
      if (lifecycle?.stopSignal === undefined) continue;
      if (old && kinds.some((one) => old[one]?.some((c) => c.lifecycle?.stopSignal !== undefined))) return;
      delete lifecycle.stopSignal;
      if (!lifecycle.postStart && !lifecycle.preStop) delete container.lifecycle;
    }
  }
}
