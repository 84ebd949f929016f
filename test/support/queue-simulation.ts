import { Admitter } from '../../src/addons/queues/admission/admitter.ts';
import type { History } from '../../src/addons/queues/admission/history.ts';
import type {
  Amounts,
  Config,
  Decision,
  NodeConfig,
  QueueConfig,
  Quota,
  Running,
  Waiting,
} from '../../src/addons/queues/admission/types.ts';

type Quotas = Readonly<Record<string, number | Omit<Quota, 'flavor' | 'resource'>>>;

export const cohort = (name: string, quotas: Quotas, more: Partial<NodeConfig> = {}): NodeConfig => ({
  name,
  weight: 1,
  quotas: Object.entries(quotas).map(([resource, quota]) => ({
    flavor: 'default',
    resource,
    ...(typeof quota === 'number' ? { nominal: quota } : quota),
  })),
  ...more,
});

export const queue = (name: string, quotas: Quotas, more: Partial<QueueConfig> = {}): QueueConfig => ({
  ...cohort(name, quotas),
  groups: [{ resources: Object.keys(quotas), flavors: ['default'] }],
  strict: false,
  preemption: {},
  flavorPolicy: {},
  holdAfterMs: Number.POSITIVE_INFINITY,
  ...more,
});

interface Submission {
  readonly copies?: number;
  readonly priority?: number;
  /** A flavor that it cannot run on. */
  readonly excluded?: string;
}

/** Plays the API server and the Jobs for an Admitter. Its maps are the stored state, which outlives `restart`. */
export class Simulation {
  now = 0;
  admitter: Admitter;
  readonly waiting = new Map<string, Waiting>();
  /** Includes those that are stopping. */
  readonly running = new Map<string, Running & { readonly request: Waiting }>();
  readonly stopping = new Set<string>();
  readonly preemptions: Extract<Decision, { type: 'preempt' }>[] = [];
  /** Passed to each pass. */
  maxSearches: number | undefined;
  /** Called before a decision takes effect. */
  onDecision: (decision: Decision) => void = () => {};
  #config: Config;
  #serial = 0;

  constructor(cohorts: readonly NodeConfig[], queues: readonly QueueConfig[]) {
    this.#config = { cohorts, queues, nodeLabels: new Map() };
    this.admitter = new Admitter(this.#config);
  }

  /** Returns the keys, "QUEUE-SERIAL". */
  submit(name: string, requests: Amounts, { copies = 1, priority = 0, excluded }: Submission = {}): string[] {
    const amounts = Object.fromEntries(Object.entries(requests).filter(([, amount]) => amount > 0));
    return Array.from({ length: copies }, () => {
      const queuedAt = this.#serial++;
      const key = `${name}-${queuedAt}`;
      this.#wait({
        key,
        queue: name,
        priority,
        queuedAt,
        podSets: [{ name: 'main', count: 1, amounts, excluded: excluded ? { [excluded]: 'is excluded' } : {} }],
      });
      return key;
    });
  }

  decide(): Decision[] {
    const decisions = this.admitter.decide(this.now, { maxSearches: this.maxSearches });
    for (const decision of decisions) {
      this.onDecision(decision);
      const { key } = decision;
      if (decision.type === 'admit') {
        const request = this.waiting.get(key);
        if (!request) throw new Error(`${key} was admitted, but does not wait`);
        this.waiting.delete(key);
        const { podSets: _, ...rest } = request;
        const usage = decision.podSets.flatMap((podSet) => podSet.usage);
        const cohorts = this.admitter.queueOf(key)?.cohorts;
        this.running.set(key, { ...rest, request, usage, cohorts, admittedAt: this.now, evicted: false });
      } else {
        if (!this.running.has(key) || this.stopping.has(key)) throw new Error(`${key} was preempted, but does not run`);
        this.stopping.add(key);
        if (decision.type === 'preempt') this.preemptions.push(decision);
      }
    }
    return decisions;
  }

  /** The pods of an evicted workload have stopped. */
  stop(key: string): void {
    const request = this.running.get(key)?.request;
    this.running.delete(key);
    this.stopping.delete(key);
    if (request) this.#wait(request);
  }

  finish(key: string): void {
    for (const collection of [this.running, this.stopping, this.waiting]) collection.delete(key);
    this.admitter.delete(key);
  }

  setPriority(key: string, priority: number): void {
    const [waiting, running] = [this.waiting.get(key), this.running.get(key)];
    if (waiting) this.#wait({ ...waiting, priority });
    if (!running) return;
    const entry = { ...running, priority, request: { ...running.request, priority } };
    this.running.set(key, entry);
    this.admitter.set({ ...entry, evicted: this.stopping.has(key) });
  }

  reconfigure(queues: readonly QueueConfig[], cohorts = this.#config.cohorts): void {
    this.#config = { ...this.#config, queues, cohorts };
    this.restart(this.admitter.history);
  }

  restart(history?: History): void {
    this.admitter = new Admitter(this.#config, history);
    for (const entry of this.waiting.values()) this.admitter.set(entry);
    for (const entry of this.running.values()) this.admitter.set({ ...entry, evicted: this.stopping.has(entry.key) });
  }

  /** Decides until nothing changes. Returns how many workloads run, by queue. */
  settle(): Record<string, number> {
    for (let round = 0; this.admitter.dueAt <= this.now; round++) {
      if (round > 500) throw new Error('admission does not come to rest');
      this.decide();
      for (const key of this.stopping) this.stop(key);
    }
    const byQueue = Map.groupBy(this.running.values(), (entry) => entry.queue);
    return Object.fromEntries([...byQueue].map(([name, entries]) => [name, entries.length]));
  }

  runningKeys(): string[] {
    return [...this.running.keys()].sort();
  }

  usage(name: string, resource: string): number {
    let sum = 0;
    for (const entry of this.running.values()) {
      if (entry.queue === name) for (const one of entry.usage) if (one.resource === resource) sum += one.amount;
    }
    return sum;
  }

  shares(): Record<string, number> {
    return Object.fromEntries([...this.admitter.queues].map(([name, { node }]) => [name, node.share()]));
  }

  #wait(entry: Waiting): void {
    this.waiting.set(entry.key, entry);
    this.admitter.set(entry);
  }
}
