import {
  logLimitAnnotation,
  signalNumber,
  stopSignalAnnotation,
} from '../../../kube/api/contracts/container-options.ts';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { imageUserAnnotation } from '../../../kube/api/machinery/annotations.ts';
import { annotations, containerHash, labels, podLabels } from '../../container-runtime/cri/labels.ts';
import type { ContainerConfig, Image } from '../../container-runtime/cri/types.ts';
import { appArmorProfile } from '../container/pod.ts';
import { stopAnnotations } from '../container/recorded-pod.ts';
import { ContainerConfigError } from '../env/types.ts';
import { expand } from '../util/expand.ts';
import { containerPath } from '../volumes/container-mounts.ts';
import type { ContainerDevice, ContainerMount } from '../volumes/types.ts';
import { linuxResources, type NodeMemory } from './container-resources.ts';
import { criMount, type PodIsolation } from './isolation.ts';
import { verifyNonRoot } from './non-root.ts';
import { namespaceOptions, podGroups, seccompProfile } from './sandbox-config.ts';
import { stopSignalOf } from './stop-signal.ts';

export interface ContainerInput {
  readonly pod: Pod;
  readonly container: AnyContainer;
  readonly restartCount: number;
  readonly image: Image;
  readonly env: ReadonlyMap<string, string>;
  readonly mounts: readonly ContainerMount[];
  readonly devices: readonly ContainerDevice[];
  readonly volumeGroups: readonly number[];
  readonly memory: NodeMemory;
  readonly isolation: PodIsolation;
  /** File on the node that is mounted for the container's termination message. */
  readonly terminationMessageFile: string | undefined;
  /** The container whose processes an ephemeral container sees. */
  readonly targetId: string | undefined;
}

/** https://kubernetes.io/docs/concepts/security/linux-kernel-security-constraints/ */
const MASKED_PATHS = [
  '/proc/asound',
  '/proc/acpi',
  '/proc/interrupts',
  '/proc/kcore',
  '/proc/keys',
  '/proc/latency_stats',
  '/proc/timer_list',
  '/proc/timer_stats',
  '/proc/sched_debug',
  '/proc/scsi',
  '/sys/firmware',
  '/sys/devices/virtual/powercap',
];
const READONLY_PATHS = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];

/** `<container>/<restarts>.log`, within the pod's directory of logs. */
function logPath(container: string, restartCount: number): string {
  return `${container}/${restartCount}.log`;
}

/** The mount of a file that the kubelet writes for the pod. */
export function podFileMount(hostPath: string, mountPath: string): ContainerMount {
  return {
    hostPath,
    containerPath: containerPath({ mountPath }),
    readonly: false,
    propagation: 'PROPAGATION_PRIVATE',
    relabel: true,
  };
}

/** Builds a container's CRI configuration. Throws ContainerConfigError if the spec cannot be satisfied. */
export function containerConfig(input: ContainerInput): ContainerConfig {
  const { pod, container, restartCount, image, env } = input;
  const messagePath = container.terminationMessagePath || '/dev/termination-log';
  const grace = pod.spec.terminationGracePeriodSeconds;
  const messageMount = input.terminationMessageFile ? [podFileMount(input.terminationMessageFile, messagePath)] : [];
  const text = (value: string) => expand(value, env);
  return {
    metadata: { name: container.name, attempt: restartCount },
    // By ID, in case the tag moves meanwhile.
    image: { image: image.id, userSpecifiedImage: container.image },
    command: (container.command ?? []).map(text),
    args: (container.args ?? []).map(text),
    workingDir: container.workingDir ?? '',
    envs: [...env].map(([key, value]) => ({ key, value: Buffer.from(value) })),
    mounts: [...input.mounts, ...messageMount].map((mount) => criMount(mount, input.isolation)),
    devices: input.devices,
    labels: { ...podLabels(pod), [labels.containerName]: container.name },
    annotations: {
      [annotations.hash]: containerHash(container),
      [annotations.restartCount]: String(restartCount),
      [annotations.terminationMessagePath]: messagePath,
      [annotations.terminationMessagePolicy]: container.terminationMessagePolicy ?? 'File',
      ...(grace !== undefined && { [annotations.terminationGracePeriod]: String(grace) }),
      ...(input.terminationMessageFile && { [annotations.terminationMessageFile]: input.terminationMessageFile }),
      ...optionAnnotations(pod, container),
      ...stopAnnotations(pod, container),
    },
    logPath: logPath(container.name, restartCount),
    stdin: container.stdin ?? false,
    stdinOnce: container.stdinOnce ?? false,
    tty: container.tty ?? false,
    linux: {
      resources: linuxResources(pod, container, input.memory),
      securityContext: securityContext(withAnnotatedUser(input)),
    },
  };
}

