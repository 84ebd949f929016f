import { familyOfRange } from '../../../lib/net/ip.ts';
import { readHostAddress } from '../../addressing/addresses.ts';
import { commandFor } from '../../data-dir/invocation.ts';
import type { ClusterPaths } from '../../data-dir/paths.ts';
import { type ClusterSettings, firstNodeIp } from '../../data-dir/settings.ts';

/** What to say when a running cluster gets its node network, which other machines cannot reach. */
export function describeAddressMove(
  paths: ClusterPaths,
  settings: ClusterSettings,
  hostAddress = readHostAddress,
): string[] {
  const restart = `Restarting Skiff with node address ${firstNodeIp(settings)}. Containers keep running.`;
  const own = settings.clusterCidr.split(',').flatMap((cidr) => hostAddress(familyOfRange(cidr) ?? 'IPv4') ?? []);
  if (settings.nodeIp !== undefined || own.length === 0) return [restart];
  const remedy = commandFor(paths, `up --node-ip ${own.join()}`);
  return [restart, `Other machines no longer reach NodePorts and LoadBalancers. To allow that again, run: ${remedy}`];
}
