import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import type { ContainerdOptions } from '../../container-runtime/containerd/containerd.ts';
import { hostHasSeLinux } from '../util/selinux.ts';

export interface RuntimeFlags extends Partial<Pick<ContainerdOptions, 'registries' | 'seLinux'>> {
  /** The node uses a runtime that Skiff did not start. */
  readonly isExternal: boolean;
}

/** Throws a ConfigurationError for flags with which a node cannot start. */
export function checkRuntimeFlags({ isExternal, registries, seLinux }: RuntimeFlags): void {
  const { registryMirror, insecureRegistry, registryCa } = registries ?? {};
  if (isExternal && (registryMirror?.length || insecureRegistry?.length || registryCa?.length))
    throw new ConfigurationError(
      'Registry flags cannot be combined with --container-runtime-endpoint: configure registries in that runtime.',
    );
  if (isExternal && seLinux)
    throw new ConfigurationError(
      '--selinux cannot be combined with --container-runtime-endpoint: enable it in that runtime.',
    );
  if (seLinux && !hostHasSeLinux())
    throw new ConfigurationError('--selinux: SELinux is not enabled on this host. Enable it, or remove the flag.');
}
