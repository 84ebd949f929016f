/** Smaller reads are ordinary requests, and are not counted. */
const MIN_CHUNK_BYTES = 4 * 1024;
/** What all uploads together may read in one event loop iteration, and what one reads before it can be paused. */
export const TURN_BYTES = 512 * 1024;
export const BURST_BYTES = 128 * 1024;

interface Source {
  pause(): void;
  resume(): void;
}

/**
 * Lets uploads take turns once they fill an event loop iteration. libuv reads up to 2 MiB from each socket, so a few fast
 * clients would stretch every iteration, and the controllers get one time slice in each.
 */
export class UploadPace {
  readonly #nextTurn: (run: () => void) => void;
  readonly #paused = new Set<Source>();
  readonly #sincePause = new WeakMap<Source, number>();
  #bytes = 0;
  #isScheduled = false;

  constructor(nextTurn: (run: () => void) => void = setImmediate) {
    this.#nextTurn = nextTurn;
  }

  /** Call it for each chunk. It may pause the source, and then resumes it in a later iteration. */
  read(source: Source, bytes: number): void {
    if (bytes < MIN_CHUNK_BYTES) return;
    this.#bytes += bytes;
    this.#schedule();
    const own = (this.#sincePause.get(source) ?? 0) + bytes;
    const mustWait = own >= BURST_BYTES && this.#bytes >= TURN_BYTES;
    this.#sincePause.set(source, mustWait ? 0 : own);
    if (!mustWait) return;
    this.#paused.add(source);
    source.pause();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#nextTurn(this.#turn);
  }

  readonly #turn = (): void => {
    this.#isScheduled = false;
    this.#bytes = 0;
    for (const source of [...this.#paused.values().take(TURN_BYTES / BURST_BYTES)]) {
      this.#paused.delete(source);
      source.resume();
    }
    if (this.#paused.size > 0) this.#schedule();
  };
}

export const uploadPace = new UploadPace();
