import type { EndpointAddress, EndpointPort, EndpointSubset } from '../../../kube/api/core/v1.gen.ts';
import { stableStringify } from '../../../kube/api/helpers/template-hash.ts';
import { deepEqual } from '../../../kube/schema/json/equal.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

/** One pod with its ports. Pods that have the same ports should share the list. */
export interface PodPorts {
  readonly address: EndpointAddress;
  readonly ready: boolean;
  /** Empty for headless Services without ports. */
  readonly ports: readonly EndpointPort[];
}

/**
 * Packs endpoints into the fewest subsets, grouping ports that have the same addresses and readiness. The order is
 * canonical, so that equal endpoints give equal objects.
 */
export function packSubsets(pods: readonly PodPorts[]): EndpointSubset[] {
  const groups = [...Map.groupBy(pods, ({ ports }) => ports)];
  // Compare ports by the pod groups that serve them, since there are far fewer groups than pods.
  const byPort = new Map<string, { readonly key: string; readonly port?: EndpointPort; readonly groups: number[] }>();
  for (const [i, [ports]] of groups.entries()) {
    for (const port of ports.length > 0 ? ports : [undefined]) {
      const key = port ? stableStringify(port) : '';
      getOrCreate(byPort, key, () => ({ key, port, groups: [] })).groups.push(i);
    }
  }
  const byAddresses = new Map<
    string,
    { readonly occurrences: PodPorts[]; readonly ports: Map<string, EndpointPort> }
  >();
  for (const alike of Map.groupBy(byPort.values(), (one) => one.groups.join()).values()) {
    const addresses = new Map<string, PodPorts>();
    for (const pod of alike[0]?.groups.flatMap((i) => groups[i]?.[1] ?? []) ?? []) {
      const key = addressKey(pod.address);
      // For a duplicate address, not-ready wins.
      if (!addresses.has(key) || !pod.ready) addresses.set(key, pod);
    }
    const sorted = [...addresses].sort(byKey);
    const subset = getOrCreate(
      byAddresses,
      JSON.stringify(sorted.map(([address, { ready }]) => [address, ready])),
      () => ({
        occurrences: sorted.map(([, pod]) => pod),
        ports: new Map<string, EndpointPort>(),
      }),
    );
    for (const { key, port } of alike) if (port) subset.ports.set(key, port);
  }
  return [...byAddresses].sort(byKey).map(([, group]) => {
    const addresses = group.occurrences.filter(({ ready }) => ready).map(({ address }) => address);
    const notReadyAddresses = group.occurrences.filter(({ ready }) => !ready).map(({ address }) => address);
    return {
      ...(addresses.length > 0 && { addresses }),
      ...(notReadyAddresses.length > 0 && { notReadyAddresses }),
      ...(group.ports.size > 0 && { ports: [...group.ports].sort(byKey).map(([, port]) => port) }),
    };
  });
}

/** Order does not count, because kube-controller-manager sorts by hashes, and its objects need no rewrite. */
export const areSameSubsets = (a: readonly EndpointSubset[], b: readonly EndpointSubset[]): boolean =>
  deepEqual(a, b) || deepEqual(inOneOrder(a), inOneOrder(b));

function inOneOrder(subsets: readonly EndpointSubset[]) {
  const sorted = <T>(items: readonly T[], keyOf: (item: T) => string) =>
    items.map((item) => [keyOf(item), item] as const).sort(byKey);
  const each = subsets.map(({ addresses = [], notReadyAddresses = [], ports = [] }) => ({
    addresses: sorted(addresses, addressKey),
    notReadyAddresses: sorted(notReadyAddresses, addressKey),
    ports: sorted(ports, (port) => stableStringify(port)),
  }));
  // Each port is in one subset.
  return sorted(each, ({ ports }) => ports[0]?.[0] ?? '');
}

/** Maximum addresses in an Endpoints object. */
const CAPACITY = 1000;

/**
 * Drops addresses beyond the capacity, proportionally from each subset and not-ready ones first. Undefined if all fit.
 */
export function truncate(subsets: readonly EndpointSubset[], capacity = CAPACITY): EndpointSubset[] | undefined {
  const count = (list: keyof Pick<EndpointSubset, 'addresses' | 'notReadyAddresses'>) =>
    subsets.reduce((sum, subset) => sum + (subset[list]?.length ?? 0), 0);
  const ready = count('addresses');
  const notReady = count('notReadyAddresses');
  if (ready + notReady <= capacity) return undefined;
  const tooManyReady = ready > capacity;
  const list = tooManyReady ? 'addresses' : 'notReadyAddresses';
  const total = tooManyReady ? ready : notReady;
  const room = tooManyReady ? capacity : capacity - ready;
  let left = room;
  return subsets.map((subset) => {
    const all = subset[list] ?? [];
    const share = Math.min(left, Math.ceil((all.length / total) * room));
    const kept = all.slice(0, share);
    left -= kept.length;
    const { [list]: _, ...others } = subset;
    if (tooManyReady) delete (others as { notReadyAddresses?: unknown }).notReadyAddresses;
    return { ...others, ...(kept.length > 0 && { [list]: kept }) };
  });
}

/** Includes the UID, because hostNetwork pods share their node's address. */
function addressKey({ ip, targetRef }: EndpointAddress): string {
  return `${ip} ${targetRef?.uid ?? ''}`;
}

const byKey = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1);
