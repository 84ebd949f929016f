import type { Pod } from '../../../kube/api/core/v1.gen.ts';
import { handlerSupports } from '../../container-runtime/cri/features.ts';
import type { IdMapping, Mount } from '../../container-runtime/cri/types.ts';
import { podUid } from '../container/pod.ts';
import type { NodeSupport } from '../support/node-support.ts';
import type { ContainerMount } from '../volumes/types.ts';
import { type RecursionSupport, recursionOf } from './recursive-read-only.ts';
import type { UserNamespaces } from './user-namespaces.ts';

/** How this node isolates one pod, beyond what the pod's spec says. */
export interface PodIsolation extends RecursionSupport {
  /** Set for `hostUsers: false`. */
  readonly idMapping: IdMapping | undefined;
  /** Containers get SELinux labels. */
  readonly seLinux: boolean;
  /** Localhost seccomp profiles are named relative to it. */
  readonly seccompDir: string;
  /** Containers without a seccomp profile get RuntimeDefault. */
  readonly seccompDefault: boolean;
  /** Masked in addition to the paths that every node has. */
  readonly maskedHostPaths: readonly string[];
}

export interface IsolationOptions extends Pick<PodIsolation, 'seccompDir' | 'seccompDefault' | 'maskedHostPaths'> {
  readonly support: NodeSupport;
  readonly userNamespaces: Pick<UserNamespaces, 'mapping'>;
  readonly allowUserNamespaces?: () => Promise<void>;
}

export async function podIsolation(options: IsolationOptions, pod: Pod, handler: string): Promise<PodIsolation> {
  const { support, userNamespaces, seccompDir, seccompDefault, maskedHostPaths } = options;
  const isUserNamespaced = pod.spec.hostUsers === false;
  // The start gate lets a pod pass while its RuntimeClass is unknown.
  if (isUserNamespaced && !handlerSupports(support.runtime, handler, 'userNamespaces'))
    throw new Error(`the runtime handler "${handler}" does not support user namespaces`);
  if (isUserNamespaced) await options.allowUserNamespaces?.();
  return {
    idMapping: isUserNamespaced ? await userNamespaces.mapping(podUid(pod)) : undefined,
    recursiveReadOnly: handlerSupports(support.runtime, handler, 'recursiveReadOnlyMounts'),
    needsRroOption: support.runtime.needsRroOption,
    seLinux: support.seLinux === 'applied',
    seccompDir,
    seccompDefault,
    maskedHostPaths,
  };
}

/** In a user namespace, an idmapped mount shows files with the owners that they have on the host. */
export function criMount(mount: ContainerMount, isolation: PodIsolation): Mount {
  const { idMapping, seLinux } = isolation;
  const { recursiveReadOnly: _mode, hasSubmounts: _hasSubmounts, relabel, keepsHostIds, ...rest } = mount;
  return {
    ...rest,
    ...(recursionOf(mount, isolation) === 'CRI' && { recursiveReadOnly: true }),
    ...(seLinux && relabel && { selinuxRelabel: true }),
    ...(idMapping && !keepsHostIds && { uidMappings: [idMapping], gidMappings: [idMapping] }),
  };
}
