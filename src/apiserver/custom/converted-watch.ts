import { untypedForm } from '../../schema/stored-form.ts';
import { Entry } from '../cache/entry.ts';
import type { Versions } from '../conversion/versions.ts';
import type { CoreWatch, CoreWatchSink, Stored, WatchEventType } from '../interfaces/core.ts';

/** What is converted in one call. Further events wait in the watcher's queue, which is bounded. */
const BATCH = 100;
const BATCH_BYTES = 256 * 1024;

interface Waiting {
  readonly type: WatchEventType;
  readonly stored: Stored;
  readonly previous: Stored | undefined;
}

/**
 * A sink that shows events in another version, in their order, where making that version takes time. Selectors look at
 * that version: what an event is to the reader shows only there.
 */
export class ConvertedSink implements CoreWatchSink {
  readonly startsPaused = true;
  readonly #sink: CoreWatchSink;
  readonly #versions: Versions;
  readonly #select: ((shown: Stored) => boolean) | undefined;
  readonly #waiting: Waiting[] = [];
  #watch: CoreWatch | undefined;
  #waitingBytes = 0;
  #readerPaused: boolean;
  #running = false;
  #over = false;
  #ending: { readonly error: Error | undefined } | undefined;

  constructor(sink: CoreWatchSink, versions: Versions, select: ((shown: Stored) => boolean) | undefined) {
    this.#sink = sink;
    this.#readerPaused = sink.startsPaused ?? false;
    this.#versions = versions;
    this.#select = select;
  }

  /** The watch as its reader holds it. */
  attach(watch: CoreWatch): CoreWatch {
    this.#watch = watch;
    this.#resume();
    return {
      stop: () => {
        this.#over = true;
        watch.stop();
      },
      pause: () => {
        this.#readerPaused = true;
        watch.pause();
      },
      resume: () => {
        this.#readerPaused = false;
        this.#resume();
      },
    };
  }

  #resume(): void {
    if (!this.#readerPaused && !this.#running) this.#watch?.resume();
  }

  event(type: WatchEventType, stored: Stored, previous?: Stored): void {
    this.#waiting.push({ type, stored, previous: this.#select && type === 'MODIFIED' ? previous : undefined });
    this.#waitingBytes += stored.json.length;
    if (this.#waiting.length >= BATCH || this.#waitingBytes >= BATCH_BYTES) this.#watch?.pause();
    if (!this.#running) void this.#run();
  }

  end(error?: Error): void {
    this.#ending = { error };
    if (!this.#running) this.#finish(error);
  }

  async #run(): Promise<void> {
    this.#running = true;
    // Events that are delivered in this turn join the batch.
    await Promise.resolve();
    try {
      while (this.#waiting.length > 0 && !this.#over) {
        const batch = this.#waiting.splice(0);
        this.#waitingBytes = 0;
        const objects = batch.flatMap(({ type, stored, previous }) => {
          if (type === 'BOOKMARK') return [];
          return previous ? [stored, previous] : [stored];
        });
        await this.#versions.prepare?.(objects);
        for (const waiting of batch) if (!this.#over) this.#show(waiting);
      }
      if (this.#ending) this.#finish(this.#ending.error);
    } catch (error) {
      this.#watch?.stop();
      this.#finish(error instanceof Error ? error : new Error(String(error)));
    } finally {
      this.#running = false;
    }
    this.#resume();
  }

  #show({ type, stored, previous }: Waiting): void {
    if (type === 'BOOKMARK') {
      this.#sink.event(type, stored);
      return;
    }
    const view = this.#versions.view(stored);
    const before = previous && this.#versions.view(previous);
    const is = this.#select?.(view) ?? true;
    const was = before ? this.#select?.(before) : is;
    if (is) this.#sink.event(was ? type : 'ADDED', view);
    else if (before && was) this.#sink.event('DELETED', departed(before, stored.revision));
  }

  #finish(error: Error | undefined): void {
    if (this.#over) return;
    this.#over = true;
    this.#sink.end(error);
  }
}

/** An object as it was when it left the reader's sight, with the revision at which it did. */
function departed({ key, object }: Stored, revision: number): Stored {
  const metadata = { ...object.metadata, resourceVersion: String(revision) };
  return Entry.unstored(key, revision, untypedForm({ ...object, metadata }));
}
