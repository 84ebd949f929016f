import type { HistoryMarker } from '../../kube/api/history/v1.gen.ts';
import { ownText } from '../../lib/own-text.ts';

export interface Marker extends Omit<HistoryMarker, 'time'> {
  /** Milliseconds since the epoch. */
  readonly time: number;
  readonly workload: string | undefined;
}

const MERGE_WINDOW_MS = 300_000;
const MAX_MARKERS = 1000;
const MAX_TEXT_LENGTH = 300;
/** An estimate of the heap that an object and its strings' headers take. */
const OVERHEAD_BYTES = 200;

const truncate = (text: string): string =>
  text.length <= MAX_TEXT_LENGTH ? text : ownText(`${text.slice(0, MAX_TEXT_LENGTH - 1)}…`.toWellFormed());

const sizeOf = ({ reason, message, kind, name, workload = '' }: Marker): number =>
  OVERHEAD_BYTES + 2 * (reason.length + message.length + kind.length + name.length + workload.length);

/** The chart markers of one namespace, oldest first. */
export class Markers {
  #all: Marker[] = [];
  #bytes = 0;

  get all(): readonly Marker[] {
    return this.#all;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Repeats within five minutes become one marker. `replayed`: it may have been added before the server restarted. */
  add(given: Marker, replayed = false): void {
    const marker: Marker = {
      ...given,
      reason: truncate(given.reason),
      message: truncate(given.message),
      kind: truncate(given.kind),
      name: truncate(given.name),
      workload: given.workload && truncate(given.workload),
    };
    const index = this.#all.findLastIndex((known) => isRepeat(known, marker));
    const known = this.#all[index];
    if (known) {
      if (!replayed) this.#all[index] = { ...known, count: Math.min(known.count + marker.count, 2 ** 31 - 1) };
      return;
    }
    this.#all.splice(this.#all.findLastIndex(({ time }) => time <= marker.time) + 1, 0, marker);
    this.#bytes += sizeOf(marker);
    if (this.#all.length > MAX_MARKERS) this.dropOne();
  }

  /** Drops the oldest marker of the more frequent type, so that a flood of warnings leaves the rollouts. */
  dropOne(): void {
    const warnings = this.#all.reduce((count, { type }) => count + Number(type === 'Warning'), 0);
    const frequent = warnings * 2 >= this.#all.length ? 'Warning' : 'Rollout';
    const index = this.#all.findIndex(({ type }) => type === frequent);
    for (const marker of this.#all.splice(index, 1)) this.#bytes -= sizeOf(marker);
  }

  dropUntil(time: number): void {
    if ((this.#all[0]?.time ?? Number.POSITIVE_INFINITY) > time) return;
    this.restore(this.#all.filter((marker) => marker.time > time));
  }

  restore(markers: readonly Marker[]): void {
    this.#all = [...markers];
    this.#bytes = this.#all.reduce((sum, marker) => sum + sizeOf(marker), 0);
  }
}

const isRepeat = (a: Marker, b: Marker): boolean =>
  Math.abs(a.time - b.time) < MERGE_WINDOW_MS &&
  a.name === b.name &&
  a.kind === b.kind &&
  a.type === b.type &&
  a.reason === b.reason &&
  (a.type === 'Warning' || a.message === b.message);
