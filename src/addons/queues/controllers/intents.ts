import { keyOf } from '../../../kube/client/store.ts';
import type { Workload } from '../api/resources.ts';
import {
  activeAdmission,
  type Eviction,
  evicted,
  isFinished,
  type Reservation,
  reserved,
} from '../api/workload-status.ts';

interface Intent {
  readonly reservation?: Reservation;
  readonly eviction?: Eviction;
}

/**
 * Decisions that the informer does not show yet. One is dropped when the informer shows it, or when the Workload has
 * changed so that it no longer applies. A failed write does not drop it, because the write may have taken effect.
 */
export class Intents {
  readonly #intents = new Map<string, Intent & { readonly uid: string; readonly generation: number | undefined }>();

  get(key: string): Intent | undefined {
    return this.#intents.get(key);
  }

  add(stored: Workload, intent: Intent): void {
    const { uid, generation } = stored.metadata;
    const key = keyOf(stored);
    this.#intents.set(key, { ...this.#intents.get(key), ...intent, uid, generation });
  }

  /** Call with every version that the informer shows. */
  settle(key: string, stored: Workload | undefined): void {
    const intent = this.#intents.get(key);
    if (!intent) return;
    const { reservation, eviction, uid, generation } = intent;
    if (stored?.metadata.uid === uid && !isFinished(stored)) {
      if (reservation && !stored.status?.admission && stored.metadata.generation === generation) return;
      if (eviction && activeAdmission(stored)) {
        this.#intents.set(key, { eviction, uid, generation });
        return;
      }
    }
    this.#intents.delete(key);
  }

  /** The Workload as it will be; the same object if nothing is outstanding. */
  apply(stored: Workload, now: number): Workload {
    const { reservation, eviction } = this.#intents.get(keyOf(stored)) ?? {};
    const workload = reservation ? reserved(stored, reservation, now) : stored;
    return eviction ? evicted(workload, eviction, now) : workload;
  }
}
