import { existsSync, readFileSync } from 'node:fs';
import { hasCapability } from '../../../lib/process/capabilities.ts';

export const isInUserNamespace = (): boolean =>
  existsSync('/proc/self/uid_map') && !/^\s*0\s+0\s+4294967295$/m.test(readFileSync('/proc/self/uid_map', 'utf8'));

/** Whether this process may lower OOM scores and raise hard limits. */
export function hasSysResourceCapability(): boolean {
  // CAP_SYS_RESOURCE in a user namespace, as in a rootless container, allows neither.
  return !isInUserNamespace() && hasCapability('SYS_RESOURCE');
}
