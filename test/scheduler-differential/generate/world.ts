import type { Chance } from '../../fuzz/chance.ts';
import type { Mirror } from '../mirror.ts';
import { NAMESPACES, type Step } from '../steps.ts';

const features = [
  ...['taints', 'cordons', 'images', 'extended', 'initContainers', 'podResources', 'ports', 'gates', 'priorities'],
  ...['nodeAffinity', 'podAffinity', 'spread', 'owners', 'namespaces', 'volumes', 'disks', 'devices', 'randomFields'],
] as const;
export type Feature = (typeof features)[number];

/** kube-scheduler takes a second for each pod whose volumes it binds. */
const odds: Partial<Record<Feature, number>> = { priorities: 2, randomFields: 2, volumes: 4 };

/** Later steps may read what earlier ones did from the mirror. */
export type Steps = Generator<Step, void>;

/** The state of one sequence's generator. Each uses only some features, so that their rules decide more often. */
export class World {
  readonly chance: Chance;
  readonly mirror: Mirror;
  readonly #features: ReadonlySet<Feature>;
  #serial = 0;

  constructor(chance: Chance, mirror: Mirror) {
    this.chance = chance;
    this.mirror = mirror;
    const share = chance.pick([2, 3, 3, 4]);
    this.#features = new Set(features.filter((feature) => chance.oneIn(odds[feature] ?? share)));
  }

  has(feature: Feature): boolean {
    return this.#features.has(feature);
  }

  /** True once in `n` times if the sequence has the feature. */
  uses(feature: Feature, n = 2): boolean {
    return this.has(feature) && this.chance.oneIn(n);
  }

  /** A number that no other call returns. */
  serial(): number {
    return ++this.#serial;
  }

  namespace(): string {
    return this.has('namespaces') ? this.chance.pick(NAMESPACES) : 'a';
  }

  any<T>(from: readonly T[]): T | undefined {
    return from[this.chance.below(from.length)];
  }
}

/** From one to `most` different items. */
export function some<T>(chance: Chance, from: readonly T[], most: number): T[] {
  const left = [...from];
  return Array.from({ length: 1 + chance.below(most) }, () => left.splice(chance.below(left.length), 1)).flat();
}

/** From one to `most` results of `make`. */
export const several = <T>(chance: Chance, most: number, make: (index: number) => T): T[] =>
  Array.from({ length: 1 + chance.below(most) }, (_, i) => make(i));
