/** Pod fields that the API accepts and this node cannot honour. Pure; docs/nodes.md has the same list for users. */
import type { Pod, SELinuxOptions } from '../../api/core/v1.gen.ts';
import { type AnyContainer, allContainers } from '../../api/pod-containers.ts';
import { quote } from '../../schema/quote.ts';
import type { AdmissionFailure } from '../allocation/admission.ts';
import { appArmorProfile } from '../container/pod.ts';
import type { NodeSupport } from './node-support.ts';
import { forbiddenSysctl } from './sysctls.ts';

const unsupported = (feature: string, field: string, remedy = 'remove it to run without'): AdmissionFailure => ({
  reason: `${feature}NotSupported`,
  message: `${field} is not supported on this node; ${remedy}`,
});

const BANDWIDTH = ['kubernetes.io/ingress-bandwidth', 'kubernetes.io/egress-bandwidth'];

/** Why no container of the pod may start. Ephemeral containers do not count: they are refused one by one. */
export function checkPodSupport(pod: Pod, node: NodeSupport): AdmissionFailure | undefined {
  const { containers, hostUsers, initContainers = [], resourceClaims, securityContext, volumes } = pod.spec;
  const sysctl = forbiddenSysctl(pod, node.sysctls);
  if (sysctl) return { reason: 'SysctlForbidden', message: sysctl };
  if (hostUsers === false) return unsupported('UserNamespaces', 'hostUsers: false');
  if (securityContext?.supplementalGroupsPolicy === 'Strict')
    return unsupported('SupplementalGroupsPolicy', 'SupplementalGroupsPolicy=Strict', 'use Merge');
  if (resourceClaims?.length || pod.status.extendedResourceClaimStatus)
    return unsupported('ResourceClaims', 'preparing the devices of resourceClaims', 'mount the device with hostPath');
  const medium = volumes?.map((v) => v.emptyDir?.medium).find((one) => one && one !== 'Memory');
  if (medium) return unsupported('EmptyDirMedium', `emptyDir.medium ${quote(medium)}`, 'use Memory or the default');
  const bandwidth = BANDWIDTH.find((key) => pod.metadata.annotations?.[key] !== undefined);
  if (bandwidth) return unsupported('Bandwidth', `the annotation ${bandwidth}`);
  return [...initContainers, ...containers].map((c) => checkContainerSupport(pod, c, node)).find(Boolean);
}

export function checkContainerSupport(
  pod: Pod,
  container: AnyContainer,
  node: NodeSupport,
): AdmissionFailure | undefined {
  const of = (field: string) => `${field} of container ${quote(container.name)}`;
  const profile = appArmorProfile(pod, container)?.type ?? 'Unconfined';
  if (profile !== 'Unconfined' && node.whyNoAppArmor)
    return {
      reason: 'AppArmor',
      message: `Cannot enforce AppArmor: ${node.whyNoAppArmor}, or remove ${of('the profile')}`,
    };
  if (needsSeLinux(seLinuxOptions(pod, container), node)) return unsupported('SELinux', of('seLinuxOptions'));
  if (container.volumeMounts?.some((mount) => mount.recursiveReadOnly === 'Enabled'))
    return unsupported('RecursiveReadOnly', of('recursiveReadOnly: Enabled'), 'use IfPossible');
  if (container.lifecycle?.stopSignal)
    return unsupported('StopSignal', of('lifecycle.stopSignal'), 'set STOPSIGNAL in the image');
  return undefined;
}

/** What has no effect, but does not keep the pod from running. */
export function podWarning(pod: Pod): AdmissionFailure | undefined {
  const hasLevel = allContainers(pod).some((container) => seLinuxOptions(pod, container).level);
  if (!hasLevel && !pod.spec.securityContext?.seLinuxChangePolicy) return undefined;
  const message = 'seLinuxOptions.level and seLinuxChangePolicy have no effect: this node applies no SELinux labels';
  return { reason: 'SELinuxNotApplied', message };
}

const seLinuxOptions = (pod: Pod, container: AnyContainer): SELinuxOptions =>
  container.securityContext?.seLinuxOptions ?? pod.spec.securityContext?.seLinuxOptions ?? {};

/** Kubernetes' conformance tests set a level and must run on hosts without SELinux. */
function needsSeLinux({ level, role, type, user }: SELinuxOptions, node: NodeSupport): boolean {
  if (type === 'spc_t' || type === 'unconfined_t') return false;
  return Boolean(user || role || type || (level && node.seLinux));
}
