import { readFileSync } from 'node:fs';
import { isIP, isIPv4 } from 'node:net';
import { ConfigurationError } from '../errors/configuration-error.ts';
import { readTextFile } from '../fs/text-file.ts';

export interface DnsConfig {
  readonly servers: readonly string[];
  readonly searches: readonly string[];
  readonly options: readonly string[];
}

/** What pods inherit from the host, by the network namespace they are in. */
export interface HostResolvers {
  readonly hostNetwork: DnsConfig;
  readonly podNetwork: DnsConfig;
}

/** Loopback, unspecified and IPv6 link-local addresses mean something else inside a pod. */
const HOST_ONLY = /^(127\.|0\.0\.0\.0$|::1?$|::ffff:127\.|fe80:)/i;

/** Each pod's start reads these few cached lines several times, and the thread pool would cost more than the read. */
async function readHostFile(file: string): Promise<string> {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

/**
 * Pods cannot reach a stub resolver on the host's loopback. They get the servers behind it where systemd-resolved or
 * NetworkManager list them, and otherwise the node's relay to the stub.
 */
export async function hostResolvers(
  { hostResolverIP, resolvConf }: { readonly hostResolverIP?: string; readonly resolvConf?: string },
  read = readHostFile,
): Promise<HostResolvers> {
  const host = resolvConf ? readResolvConfFlag(resolvConf) : parseResolvConf(await read('/etc/resolv.conf'));
  let servers = reachable(host);
  if (!servers && !resolvConf) {
    const isResolved = host.servers.some((server) => server === '127.0.0.53' || server === '127.0.0.54');
    const upstream = isResolved ? '/run/systemd/resolve/resolv.conf' : '/run/NetworkManager/no-stub-resolv.conf';
    servers = reachable(parseResolvConf(await read(upstream)));
  }
  return { hostNetwork: host, podNetwork: { ...host, servers: servers ?? (hostResolverIP ? [hostResolverIP] : []) } };
}

/** Throws a ConfigurationError if the file of --resolv-conf is unusable. */
export function checkResolvConf(file: string): void {
  if (readResolvConfFlag(file).servers.length === 0)
    throw new ConfigurationError(`--resolv-conf: ${file} has no "nameserver ADDRESS" line`);
}

const readResolvConfFlag = (file: string): DnsConfig => parseResolvConf(readTextFile(file, '--resolv-conf'));

/** Undefined without an IPv4 server, since the pod network has no IPv6. */
function reachable({ servers }: DnsConfig): string[] | undefined {
  const found = servers.filter((server) => !HOST_ONLY.test(server));
  return found.some(isIPv4) ? found : undefined;
}

/** resolv.conf(5), as far as pods inherit it. */
function parseResolvConf(text: string): DnsConfig {
  const servers: string[] = [];
  let searches: string[] = [];
  const options: string[] = [];
  for (const line of text.split(/[\r\n]/)) {
    const [keyword, ...values] = line
      .replace(/[#;].*/, '')
      .trim()
      .split(/\s+/);
    if (keyword === 'nameserver' && values[0] && isIP(values[0])) servers.push(values[0]);
    // "search ." means no search list, and breaks lookups in musl.
    else if (keyword === 'search') searches = values.map((value) => value.replace(/\.$/, '')).filter(Boolean);
    else if (keyword === 'options') options.push(...values);
  }
  return { servers, searches, options };
}
