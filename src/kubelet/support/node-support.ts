import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { sysctlAllowlist } from './sysctls.ts';

/** The facts about a node that decide which pods it refuses. */
export interface NodeSupport {
  readonly sysctls: readonly string[];
  /** Enabled in the kernel. */
  readonly appArmor: boolean;
  readonly seLinux: boolean;
}

export async function detectNodeSupport(allowedUnsafeSysctls: readonly string[]): Promise<NodeSupport> {
  return {
    sysctls: sysctlAllowlist(allowedUnsafeSysctls),
    appArmor: (await readFile('/sys/module/apparmor/parameters/enabled', 'utf8').catch(() => '')).startsWith('Y'),
    seLinux: existsSync('/sys/fs/selinux/enforce'),
  };
}
