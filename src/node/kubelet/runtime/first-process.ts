// In a container with hostPID, /proc/1 is the node's first process, but the number 1 still names the host's.
import { constants } from 'node:os';
import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import type { AnyContainer } from '../../../kube/api/helpers/pod-containers.ts';
import { isJsonObject, parseLiterals } from '../../../kube/schema/json/json.ts';
import type { Mount } from '../../container-runtime/cri/types.ts';

/** A filter kills a process of any architecture that it does not list. */
const ARCHITECTURES: Readonly<Record<string, readonly string[]>> = {
  x64: ['SCMP_ARCH_X86_64', 'SCMP_ARCH_X86', 'SCMP_ARCH_X32'],
  arm64: ['SCMP_ARCH_AARCH64', 'SCMP_ARCH_ARM'],
};

/** Whether the container has the node's /proc, and may enter the namespaces of its process 1. */
export const mayEnterFirstProcess = (pod: Pod, container: AnyContainer, mounts: readonly Mount[]): boolean =>
  pod.spec.hostPID === true &&
  container.securityContext?.privileged === true &&
  mounts.some(({ containerPath, hostPath }) => containerPath === '/proc' && hostPath !== '/proc');

/**
 * Makes `pidfd_open(1)` fail as on an old kernel. Recent versions of `nsenter -t 1` then open /proc/1, instead of
 * entering the host's namespaces. A seccomp profile that the container has stays as it is.
 */
export function withoutPidfdOfHostInit(text: string): string {
  // The spec has 64-bit numbers.
  const spec = parseLiterals(text, JSON.rawJSON);
  if (!isJsonObject(spec) || !isJsonObject(spec.linux) || spec.linux.seccomp) return text;
  const rule = {
    names: ['pidfd_open'],
    args: [{ index: 0, op: 'SCMP_CMP_EQ', value: 1 }],
    action: 'SCMP_ACT_ERRNO',
    errnoRet: constants.errno.ENOSYS,
  };
  const seccomp = { defaultAction: 'SCMP_ACT_ALLOW', architectures: ARCHITECTURES[process.arch], syscalls: [rule] };
  return JSON.stringify({ ...spec, linux: { ...spec.linux, seccomp } });
}
