import { ConfigurationError } from '../../lib/errors/configuration-error.ts';
import { ignoreErrno } from '../../lib/errors/errno.ts';
import type { IPFamily } from '../../lib/net/ip.ts';
import { type HostState, hasAddress, isPodLinkName, type Link, otherClusterLinks } from '../dataplane/host-state.ts';
import type { Sysctls } from './sysctl.ts';

export const FORWARDING: Readonly<Record<IPFamily, string>> = {
  IPv4: 'net/ipv4/ip_forward',
  IPv6: 'net/ipv6/conf/all/forwarding',
};

/** Throws if new interfaces cannot have IPv6 addresses. */
export async function requireIPv6(sysctls: Sysctls): Promise<void> {
  const disabled = await sysctls.get('net/ipv6/conf/default/disable_ipv6').catch(ignoreErrno('ENOENT'));
  if (disabled === '0') return;
  const remedy =
    disabled === undefined
      ? 'remove ipv6.disable=1 from the kernel command line'
      : 'run "sysctl -w net.ipv6.conf.all.disable_ipv6=0 net.ipv6.conf.default.disable_ipv6=0"';
  throw new ConfigurationError(`the cluster has IPv6 ranges, but IPv6 is disabled on this host: ${remedy}`);
}

export async function enableForwarding(
  sysctls: Sysctls,
  host: HostState,
  families: readonly IPFamily[],
): Promise<void> {
  if (families.includes('IPv6')) await keepRouterAdvertisements(sysctls, host);
  for (const family of families) await sysctls.set({ [FORWARDING[family]]: '1' });
}

/** IPv4 also has a switch for each link, which network managers reset. Other nodes' packets arrive on the link with a node's address. */
export async function forwardFromUplinks(
  sysctls: Sysctls,
  { links }: HostState,
  nodeIPs: readonly string[],
): Promise<void> {
  for (const { name } of links.filter((link) => nodeIPs.some((ip) => hasAddress(link, ip))))
    await sysctls.set({ [`net/ipv4/conf/${name}/forwarding`]: '1' }).catch(ignoreErrno('ENOENT'));
}

/** With forwarding on, accept_ra=1 means "ignore", and the host would lose its IPv6 default route. */
async function keepRouterAdvertisements(sysctls: Sysctls, { links }: HostState): Promise<void> {
  const wasRouter = (await sysctls.get(FORWARDING.IPv6)) !== '0' && !(await sysctls.saved()).has(FORWARDING.IPv6);
  if (wasRouter) return;
  // Physical links, and those that are already configured. Containers on new links must not advertise routes.
  const isUplink = ({ name, kind, addresses }: Link) =>
    name !== 'lo' && !isPodLinkName(name) && (kind === undefined || addresses.some(({ dynamic }) => dynamic));
  for (const { name } of links.filter(isUplink)) {
    const setting = `net/ipv6/conf/${name}/accept_ra`;
    if ((await sysctls.get(setting).catch(ignoreErrno('ENOENT'))) === '1') await sysctls.set({ [setting]: '2' });
  }
}

/** Bridges of container and VM managers, which enable forwarding only when they start. */
const NEEDS_FORWARDING = /^(docker\d|br-[0-9a-f]{12}|podman\d|cni|virbr\d|lx[cd]br\d|incusbr\d|mpqemubr\d)/;
/** A stopping cluster hands the job of disabling forwarding to a running one, through that one's interface alias. */
const ALIAS_PREFIX = 'skiff: restore';
const ALIAS_WORDS = new Map([
  [FORWARDING.IPv4, 'ip_forward=0'],
  [FORWARDING.IPv6, 'ipv6.forwarding=0'],
]);

const inheritedBy = (link: Link | undefined): string[] =>
  [...ALIAS_WORDS].flatMap(([setting, word]) =>
    link?.alias?.startsWith(ALIAS_PREFIX) && link.alias.split(' ').includes(word) ? [setting] : [],
  );

/** Disables forwarding again if Skiff enabled it and nothing else on the host has come to depend on it. */
export async function releaseForwarding(
  sysctls: Sysctls,
  host: HostState,
  device: string,
  setAlias: (link: string, alias: string) => Promise<unknown>,
): Promise<void> {
  const inherited = inheritedBy(host.links.find(({ name }) => name === device));
  const saved = await sysctls.saved();
  const enabled = [...ALIAS_WORDS.keys()].filter((setting) => inherited.includes(setting) || saved.has(setting));
  const [other] = otherClusterLinks(host, device);
  if (enabled.length > 0 && other) {
    const words = [...new Set([...inheritedBy(other), ...enabled])].map((setting) => ALIAS_WORDS.get(setting));
    await setAlias(other.name, [ALIAS_PREFIX, ...words].join(' '));
  } else if (enabled.length === 0 || !host.links.some(({ name }) => NEEDS_FORWARDING.test(name))) {
    for (const setting of inherited) await sysctls.write(setting, '0');
    await sysctls.restore();
  }
}