/** Copied to the container for log rotation and for `drainAll`, which do not have the pod. */
function optionAnnotations(pod: Pod, container: AnyContainer): Record<string, string> {
  const { name } = container;
  const [signalKey, logKey] = [stopSignalAnnotation(name), logLimitAnnotation(name)];
  const [signal, log] = [stopSignalOf(pod, container), pod.metadata.annotations?.[logKey]];
  if (signal !== undefined && signalNumber(signal) === undefined)
    throw new ContainerConfigError(`the annotation ${signalKey} must be a signal, such as SIGINT`);
  if (log !== undefined && !/^([1-9]\d*)?:([1-9]\d*)?$/.test(log))
    throw new ContainerConfigError(`the annotation ${logKey} must be BYTES:FILES, such as "1048576:3"`);
  return { ...(signal && { [annotations.stopSignal]: signal }), ...(log && { [annotations.logLimit]: log }) };
}

/** The runtime looks names up in the image. `runAsUser` and `runAsNonRoot` apply as they do to any image's user. */
function withAnnotatedUser(input: ContainerInput): ContainerInput {
  const username = input.pod.metadata.annotations?.[imageUserAnnotation(input.container.name)];
  return username ? { ...input, image: { ...input.image, uid: null, username } } : input;
}

function securityContext(input: ContainerInput): ContainerConfig['linux']['securityContext'] {
  const { pod, container, image } = input;
  const own = container.securityContext ?? {};
  const shared = pod.spec.securityContext ?? {};
  const privileged = own.privileged ?? false;
  const user = own.runAsUser ?? shared.runAsUser;
  const group = own.runAsGroup ?? shared.runAsGroup;
  const imageUser = image.uid ? Number(image.uid.value) : undefined;
  verifyNonRoot(pod, container, { uid: imageUser, username: image.username });
  const unmasked = privileged || own.procMount === 'Unmasked';
  const appArmor = appArmorProfile(pod, container);
  const runAs =
    user !== undefined
      ? { runAsUser: { value: user } }
      : imageUser !== undefined
        ? { runAsUser: { value: imageUser } }
        : image.username
          ? { runAsUsername: image.username }
          : { runAsUser: { value: 0 } };
  return {
    capabilities: {
      addCapabilities: [...(own.capabilities?.add ?? [])],
      dropCapabilities: [...(own.capabilities?.drop ?? [])],
    },
    privileged,
    namespaceOptions: namespaceOptions(pod, input.isolation.idMapping, input.targetId),
    ...runAs,
    ...(group !== undefined && { runAsGroup: { value: group } }),
    readonlyRootfs: own.readOnlyRootFilesystem ?? false,
    supplementalGroups: [...new Set([...podGroups(pod), ...input.volumeGroups])],
    supplementalGroupsPolicy: shared.supplementalGroupsPolicy,
    selinuxOptions: own.seLinuxOptions ?? shared.seLinuxOptions,
    noNewPrivs: own.allowPrivilegeEscalation === false,
    maskedPaths: unmasked ? [] : [...MASKED_PATHS, ...input.isolation.maskedHostPaths],
    readonlyPaths: unmasked ? [] : READONLY_PATHS,
    seccomp: privileged
      ? { profileType: 'Unconfined' }
      : seccompProfile(own.seccompProfile ?? shared.seccompProfile, input.isolation),
    ...(appArmor && { apparmor: { profileType: appArmor.type, localhostRef: appArmor.localhostProfile } }),
  };
}
