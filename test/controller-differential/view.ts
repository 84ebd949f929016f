/** What the watches have shown of one sequence's namespace. */

import type { Event, Pod } from '../../src/kube/api/core/v1.gen.ts';
import { isPodActive, isPodReady, isPodTerminal } from '../../src/kube/api/helpers/pod-status.ts';
import type { KubeObject, ResourceType } from '../../src/kube/api/machinery/resource.ts';
import type { JsonObject } from '../../src/kube/schema/json/json.ts';
import { getOrCreate } from '../../src/lib/collections/get-or-create.ts';
import { Aliases } from './aliases.ts';
import { kinds } from './kinds.ts';
import { byAlias, type Entry, entryOf, objectsOf } from './snapshot.ts';

/** The worst moments of a round. Less is better in each. */
export interface Extremes {
  /** Pods that have not ended and are not being deleted. */
  readonly activePods: number;
  /** Also those that are being deleted. */
  readonly unfinishedPods: number;
  /** How far the number of ready pods fell. */
  readonly readyPodsLost: number;
  readonly podsCreated: number;
}

export interface Outcome {
  readonly objects: JsonObject;
  /** The names of the sequence's own nodes. */
  readonly nodes: readonly string[];
  /** All so far, without their messages and counts. */
  readonly events: readonly string[];
  /** The objects and types, such as "Pod/a Normal", whose events have reached Kubernetes' rate limit. */
  readonly limited?: readonly string[];
  /** The status code of each step. */
  readonly responses: readonly number[];
  readonly extremes: Extremes;
}

/** A namespace as it was at time `at`. */
export interface Dump {
  readonly namespace: string;
  readonly at: number;
  readonly objects: readonly KubeObject[];
  readonly aliases: Readonly<Record<string, string>>;
}

/** Only the test writes these. */
const BACKGROUND = new Set(['Namespace', 'ServiceAccount', 'Node', 'StorageClass', 'Event']);

/** client-go's burst of events for one object and type. */
const EVENT_BURST = 25;

const isOf =
  <T extends KubeObject>(type: ResourceType<T>) =>
  (object: KubeObject): object is T =>
    object.kind === type.kind;

export class View {
  readonly namespace: string;
  /** Since `beginRound`. A repeated Event is no change. */
  changes = 0;
  readonly #aliases: Aliases;
  readonly #objects = new Map<string, KubeObject>();
  readonly #events = new Set<string>();
  /** The last version of each, by UID. */
  readonly #repeats = new Map<string, Event>();
  #entries = new WeakMap<KubeObject, Entry>();
  #readyAtFirst = 0;
  #extremes = { activePods: 0, unfinishedPods: 0, readyPodsLost: 0, podsCreated: 0 };

  constructor(namespace: string, epoch: number, aliases?: Dump['aliases']) {
    this.namespace = namespace;
    this.#aliases = new Aliases(namespace, epoch, aliases);
  }

  /** Returns whether this is news. */
  observe(object: KubeObject, isGone: boolean): boolean {
    const { uid } = object.metadata;
    if (isOf(kinds.Event)(object)) {
      this.#repeats.set(uid, object);
      if (this.#events.has(summaryOf(object))) return false;
      this.#events.add(summaryOf(object));
    } else if (this.#aliases.learn(object)) this.#entries = new WeakMap();
    const isNew = !this.#objects.has(uid);
    if (isGone) this.#objects.delete(uid);
    else this.#objects.set(uid, object);
    if (object.kind === 'Pod') this.#measure(isNew);
    this.changes++;
    return true;
  }

  beginRound(): void {
    this.changes = 0;
    this.#readyAtFirst = this.#count(isServing);
    this.#extremes = { activePods: 0, unfinishedPods: 0, readyPodsLost: 0, podsCreated: 0 };
    this.#measure(false);
  }

  list<T extends KubeObject>(type: ResourceType<T>): T[] {
    return [...this.#objects.values()].filter(isOf(type)).sort((a, b) => byAlias(this.#entry(a), this.#entry(b)));
  }

  outcome(responses: readonly number[]): Outcome {
    const compared = [...this.#objects.values()].filter(({ kind }) => !BACKGROUND.has(kind));
    const limited = [...Map.groupBy(this.#repeats.values(), (event) => summaryOf(event).split(' ', 2).join(' '))]
      .filter(([, all]) => all.reduce((sum, { count = 1 }) => sum + count, 0) >= EVENT_BURST)
      .map(([key]) => this.#aliases.apply(key));
    return {
      ...(limited.length > 0 && { limited }),
      objects: objectsOf(compared.map((object) => this.#entry(object))),
      nodes: this.list(kinds.Node).map(({ metadata }) => this.#aliases.apply(metadata.name)),
      events: [...new Set(this.#events.values().map((text) => this.#aliases.apply(text)))].sort(),
      responses,
      extremes: { ...this.#extremes },
    };
  }

  dump(at: number): Dump {
    return { namespace: this.namespace, at, objects: [...this.#objects.values()], aliases: this.#aliases.known };
  }

  #entry(object: KubeObject): Entry {
    return getOrCreate(this.#entries, object, () => entryOf(object, this.#aliases));
  }

  #count(wanted: (pod: Pod) => boolean): number {
    return [...this.#objects.values()].filter(isOf(kinds.Pod)).filter(wanted).length;
  }

  #measure(isNewPod: boolean): void {
    const before = this.#extremes;
    this.#extremes = {
      activePods: Math.max(before.activePods, this.#count(isPodActive)),
      unfinishedPods: Math.max(
        before.unfinishedPods,
        this.#count((pod) => !isPodTerminal(pod)),
      ),
      readyPodsLost: Math.max(before.readyPodsLost, this.#readyAtFirst - this.#count(isServing)),
      podsCreated: before.podsCreated + Number(isNewPod),
    };
  }
}

const isServing = (pod: Pod): boolean => isPodActive(pod) && isPodReady(pod);

const summaryOf = ({ involvedObject, type, reason, source }: Event): string =>
  `${involvedObject.kind}/${involvedObject.name} ${type} ${reason} from ${source?.component}`;
