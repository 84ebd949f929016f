import { closeSync, type FSWatcher, openSync, readSync, watch } from 'node:fs';
import type { Usage } from './steps.ts';

/** kube-scheduler's flags for the lines that are read here. */
export const logFlags = ['-v=2', '--vmodule=schedule_one=10,resource_allocation=10,scheduling_queue=5,eventhandlers=4'];

const BALANCED = 'NodeResourcesBalancedAllocation';

/** One scheduling cycle. */
export interface Attempt {
  readonly pod: string;
  /** Weighted scores by node, then by plugin. Empty unless several nodes were feasible. */
  readonly scores: Map<string, Map<string, number>>;
  readonly balances: Map<string, Usage>;
  readonly fits: Map<string, Usage>;
  bound?: string;
  nominated?: string;
  readonly victims: string[];
  /** The message of its condition. */
  failure?: string;
  /** It would be retried without end. */
  isEndless?: boolean;
}

/** Follows kube-scheduler's log, which is the only place that shows its scores and whether it has work left. */
export class PeerLog {
  /** The pods that are in the active or backoff queue, or in a cycle. */
  readonly busy = new Set<string>();
  /** The number of events that the scheduler has received for each pod and node. */
  readonly #events = new Map<string, number>();
  /** The pods that have entered any queue. */
  readonly queued = new Set<string>();
  attempts: Attempt[] = [];
  lines: string[] = [];
  readonly #watcher: FSWatcher;
  readonly #file: number;
  readonly #buffer = Buffer.alloc(1 << 16);
  #rest = '';

  constructor(path: string, onGrowth: () => void) {
    this.#watcher = watch(path, onGrowth);
    this.#file = openSync(path, 'r');
  }

  read(): void {
    for (let size = readSync(this.#file, this.#buffer); size > 0; size = readSync(this.#file, this.#buffer)) {
      const lines = (this.#rest + this.#buffer.toString('latin1', 0, size)).split('\n');
      this.#rest = lines.pop() ?? '';
      this.lines.push(...lines);
      for (const line of lines) this.#take(line);
    }
  }

  eventsOf(key: string): number {
    return this.#events.get(key) ?? 0;
  }

  close(): void {
    this.#watcher.close();
    closeSync(this.#file);
  }

  #take(line: string): void {
    if (line.includes('] "Calculated node')) return;
    const [, message = '', tail = ''] = /\] "([^"]*)"(.*)/.exec(line) ?? [];
    const pairs = [...tail.matchAll(/ (\w+)=("(?:[^"\\]|\\.)*"|\S+)/g)];
    const fields = new Map(pairs.map(([, key, value = '']) => [key, value.replace(/^"|"$|\\(["\\])/g, '$1')]));
    const field = (key: string) => fields.get(key) ?? '';
    const pod = field('preemptor') || field('pod');
    const attempt = this.attempts.findLast((one) => one.pod === pod);
    const key = pod || field('node');
    if (/^\w+ event for /.test(message)) this.#events.set(key, this.eventsOf(key) + 1);
    else if (message.startsWith('Pod moved to an internal scheduling queue')) {
      this.queued.add(pod);
      if (field('queue') === 'Unschedulable' || attempt?.isEndless) this.busy.delete(pod);
      else this.busy.add(pod);
    } else if (message === 'Attempting to schedule pod') {
      this.busy.add(pod);
      this.attempts.push({ pod, scores: new Map(), balances: new Map(), fits: new Map(), victims: [] });
    } else if (attempt) this.#note(attempt, message, field);
  }

  #note(attempt: Attempt, message: string, field: (key: string) => string): void {
    const node = field('node');
    const numbers = (key: string) => field(key).slice(1, -1).split(',').map(Number);
    if (message === 'Plugin scored node for pod') {
      attempt.scores.set(node, (attempt.scores.get(node) ?? new Map()).set(field('plugin'), Number(field('score'))));
    } else if (field('resourceAllocationScorer')) {
      const score = Number(field('resourceScore'));
      const byNode = field('resourceAllocationScorer') === BALANCED ? attempt.balances : attempt.fits;
      byNode.set(node, {
        allocatable: numbers('allocatableResource'),
        requested: numbers('requestedResource'),
        score,
      });
    } else if (message === 'Successfully bound pod to node') {
      attempt.bound = node;
      this.busy.delete(attempt.pod);
    } else if (message === 'Preemptor Pod preempted victim Pod') {
      attempt.nominated = node;
      attempt.victims.push(field('victim'));
    } else if (message.startsWith('Unable to schedule pod') || message === 'Error scheduling pod; retrying') {
      attempt.failure = field('err') || 'no nodes available to schedule pods';
      // One error may be a race between the scheduler's caches.
      const hasErred = this.attempts.some(
        (one) => one !== attempt && one.pod === attempt.pod && one.failure === attempt.failure,
      );
      attempt.isEndless = message.startsWith('Error') ? hasErred : !field('err');
    }
  }
}
