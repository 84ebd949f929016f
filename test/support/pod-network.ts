import type { Run } from '../../src/dataplane/run.ts';
import { type Link, type Route, readHostState } from '../../src/network/host-state.ts';
import { applyRouting, planRouting } from '../../src/network/routing.ts';

/** Gives a test's network namespace the interface and routes that the proxy's rules need. */
export async function setUpTestRouting(run: Run, nodeIP: string): Promise<void> {
  const wanted = { device: 'skiff0', clusterCIDR: '10.244.0.0/16', serviceCIDRs: ['10.96.0.0/12'], nodeIP };
  await applyRouting(run, planRouting(await readHostState(run), wanted));
}

export function makeLink(name: string, ...cidrs: readonly string[]): Link {
  const addresses = cidrs
    .map((cidr) => cidr.split('/'))
    .map(([address = '', prefix = 32]) => ({ address, prefix: Number(prefix) }));
  return { name, up: true, mtu: 1500, addresses };
}

export const makeRoute = (cidr: string, rest: Partial<Route> = {}): Route => ({
  cidr,
  type: 'unicast',
  table: 'main',
  skiff: false,
  ...rest,
});
