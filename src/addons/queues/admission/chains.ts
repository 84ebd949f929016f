import type { Queue } from './queue.ts';
import type { Entry } from './types.ts';

type Party = Pick<Entry, 'key' | 'queue' | 'priority'>;

/** A preemption, and the one that had evicted its preemptor. */
interface Link {
  readonly by: Party;
  readonly victim: Party;
  readonly earlier: Link | undefined;
}

const partyOf = ({ key, queue, priority }: Entry): Party => ({ key, queue, priority });

/**
 * The preemptions that led to each eviction. Shares, priorities and ages together can form a cycle. It ends because no
 * chain contains the same preemption twice, and every preemption replaces a waiting workload with ones further down a chain.
 */
export class Chains {
  readonly #last = new Map<string, Link>();

  record(by: Entry, victim: Entry): void {
    this.#last.set(victim.key, { by: partyOf(by), victim: partyOf(victim), earlier: this.#last.get(by.key) });
  }

  /** The workloads that it has preempted on the way to its own eviction. One that has gone or changed breaks the chain. */
  spared({ key }: Entry, queues: readonly Queue[]): string[] {
    const isUnchanged = (party: Party) =>
      queues.some((queue) => queue.config.name === party.queue && queue.get(party.key)?.priority === party.priority);
    const keys: string[] = [];
    for (let link = this.#last.get(key); link && isUnchanged(link.victim); link = link.earlier) {
      if (!isUnchanged(link.by)) break;
      if (link.by.key === key) keys.push(link.victim.key);
    }
    return keys;
  }

  /** Call when nothing is left to decide in these queues. Only the chains that stop a cycle are still needed. */
  end(queues: readonly Queue[]): void {
    if (this.#last.size === 0) return;
    const ended: string[] = [];
    for (const key of this.#last.keys()) {
      const queue = queues.find((one) => one.get(key));
      if (queue?.holders.get(key)?.state === 'evicted' || queue?.claims.size) return;
      if (queue && !queue.shapeOf(key)?.spares) ended.push(key);
    }
    for (const key of ended) this.#last.delete(key);
  }

  delete(key: string): void {
    this.#last.delete(key);
  }

  clear(): void {
    this.#last.clear();
  }
}
