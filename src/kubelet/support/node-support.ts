import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { sysctlAllowlist } from './sysctls.ts';

/** The facts about a node that decide which pods it refuses. */
export interface NodeSupport {
  readonly sysctls: readonly string[];
  /** The cause and its remedy, if AppArmor profiles cannot be enforced. */
  readonly whyNoAppArmor: string | undefined;
  /** Enabled in the kernel. */
  readonly seLinux: boolean;
}

export async function detectNodeSupport(allowedUnsafeSysctls: readonly string[]): Promise<NodeSupport> {
  return {
    sysctls: sysctlAllowlist(allowedUnsafeSysctls),
    whyNoAppArmor: await whyNoAppArmor(),
    seLinux: existsSync('/sys/fs/selinux/enforce'),
  };
}

/** containerd's own conditions. */
async function whyNoAppArmor(): Promise<string | undefined> {
  const enabled = await readFile('/sys/module/apparmor/parameters/enabled', 'utf8').catch(() => '');
  if (!enabled.startsWith('Y') || !existsSync('/sys/kernel/security/apparmor'))
    return 'AppArmor is not enabled on the host; enable it';
  if (process.env.container) return 'the node runs in a container; run it on the host';
  if (!existsSync('/sbin/apparmor_parser'))
    return 'apparmor_parser is not installed; install the package apparmor and restart the node';
  return undefined;
}
