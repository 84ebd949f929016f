import { chmod, readFile, writeFile } from 'node:fs/promises';
import type { Pod } from '../../api/core/v1.gen.ts';
import { hasContent } from './has-content.ts';

/** The hostname inside the pod, and its domain where it has one. */
export function podHostname(pod: Pod, clusterDomain: string): { hostname: string; domain: string } {
  if (pod.spec.hostnameOverride) return { hostname: pod.spec.hostnameOverride, domain: '' };
  // Truncate to 63 characters, without a trailing separator.
  const hostname = pod.spec.hostname || pod.metadata.name.slice(0, 63).replace(/[-.]+$/, '');
  const subdomain = pod.spec.subdomain;
  const domain = subdomain ? `${subdomain}.${pod.metadata.namespace}.svc.${clusterDomain}` : '';
  return { hostname, domain };
}

/**
 * Writes the /etc/hosts that the pod's containers share.
 * https://kubernetes.io/docs/tasks/network/customize-hosts-file-for-pods/
 */
export async function writeHostsFile(
  file: string,
  pod: Pod,
  podIPs: readonly string[],
  clusterDomain: string,
): Promise<void> {
  const aliases = hostAliases(pod);
  let text: string;
  if (pod.spec.hostNetwork) {
    const host = await readFile('/etc/hosts', 'utf8').catch(() => '');
    text = `# Kubernetes-managed hosts file (host network).\n${host}${aliases}`;
  } else {
    const { hostname, domain } = podHostname(pod, clusterDomain);
    const names = domain ? `${hostname}.${domain}\t${hostname}` : hostname;
    text = [
      '# Kubernetes-managed hosts file.',
      '127.0.0.1\tlocalhost',
      '::1\tlocalhost ip6-localhost ip6-loopback',
      'fe00::0\tip6-localnet',
      'fe00::0\tip6-mcastprefix',
      'fe00::1\tip6-allnodes',
      'fe00::2\tip6-allrouters',
      ...podIPs.map((ip) => `${ip}\t${names}`),
      aliases,
    ].join('\n');
  }
  // Running containers have the file mounted, and would find it empty while it is rewritten.
  if (!(await hasContent(file, text))) await writeFile(file, text);
  await chmod(file, 0o644);
}

function hostAliases(pod: Pod): string {
  const aliases = pod.spec.hostAliases ?? [];
  if (aliases.length === 0) return '';
  const lines = aliases.map(({ ip, hostnames = [] }) => `${ip}\t${hostnames.join('\t')}\n`);
  return `\n# Entries added by HostAliases.\n${lines.join('')}`;
}
