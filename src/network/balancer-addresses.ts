import { type Service, services } from '../api/core/v1.gen.ts';
import { LOAD_BALANCER_NODE_ANNOTATION } from '../api/load-balancer.ts';
import type { Informer, InformerFactory } from '../client/informer.ts';
import { type KernelNames, kernelNames } from '../dataplane/names.ts';
import { CommandError, type Run, run } from '../dataplane/run.ts';
import { SyncLoop } from '../dataplane/sync-loop.ts';
import type { Clock } from '../utils/clock.ts';
import { familyOf, rangeContains } from '../utils/ip.ts';
import type { Logger } from '../utils/log.ts';
import { announce } from './announce.ts';

export interface BalancerAddressesOptions {
  readonly informers: InformerFactory;
  readonly nodeName: string;
  /** The interface has the pods' gateway too, which is in one of these. */
  readonly clusterCIDRs: readonly string[];
  readonly names?: KernelNames;
  readonly clock: Clock;
  readonly log: Logger;
  readonly run?: Run;
}

const INDEX = 'balancer-addresses.holder';

/**
 * Holds the addresses of load balancers that this node was chosen for. They are on Skiff's own interface: the kernel
 * answers ARP for them on every link (unless the sysctl arp_ignore is set), and they go with the interface. `stop` leaves
 * them, so that connections survive a restart of the agent.
 */
export function startBalancerAddresses(options: BalancerAddressesOptions): { resync(): void; stop(): Promise<void> } {
  const { nodeName, log, run: execute = run } = options;
  const { device } = options.names ?? kernelNames();
  const known: Informer<Service> = options.informers.informer(services).addIndex(INDEX, ({ metadata }) => {
    const holder = metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION];
    return holder ? [holder] : [];
  });

  const present = async (): Promise<Set<string>> => {
    const listing = await execute('ip', ['-o', '-4', 'addr', 'show', 'dev', device]);
    const all = [...listing.matchAll(/ inet ([\d.]+)/g)].flatMap(([, address]) => address ?? []);
    return new Set(all.filter((address) => !options.clusterCIDRs.some((range) => rangeContains(range, address))));
  };
  const sync = async (): Promise<void> => {
    if (!known.synced) return;
    const wanted = new Set(known.store.byIndex(INDEX, nodeName).flatMap(addressesOf));
    const there = await present();
    const added = [...wanted].filter((address) => !there.has(address));
    for (const address of there) if (!wanted.has(address)) await remove(address);
    for (const address of added) await execute('ip', ['addr', 'replace', `${address}/32`, 'dev', device]);
    if (added.length > 0) {
      log.info({ addresses: added }, 'holding addresses of load balancers');
      await announce(added, execute);
    }
  };
  const remove = async (address: string): Promise<void> => {
    try {
      await execute('ip', ['addr', 'del', `${address}/32`, 'dev', device]);
    } catch (error) {
      if (!(error instanceof CommandError && error.message.includes('Cannot assign'))) throw error;
    }
  };

  const loop = new SyncLoop('load balancer addresses', options, sync);
  const concerns = ({ metadata }: Service) => metadata.annotations?.[LOAD_BALANCER_NODE_ANNOTATION] === nodeName;
  const changed = (service: Service) => {
    if (concerns(service)) void loop.sync();
  };
  const unsubscribe = known.addHandler({
    onAdd: changed,
    onUpdate: (before, service) => {
      changed(before);
      changed(service);
    },
    onDelete: changed,
  });
  known.hasSynced.then(
    () => loop.sync(),
    () => log.debug('stopped before services were listed'),
  );
  return {
    resync: () => loop.syncSoon(),
    async stop() {
      unsubscribe();
      await loop.stop();
    },
  };
}

const addressesOf = ({ status }: Service): string[] =>
  (status.loadBalancer?.ingress ?? []).flatMap(({ ip = '' }) => (familyOf(ip) === 'IPv4' ? [ip] : []));
