import { Backlog, type BacklogItem } from '../../../lib/collections/backlog.ts';
import { asError } from '../../../lib/errors/is-error.ts';
import type { Claim } from '../../../lib/memory/memory-budget.ts';
import type { CoreWatchSink, Stored, WatchEventType } from '../interfaces/core.ts';
import type { Entry } from './entry.ts';
import type { CacheEvent } from './event.ts';
import type { Selection } from './selection.ts';

/** Maximum number of events queued for a paused reader, not counting initial events. */
export const MAX_QUEUED = 4096;
/** For one watcher's queue. A reader that is further behind is better served from the store's history. */
export const MAX_QUEUED_BYTES = 16 * 1024 * 1024;

export interface WatcherOptions {
  readonly selection: Selection;
  /** "" for all. */
  readonly namespace: string;
  /** Key prefix of the watched namespace or resource. */
  readonly prefix: string;
  readonly sink: CoreWatchSink;
  /** Counts the queued events. Whoever owns it stops the watch when it is evicted. */
  readonly claim: Claim;
  /** Events up to this revision are not sent. */
  readonly after: number;
  /** Converts entries to the requested version, if it is not the storage version. */
  readonly view?: (entry: Entry) => Stored;
  /** Called once when the watch ends, for any reason. */
  readonly onEnd: (watcher: Watcher) => void;
  /** Called if the sink throws. Only this watch ends. */
  readonly onFault: (error: unknown) => void;
}

interface Queued extends BacklogItem {
  readonly type: WatchEventType;
  /** Absent for an event after the end of the watch: it only accounts for the queued object that it replaced. */
  readonly stored: Stored | undefined;
  readonly previous: Stored | undefined;
}

/**
 * One watch. Filters a resource's events by its selectors, derives the event type, and delivers to the sink: directly,
 * or through a bounded queue while paused. As in Kubernetes, a watch whose queue overflows is terminated, and the
 * client resumes from its last revision.
 */
export class Watcher {
  readonly namespace: string;
  readonly selection: Selection;
  replayed: Promise<void> | undefined;
  readonly #options: WatcherOptions;
  #after: number;
  #paused: boolean;
  #draining = false;
  #ended = false;
  /** The objects of the initial state that are still to be sent, last first. They go before the queue. */
  #state: Stored[] = [];
  readonly #queue: Backlog<Queued>;
  /** Number of queued events from before the watch began, which do not count against the limit. */
  #initial = 0;
  #onTaken: (() => void) | undefined;
  /** Set if the watch ends once the queue has drained. */
  #ending: { error: Error | undefined } | undefined;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.namespace = options.namespace;
    this.selection = options.selection;
    this.#after = options.after;
    this.#paused = options.sink.startsPaused ?? false;
    this.#queue = new Backlog(options.claim);
  }

  get queued(): number {
    return this.#state.length + this.#queue.length;
  }

  /** The last revision this watch has seen. */
  get revision(): number {
    return this.#after;
  }

  get ended(): boolean {
    return this.#ended;
  }

  /**
   * Sends the initial state as ADDED events, then the events since the start revision. The queue limit does not apply.
   */
  begin(entries: readonly Entry[], events: readonly CacheEvent[]): void {
    const view = this.#options.view;
    this.#initial = Number.POSITIVE_INFINITY;
    if (entries.length > 0 && !this.#ended) {
      this.#state = (view ? entries.map((entry) => view(entry)) : [...entries]).reverse();
      this.#drain();
    }
    for (const event of events) this.deliver(event);
    this.#initial = this.#queue.length;
  }

  deliver(event: CacheEvent): void {
    if (event.revision <= this.#after || this.#ended) return;
    // Enforce the namespace, whichever index matched the event.
    if (this.namespace !== '' && !event.key.startsWith(this.#options.prefix)) return;
    const { current, previous } = event;
    const is = current !== undefined && this.selection.matches(current);
    const was = previous !== undefined && this.selection.matches(previous);
    if (!is && !was) return;
    const entry = is ? current : event.departed;
    if (entry) {
      const view = this.#options.view;
      this.#send(is ? (was ? 'MODIFIED' : 'ADDED') : 'DELETED', view ? view(entry) : entry, event);
    }
  }

  /** Everything up to the revision has been delivered. */
  advance(revision: number): void {
    if (revision > this.#after) this.#after = revision;
  }

  /** Calls back once when the queue is empty and the reader is not paused; at once if that is so already. */
  whenTaken(call: () => void): void {
    if (this.#paused || this.#draining || this.queued > 0) this.#onTaken = call;
    else if (!this.#ended) call();
  }

  bookmark(stored: Stored): void {
    this.#send('BOOKMARK', stored);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#drain();
  }

  /** Ends after the queue has drained. */
  end(error?: Error): void {
    if (this.#ended || this.#ending) return;
    if (this.queued > 0 || this.#draining) {
      this.#ending = { error };
      return;
    }
    this.#finish(error);
  }

  /** Ends at once and notifies the sink. */
  stop(): void {
    if (!this.#ended) this.#finish(undefined);
  }

  #send(type: WatchEventType, stored: Stored, event?: CacheEvent): void {
    if (this.#ended) return;
    const previous = event?.previous;
    if (!this.#paused && !this.#draining && this.queued === 0) this.#hand(type, stored, previous);
    else if (this.#queue.length - this.#initial >= MAX_QUEUED || this.#queue.bytes >= MAX_QUEUED_BYTES) this.stop();
    else {
      this.#queue.push({
        type,
        stored: this.#ending ? undefined : stored,
        previous,
        retains: event,
        bytes: event?.bytes ?? 0,
      });
    }
  }

  #drain(): void {
    if (this.#draining) return;
    this.#draining = true;
    while (!this.#paused && this.queued > 0) {
      const listed = this.#state.pop();
      if (listed) {
        // An emptied array keeps its capacity.
        if (this.#state.length === 0) this.#state = [];
        this.#hand('ADDED', listed, undefined);
        continue;
      }
      const item = this.#queue.shift();
      if (this.#initial > 0) this.#initial--;
      if (item?.stored) this.#hand(item.type, item.stored, item.previous);
    }
    this.#draining = false;
    if (this.queued > 0 || this.#ended) return;
    if (this.#ending) this.#finish(this.#ending.error);
    else if (!this.#paused) this.#taken();
  }

  #taken(): void {
    const call = this.#onTaken;
    this.#onTaken = undefined;
    call?.();
  }

  #hand(type: WatchEventType, stored: Stored, previous: Stored | undefined): void {
    try {
      this.#options.sink.event(type, stored, previous);
    } catch (error) {
      this.#options.onFault(error);
      this.#finish(asError(error));
    }
  }

  #finish(error: Error | undefined): void {
    this.#ended = true;
    this.#state = [];
    this.#queue.clear();
    this.#options.onEnd(this);
    try {
      this.#options.sink.end(error);
    } catch (fault) {
      this.#options.onFault(fault);
    }
  }
}
