import { existsSync } from 'node:fs';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';

export const hostHasSeLinux = (): boolean => existsSync('/sys/fs/selinux/enforce');

export function requireSeLinux(): void {
  if (!hostHasSeLinux())
    throw new ConfigurationError('--selinux: SELinux is not enabled on this host. Enable it, or remove the flag.');
}
