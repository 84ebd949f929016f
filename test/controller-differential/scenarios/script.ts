/** What the scenarios share to write their rounds. */

import type { JsonObject } from '../../../src/kube/schema/json/json.ts';
import type { Chance } from '../../fuzz/chance.ts';
import type { KindName } from '../kinds.ts';
import { type Round, SEQUENCE_LABEL, type Step, type Target } from '../steps.ts';
import type { Templates } from '../templates.ts';

/** Sequences are played in lockstep, so they have about the same length. */
const ROUNDS = 20;

/** Adds one or more rounds. */
export type Move = () => void;

export const create = (kind: KindName, name: string, object: JsonObject, metadata: JsonObject = {}): Step => ({
  do: 'create',
  kind,
  object: { ...object, metadata: { ...metadata, name } },
});

export const patch = (target: Target, body: JsonObject): Step => ({ do: 'patch', target, body });

/** The metadata that assigns a cluster-scoped object to its sequence. */
export const scoped = (labels: JsonObject = {}) => ({ labels: { ...labels, [SEQUENCE_LABEL]: '$NS' } });

export class Script {
  readonly chance: Chance;
  readonly templates: Templates;
  readonly rounds: Round[] = [[create('Namespace', '$NS', {}, scoped())]];

  hasBudget = false;
  hasRecreateStrategy = false;

  constructor(chance: Chance, templates: Templates) {
    this.chance = chance;
    this.templates = templates;
  }

  /** Adds a round. The controllers do not settle between its steps, so their order must not matter. */
  add(...steps: Step[]): void {
    this.rounds.push(steps);
    // The peer's Recreate rollout notices the end of a pod only if no other pod is left in the API.
    if (this.hasRecreateStrategy && steps.some((step) => step.do === 'tick' || step.do === 'stop'))
      this.rounds.push([{ do: 'resync', kind: 'Deployment' }]);
  }

  /** After a change that the peer's budget would notice only with the next change of one of its pods. */
  resyncBudget(): void {
    if (this.hasBudget) this.add({ do: 'resync', kind: 'PodDisruptionBudget' });
  }

  pick<const T extends readonly unknown[]>(...from: T): T[number] {
    return this.chance.pick(from);
  }

  /** `fields` once in `n` times. */
  sometimes(n: number, fields: JsonObject): JsonObject {
    return this.chance.oneIn(n) ? fields : {};
  }

  any(kind: KindName): Target {
    return { kind, nth: this.chance.below(12) };
  }

  pod(among: 'active' | 'running' | 'released' = 'active'): Target {
    return { kind: 'Pod', nth: this.chance.below(12), among };
  }

  tick(times = 1): void {
    for (let n = 0; n < times; n++) this.add({ do: 'tick' });
  }

  /** Makes random moves, each followed by `after`, until `spare` rounds are left. */
  fill(moves: readonly Move[], after: Move = () => {}, spare = 0): void {
    while (this.rounds.length < ROUNDS - spare) {
      this.chance.pick(moves)();
      after();
    }
  }

  /** The kubelet does some, all or none of its work. */
  readonly kubelet: Move = () => {
    for (let n = this.pick(0, 1, 1, 2); n > 0; n--)
      this.add({ do: this.pick('tick', 'tick', 'tick', 'start', 'stop') });
  };
}
