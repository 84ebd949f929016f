import { type Change, prefixEnd, type Store } from '../../store/store.ts';
import type { Clock, Timer } from '../../utils/async/clock.ts';

const SERVERS = '/skiff/servers/';
const MASTER_LEASES = '/registry/masterleases/';

export interface OverdueOptions {
  readonly store: Store;
  readonly clock: Clock;
  /** How long after a renewal the next one is overdue. */
  readonly overdueMs: number;
  /** A server's record is gone, possibly this server's own. */
  readonly onGone: () => void;
}

/**
 * Deletes the record of a server that missed a renewal, which takes it out of the Service `kubernetes`. Its TTL is too
 * slow for that: etcd restarts all TTLs when it elects a leader. A server that was only slow writes its record again.
 */
export function removeOverdueServers({ store, clock, overdueMs, onGone }: OverdueOptions): { stop(): void } {
  const timers = new Map<string, Timer>();
  const remove = async ({ key, revision }: Change) => {
    const address = key.slice(SERVERS.length, key.lastIndexOf(':'));
    // Both keys were written at this revision, unless another server has the same address.
    for (const one of [MASTER_LEASES + address, key]) await store.txn([{ type: 'delete', key: one, expect: revision }]);
  };
  const watch = store.watch(SERVERS, prefixEnd(SERVERS), 0, {
    changes(changes) {
      for (const change of changes) {
        timers.get(change.key)?.stop();
        timers.delete(change.key);
        // If etcd is unavailable, the TTL applies.
        const expire = () => void remove(change).catch(() => undefined);
        if (change.type === 'put') timers.set(change.key, clock.after(overdueMs, expire));
        else onGone();
      }
    },
  });
  return {
    stop() {
      watch.stop();
      for (const timer of timers.values()) timer.stop();
    },
  };
}
