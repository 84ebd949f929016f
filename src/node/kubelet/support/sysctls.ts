import type { Pod, PodSpec } from '../../../kube/api/core/v1.gen.ts';
import { dottedSysctl, ipcSysctl, safeSysctls, userSysctl } from '../../../kube/api/helpers/sysctls.ts';
import { quote } from '../../../kube/schema/messages/quote.ts';
import { ConfigurationError } from '../../../lib/errors/configuration-error.ts';
import type { Minor } from '../../../lib/kubernetes-version.ts';
import type { StringMap } from '../config/setting.ts';
import { isNamespacedSysctl, NAMESPACED_SYSCTLS } from '../config/sysctl-names.ts';

/** The sysctls of --allowed-unsafe-sysctls: names, or prefixes that end in `*`. */
export function sysctlAllowlist(unsafe: readonly string[]): string[] {
  const patterns = unsafe.map(dottedSysctl);
  for (const pattern of patterns) {
    if (isNamespacedSysctl(pattern.replace(/\*$/, ''))) continue;
    throw new ConfigurationError(
      `--allowed-unsafe-sysctls: ${quote(pattern)} is not a namespaced sysctl. Use names or prefixes within ${NAMESPACED_SYSCTLS}`,
    );
  }
  return patterns;
}

/** Why the pod may not set its sysctls, if so. */
export function forbiddenSysctl({ spec }: Pod, allowlist: readonly string[], minor: Minor): string | undefined {
  const isAllowed = (name: string) =>
    safeSysctls(minor).includes(name) ||
    allowlist.some((pattern) => (pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern));
  const names = spec.securityContext?.sysctls?.map(({ name }) => dottedSysctl(name)) ?? [];
  const unlisted = names.find((name) => !isAllowed(name));
  if (unlisted) return `forbidden sysctl: ${quote(unlisted)} not allowlisted; see --allowed-unsafe-sysctls`;
  const ofHost = names.find((name) => changesHost(spec, name));
  return ofHost && `forbidden sysctl: ${quote(ofHost)} not allowed in a namespace that the pod shares with the host`;
}

/** A pod with hostNetwork also has the host's UTS namespace. */
function changesHost({ hostIPC, hostNetwork, hostUsers }: PodSpec, name: string): boolean {
  if (userSysctl(name)) return hostUsers !== false;
  return (ipcSysctl(name) ? hostIPC : hostNetwork) ?? false;
}

/** The sysctls of a pod's sandbox: the node's defaults for the pod's own namespaces, and then those that it names. */
export function podSysctls({ spec }: Pod, defaults: StringMap = {}): Record<string, string> {
  const ofNode = Object.entries(defaults).map(([name, value]) => [dottedSysctl(name), value] as const);
  const own = (spec.securityContext?.sysctls ?? []).map(({ name, value }) => [dottedSysctl(name), value] as const);
  return Object.fromEntries([...ofNode.filter(([name]) => !changesHost(spec, name)), ...own]);
}
