import type { Clock } from '../../utils/async/clock.ts';

/** Expectations expire after this long, in case an event was missed. */
export const EXPECTATION_TIMEOUT_MS = 5 * 60_000;

interface Expected {
  creations: number;
  /** Keys of the objects whose deletion is awaited. */
  readonly deletions: Set<string>;
  readonly since: number;
}

/**
 * Tracks, per owner, the creates and deletes that the informer has not shown yet. Syncing before then would repeat them
 * (ControllerExpectations with UID tracking).
 */
export class Expectations {
  readonly #clock: Clock;
  readonly #expected = new Map<string, Expected>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Replaces earlier expectations. */
  expect(key: string, creations: number, deletions: readonly string[] = []): void {
    this.#expected.set(key, { creations, deletions: new Set(deletions), since: this.#clock.now() });
  }

  creationObserved(key: string, count = 1): void {
    const expected = this.#expected.get(key);
    if (expected) expected.creations -= count;
  }

  deletionObserved(key: string, deleted: string): void {
    this.#expected.get(key)?.deletions.delete(deleted);
  }

  /** Whether the expectations are fulfilled or expired. */
  satisfied(key: string): boolean {
    const expected = this.#expected.get(key);
    if (!expected) return true;
    if (expected.creations <= 0 && expected.deletions.size === 0) return true;
    return this.#clock.now() - expected.since > EXPECTATION_TIMEOUT_MS;
  }

  forget(key: string): void {
    this.#expected.delete(key);
  }
}
