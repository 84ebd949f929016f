/** Skiff's half of a sequence, which needs only the peer's answers, and their file format. */

import { readFileSync } from 'node:fs';
import { nodes, pods } from '../../src/kube/api/core/v1.gen.ts';
import { resourceclaims } from '../../src/kube/api/resource/v1.gen.ts';
import { compare, type Difference } from './compare.ts';
import type { Profile } from './generate/profiles.ts';
import { type Context, ruleFor } from './known.ts';
import type { Skiff } from './skiff.ts';
import type { Answer, Step } from './steps.ts';

/** A step with the peer's answer. */
export interface AnsweredStep extends Step, Partial<Answer> {}

/** One line of a recording. */
export interface Recording {
  readonly seed: number;
  readonly profile: Profile;
  readonly steps: readonly AnsweredStep[];
}

export const readRecordings = (file: string): Recording[] =>
  readFileSync(file, 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

export interface Verdict {
  readonly unexplained: readonly Difference[];
  /** The reasons of the known differences. */
  readonly reasons: readonly string[];
  /** Whether the sequence cannot go on. */
  readonly hasDiverged: boolean;
}

export function verdictOf(differences: readonly Difference[], context: Context): Verdict {
  const rules = differences.map((difference) => ruleFor(difference, context));
  return {
    unexplained: differences.filter((_, i) => !rules[i]),
    reasons: rules.flatMap((rule) => rule?.reason ?? []),
    hasDiverged: differences.some(({ about }) => about.startsWith('fact')),
  };
}

export class Judge {
  readonly #skiff: Skiff;
  readonly #titles: string[] = [];
  #facts: Record<'peer' | 'skiff', Answer['facts']> = { peer: {}, skiff: {} };

  constructor(skiff: Skiff) {
    this.#skiff = skiff;
  }

  async check({ decisions = [], facts = {}, asleep = [], ...step }: AnsweredStep): Promise<Verdict> {
    this.#titles.push(step.title);
    const ours = await this.#skiff.follow(step, { decisions, facts });
    const before = this.#facts.peer;
    const peer = { decisions, asleep, facts: { ...before, ...facts } };
    const skiff = { decisions: ours.decisions, facts: { ...this.#facts.skiff, ...ours.facts } };
    this.#facts = { peer: peer.facts, skiff: skiff.facts };
    const { mirror, profile } = this.#skiff;
    const objects = { pods: mirror.list(pods), nodes: mirror.list(nodes), claims: mirror.list(resourceclaims) };
    return verdictOf(compare(peer, skiff), { ...objects, profile, titles: this.#titles, before, peer, skiff });
  }
}
