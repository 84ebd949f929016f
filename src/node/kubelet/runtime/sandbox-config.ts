import { join } from 'node:path';
import type { Pod, SeccompProfile } from '../../../kube/api/core/v1.gen.ts';
import { isSidecar } from '../../../kube/api/helpers/pod-containers.ts';
import { podTotals } from '../../../kube/api/helpers/pod-resources.ts';
import { quantityMillis, quantityUnits } from '../../../kube/schema/scalars/quantity.ts';
import { annotations, podLabels } from '../../container-runtime/cri/labels.ts';
import type {
  IdMapping,
  LinuxContainerResources,
  NamespaceOption,
  PodSandboxConfig,
  SecurityProfile,
} from '../../container-runtime/cri/types.ts';
import { cpuQuota, cpuShares } from '../cgroups/resources.ts';
import { podUid } from '../container/pod.ts';
import { ContainerConfigError } from '../env/types.ts';
import { podSysctls } from '../support/sysctls.ts';
import { type DnsSettings, dnsConfig } from './dns.ts';
import { podHostname } from './hosts-file.ts';
import type { PodIsolation } from './isolation.ts';

/** The kernel's limit for a hostname. */
const MAX_FQDN = 64;

type Amounts = Readonly<Record<string, string>>;

export interface SandboxSettings extends DnsSettings {
  readonly logDir: string;
  readonly defaultSysctls?: Readonly<Record<string, string>>;
}

/** `<logDir>/<namespace>_<name>_<uid>`: where the logs of a pod's containers are. */
export function podLogDir(
  logDir: string,
  { metadata }: { readonly metadata: Pick<Pod['metadata'], 'namespace' | 'name' | 'uid'> },
): string {
  return join(logDir, `${metadata.namespace}_${metadata.name}_${metadata.uid}`);
}

/** The agent reads these back as its own record of the sandbox, so a pod must not supply them. */
const withoutAgentKeys = (given: Pod['metadata']['annotations'] = {}) =>
  Object.fromEntries(
    Object.entries(given).filter(([key]) => key !== annotations.hostIds && key !== annotations.runtimeHandler),
  );

/** Builds a sandbox's CRI configuration. */
export async function sandboxConfig(
  pod: Pod,
  attempt: number,
  cgroupParent: string,
  settings: SandboxSettings,
  { idMapping }: Pick<PodIsolation, 'idMapping'>,
): Promise<PodSandboxConfig> {
  const { securityContext: security = {}, hostNetwork, containers, initContainers = [] } = pod.spec;
  const privileged = [...containers, ...initContainers].some((c) => c.securityContext?.privileged);
  const { hostname, domain } = podHostname(pod, settings.clusterDomain);
  const fqdn = pod.spec.setHostnameAsFQDN && domain ? `${hostname}.${domain}` : hostname;
  if (!hostNetwork && fqdn !== hostname && fqdn.length > MAX_FQDN)
    throw new Error(
      `failed to construct FQDN from pod hostname and cluster domain, FQDN ${fqdn} is too long (${MAX_FQDN} characters is the max, ${fqdn.length} characters requested)`,
    );
  const uid = podUid(pod);
  const { overhead, ...withoutOverhead } = pod.spec;
  return {
    metadata: { name: pod.metadata.name, namespace: pod.metadata.namespace ?? '', uid, attempt },
    // A hostNetwork pod shares the host's hostname, which must not be set.
    hostname: hostNetwork ? '' : fqdn,
    logDirectory: podLogDir(settings.logDir, pod),
    dnsConfig: await dnsConfig(pod, settings),
    portMappings: hostNetwork
      ? []
      : [...containers, ...initContainers.filter(isSidecar)].flatMap((container) =>
          (container.ports ?? [])
            .filter((port) => port.hostPort)
            .map((port) => ({
              protocol: port.protocol ?? 'TCP',
              containerPort: port.containerPort,
              hostPort: port.hostPort ?? 0,
              hostIp: port.hostIP ?? '',
            })),
        ),
    labels: { ...pod.metadata.labels, ...podLabels(pod) },
    annotations: {
      ...withoutAgentKeys(pod.metadata.annotations),
      ...(idMapping && { [annotations.hostIds]: `${idMapping.hostId} ${idMapping.length}` }),
    },
    linux: {
      cgroupParent,
      securityContext: {
        namespaceOptions: namespaceOptions(pod, idMapping),
        ...(security.runAsUser !== undefined && { runAsUser: { value: security.runAsUser } }),
        // containerd refuses a sandbox with a group and no user.
        ...(security.runAsUser !== undefined &&
          security.runAsGroup !== undefined && { runAsGroup: { value: security.runAsGroup } }),
        supplementalGroups: podGroups(pod),
        supplementalGroupsPolicy: security.supplementalGroupsPolicy,
        selinuxOptions: security.seLinuxOptions,
        privileged,
        seccomp: { profileType: 'RuntimeDefault' },
      },
      resources: sandboxResources(podTotals(withoutOverhead, 'requests'), podTotals(withoutOverhead, 'limits')),
      overhead: overhead ? sandboxResources(overhead, overhead) : {},
      sysctls: podSysctls(pod, settings.defaultSysctls),
    },
  };
}

/** Runtimes such as Kata size a virtual machine by these. Unlike in the pod's cgroup, a limit need not be on every container. */
function sandboxResources(requests: Amounts, limits: Amounts): LinuxContainerResources {
  const cpuLimit = quantityMillis(limits.cpu);
  const { quota, period } = cpuQuota(cpuLimit);
  return {
    cpuShares: cpuShares(requests.cpu === undefined ? cpuLimit : quantityMillis(requests.cpu)),
    ...(cpuLimit > 0 && { cpuQuota: quota, cpuPeriod: period }),
    memoryLimitInBytes: quantityUnits(limits.memory),
  };
}

/** `targetId` is the container whose processes an ephemeral container shares. */
export function namespaceOptions(pod: Pod, idMapping: IdMapping | undefined, targetId?: string): NamespaceOption {
  const { hostNetwork, hostPID, hostIPC, shareProcessNamespace } = pod.spec;
  const pid = hostPID ? 'NODE' : shareProcessNamespace ? 'POD' : targetId ? 'TARGET' : 'CONTAINER';
  return {
    network: hostNetwork ? 'NODE' : 'POD',
    ipc: hostIPC ? 'NODE' : 'POD',
    pid,
    ...(pid === 'TARGET' && { targetId }),
    ...(idMapping && { usernsOptions: { mode: 'POD', uids: [idMapping], gids: [idMapping] } }),
  };
}

/** The supplemental groups of all of a pod's processes. */
export function podGroups(pod: Pod): number[] {
  const { fsGroup, supplementalGroups = [] } = pod.spec.securityContext ?? {};
  return fsGroup === undefined ? [...supplementalGroups] : [fsGroup, ...supplementalGroups];
}

export function seccompProfile(
  profile: SeccompProfile | undefined,
  { seccompDir, seccompDefault }: PodIsolation,
): SecurityProfile {
  if (!profile) return { profileType: seccompDefault ? 'RuntimeDefault' : 'Unconfined' };
  if (profile.type !== 'Localhost') return { profileType: profile.type };
  if (!profile.localhostProfile)
    throw new ContainerConfigError('localhostProfile must be set if seccompProfile type is Localhost');
  return { profileType: 'Localhost', localhostRef: join(seccompDir, profile.localhostProfile) };
}
