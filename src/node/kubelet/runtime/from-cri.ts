// Converts CRI's sandboxes and containers to the kubelet's runtime state.
import { CONTROL_PREFIX } from '../../../kube/api/contracts/container-control.ts';
import { jsonParse } from '../../../lib/json-parse.ts';
import { familyOf, type IPFamily } from '../../../lib/net/ip.ts';
import { annotations, labels } from '../../container-runtime/cri/labels.ts';
import type { Container, ContainerStatus, PodSandbox, PodSandboxStatus } from '../../container-runtime/cri/types.ts';
import { milliCpuOfQuota, milliCpuOfShares } from '../cgroups/resources.ts';
import { readStopAnnotations } from '../container/recorded-pod.ts';
import type { RuntimeContainer, RuntimeContainerState, RuntimePod, RuntimeSandbox } from '../container/state.ts';
import { terminationMessage } from './termination-message.ts';

export const containerStates: Readonly<Record<Container['state'], RuntimeContainerState>> = {
  CONTAINER_CREATED: 'created',
  CONTAINER_RUNNING: 'running',
  CONTAINER_EXITED: 'exited',
  CONTAINER_UNKNOWN: 'unknown',
};

/** By attempt first, like sandboxes: the clock may have been set back between two of them. */
export const newestContainersFirst = (containers: readonly RuntimeContainer[]): RuntimeContainer[] =>
  containers.toSorted((a, b) => b.restartCount - a.restartCount || b.createdAt - a.createdAt);

/** `member` is any of the pod's sandboxes and containers. */
export function podOf(
  uid: string,
  member: PodSandbox | Container,
  sandboxes: readonly RuntimeSandbox[],
  containers: readonly RuntimeContainer[],
): RuntimePod {
  return {
    uid,
    namespace: member.labels[labels.podNamespace] ?? '',
    name: member.labels[labels.podName] ?? '',
    sandboxes: sandboxes.toSorted((a, b) => b.attempt - a.attempt || b.createdAt - a.createdAt),
    containers: newestContainersFirst(containers),
  };
}

function controlledContainers(given: PodSandbox['annotations']): string[] | undefined {
  const keys = Object.keys(given).filter((key) => key.startsWith(CONTROL_PREFIX));
  return keys.length > 0 ? keys.map((key) => key.slice(CONTROL_PREFIX.length)) : undefined;
}

export const sandboxOf = (sandbox: PodSandbox, ips: readonly string[]): RuntimeSandbox => ({
  id: sandbox.id,
  attempt: sandbox.metadata.attempt,
  ready: sandbox.state === 'SANDBOX_READY',
  handler: sandbox.annotations[annotations.runtimeHandler],
  controlled: controlledContainers(sandbox.annotations),
  createdAt: milliseconds(sandbox.createdAt),
  ips,
});

export function addressesOf({ network }: PodSandboxStatus, primaryFamily: IPFamily = 'IPv4'): string[] {
  const ips = network?.ip ? [network.ip, ...network.additionalIps.map((a) => a.ip)] : [];
  // The runtime may put IPv4 first whatever the cluster's primary family is.
  const rank = (ip: string) => Number(familyOf(ip) !== primaryFamily);
  return ips.sort((a, b) => rank(a) - rank(b));
}

export async function containerOf(status: ContainerStatus, sandboxId: string): Promise<RuntimeContainer> {
  const state = containerStates[status.state];
  const grace = status.annotations[annotations.terminationGracePeriod];
  const resources = resourcesOf(status);
  return {
    id: status.id,
    name: status.labels[labels.containerName] ?? status.metadata.name,
    sandboxId,
    state,
    restartCount: Number(status.annotations[annotations.restartCount] ?? 0),
    hash: status.annotations[annotations.hash] ?? '',
    createdAt: milliseconds(status.createdAt),
    startedAt: milliseconds(status.startedAt),
    finishedAt: milliseconds(status.finishedAt),
    exitCode: status.exitCode,
    reason: status.reason,
    message: state === 'exited' ? await terminationMessage(status) : status.message,
    image: status.image.image,
    imageId: status.imageRef,
    logPath: status.logPath,
    terminationLog: status.annotations[annotations.terminationMessageFile],
    stopSignal: status.annotations[annotations.stopSignal],
    logLimit: status.annotations[annotations.logLimit],
    graceSeconds: grace === undefined ? undefined : Number(grace),
    ...readStopAnnotations(status.annotations),
    ...(resources && { resources }),
    ...isolationOf(status),
  };
}

function resourcesOf({ resources }: ContainerStatus): RuntimeContainer['resources'] {
  if (!resources?.linux) return undefined;
  const { cpuPeriod, cpuQuota, cpuShares, memoryLimitInBytes } = resources.linux;
  const cpuRequest = milliCpuOfShares(Number(cpuShares)) || undefined;
  const cpuLimit = milliCpuOfQuota(Number(cpuQuota), Number(cpuPeriod)) || undefined;
  const memoryLimit = Number(memoryLimitInBytes) || undefined;
  return cpuRequest || cpuLimit || memoryLimit ? { cpuRequest, cpuLimit, memoryLimit } : undefined;
}

function isolationOf(status: ContainerStatus): Pick<RuntimeContainer, 'user' | 'recursiveReadOnly'> {
  const { mounts, user } = status;
  const edited: string[] = jsonParse(status.annotations[annotations.recursiveReadOnly] ?? '[]');
  const recursiveReadOnly = [
    ...mounts.filter((mount) => mount.recursiveReadOnly).map((mount) => mount.containerPath),
    ...edited,
  ];
  if (!user?.linux) return { recursiveReadOnly };
  const { uid, gid, supplementalGroups } = user.linux;
  const groups = supplementalGroups.length > 0 && { supplementalGroups: supplementalGroups.map(Number) };
  return { recursiveReadOnly, user: { linux: { uid: Number(uid), gid: Number(gid), ...groups } } };
}

function milliseconds(nanoseconds: string): number {
  return Number(BigInt(nanoseconds || '0') / 1_000_000n);
}
