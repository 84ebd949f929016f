import { createHash } from 'node:crypto';
import { isNotFound } from '../../api/errors.ts';
import { escapeValue } from '../../api/fields.ts';
import type { KubeObject } from '../../api/resource.ts';
import { stableStringify } from '../../api/template-hash.ts';
import type { Client } from '../../client/client.ts';
import { Informer } from '../../client/informer.ts';
import type { EventRecorder } from '../../client/recorder.ts';
import { splitKey } from '../../client/store.ts';
import type { WorkItem, WorkObject } from '../../client/work-guard.ts';
import type { Clock, Timer } from '../../utils/clock.ts';
import type { Logger } from '../../utils/log.ts';
import { idOf, type Suspect, skipMs, strikesFor } from './blame.ts';
import { describeSuspect } from './check.ts';
import { recordedKeys } from './marker.ts';

/** Suspects are retried one after the other, so that the next crash tells them apart. */
const RETRY_SPACING_MS = 2000;
/** How long a released item's strikes are remembered. */
const PROBATION_MS = 3_600_000;
/** So many completed reconciles clear the strikes of an ordinary kill. One is too few: the next may be what crashes. */
const COMPLETIONS_TO_CLEAR = 3;

export interface QuarantineOptions {
  readonly client: Client;
  readonly recorder: EventRecorder;
  readonly clock: Clock;
  readonly log: Logger;
  save(suspects: readonly Suspect[]): void;
}

interface Case {
  suspect: Suspect;
  completions: number;
  timer?: Timer;
  informer?: Informer<KubeObject>;
  readonly waiting: Set<() => void>;
}

/** What a user can change to release an object. Other controllers go on writing its status. */
function fingerprintOf(object: KubeObject): string {
  const { resourceVersion: _, managedFields: __, ...metadata } = object.metadata;
  return createHash('sha256')
    .update(stableStringify({ ...object, metadata, status: null }))
    .digest('hex');
}

/** Skips the suspects of earlier crashes until their time is over or their objects change. */
export class Quarantine {
  readonly #options: QuarantineOptions;
  readonly #cases = new Map<string, Case>();
  /** The skipped cases by worker, so that the usual answer of `skips` takes one look-up. */
  #skipped = new Map<string, Case[]>();

  constructor(suspects: readonly Suspect[], options: QuarantineOptions) {
    this.#options = options;
    for (const suspect of suspects)
      this.#cases.set(idOf(suspect.item), { suspect, completions: 0, waiting: new Set() });
    this.#changed();
    for (const [i, one] of [...this.#cases.values()].entries()) this.#open(one, i * RETRY_SPACING_MS);
  }

  get suspects(): Suspect[] {
    return [...this.#cases.values()].map(({ suspect }) => suspect);
  }

  skips({ worker, key, template }: WorkItem, resume: () => void): boolean {
    const found = this.#skipped
      .get(worker)
      ?.find(
        ({ suspect: { item, strikes } }) =>
          recordedKeys(key).includes(item.key) ||
          (template !== undefined && template === item.template && strikes >= strikesFor.stalledWithOthers),
      );
    found?.waiting.add(resume);
    return found !== undefined;
  }

  completed(item: WorkItem): void {
    const found = this.#cases.size > 0 ? this.#cases.get(idOf(item)) : undefined;
    if (found && found.suspect.strikes < strikesFor.stalledWithOthers && ++found.completions >= COMPLETIONS_TO_CLEAR)
      this.#forget(found);
  }

  stop(): void {
    for (const { timer, informer } of this.#cases.values()) {
      timer?.stop();
      informer?.stop();
    }
  }

  #open(one: Case, spacingMs: number): void {
    const { clock, log } = this.#options;
    const { item, strikes, isSkipped, isConfirmed } = one.suspect;
    if (!isSkipped) {
      one.timer = clock.after(PROBATION_MS, () => this.#forget(one));
      return;
    }
    const { message, remedy } = describeSuspect(one.suspect);
    log.warn(`${message}. ${remedy}`);
    const startTimer = () => {
      one.timer ??= clock.after(skipMs(strikes) + spacingMs, () => this.#release(one, 'retrying'));
    };
    if (!isConfirmed) startTimer();
    if (item.object) this.#follow(one, item.object, startTimer);
  }

  #follow(one: Case, { type, key }: WorkObject, startTimer: () => void): void {
    const { client, recorder, clock, log } = this.#options;
    const { namespace, name } = splitKey(key);
    const onMissing = () => {
      if (!one.suspect.isSkipped) return;
      if (one.suspect.fingerprint !== undefined) return this.#forget(one);
      // It may be its deletion that crashes, or it is an object of another cluster.
      this.#update(one, { isConfirmed: false });
      startTimer();
    };
    const onSeen = (object: KubeObject, isInitial: boolean) => {
      if (!one.suspect.isSkipped) return;
      const fingerprint = fingerprintOf(object);
      const known = one.suspect.fingerprint ?? (isInitial ? fingerprint : undefined);
      if (fingerprint !== known) return this.#release(one, 'the object has changed');
      if (!isInitial) return;
      this.#update(one, { fingerprint });
      const { message, remedy } = describeSuspect(one.suspect);
      recorder.event(object, 'Warning', 'Quarantined', `${message}. ${remedy}`);
    };
    const informer = new Informer(
      client.resource(type),
      { namespace, fieldSelector: `metadata.name=${escapeValue(name)}` },
      { clock, log, onSyncError: (error) => isNotFound(error) && onMissing() },
    );
    one.informer = informer;
    informer.addHandler({
      onAdd: onSeen,
      onUpdate: (_, object) => onSeen(object, false),
      onDelete: () => this.#forget(one),
    });
    informer.hasSynced.then(
      () => informer.store.size === 0 && onMissing(),
      () => {}, // stopped before the first list
    );
    informer.start();
  }

  /** Keeps the strikes, so that another crash is conclusive. */
  #release(one: Case, why: string): void {
    const { worker, key } = one.suspect.item;
    this.#options.log.info({ controller: worker, key }, `released from quarantine: ${why}`);
    one.timer?.stop();
    one.timer = this.#options.clock.after(PROBATION_MS, () => this.#forget(one));
    this.#update(one, { isSkipped: false, isConfirmed: false, fingerprint: undefined });
    const waiting = [...one.waiting];
    one.waiting.clear();
    for (const resume of waiting) resume();
  }

  #forget(one: Case): void {
    if (one.suspect.isSkipped) this.#release(one, 'the object is gone');
    one.timer?.stop();
    one.informer?.stop();
    this.#cases.delete(idOf(one.suspect.item));
    this.#changed();
  }

  #update(one: Case, change: Partial<Suspect>): void {
    one.suspect = { ...one.suspect, ...change };
    this.#changed();
  }

  #changed(): void {
    const skipped = [...this.#cases.values()].filter(({ suspect }) => suspect.isSkipped);
    this.#skipped = Map.groupBy(skipped, ({ suspect }) => suspect.item.worker);
    this.#options.save(this.suspects);
  }
}
