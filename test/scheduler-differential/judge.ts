/** Skiff's half of a sequence, which needs only the peer's answers, and their file format. */

import { readFileSync } from 'node:fs';
import { type Pod, pods } from '../../src/kube/api/core/v1.gen.ts';
import { compare, type Difference } from './compare.ts';
import type { Profile } from './generate/profiles.ts';
import { isOnNode, known } from './known.ts';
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

export class Judge {
  readonly #skiff: Skiff;
  readonly #steps: Step[] = [];
  readonly #placed: (readonly Pod[])[] = [];
  readonly #facts: Record<'peer' | 'skiff', Record<string, string | null>> = { peer: {}, skiff: {} };

  constructor(skiff: Skiff) {
    this.#skiff = skiff;
  }

  async check({ decisions = [], facts = {}, asleep = [], ...step }: AnsweredStep): Promise<Verdict> {
    this.#steps.push(step);
    const ours = await this.#skiff.follow(step, { decisions, facts });
    const differences = compare(
      { decisions, facts: Object.assign(this.#facts.peer, facts) },
      { decisions: ours.decisions, facts: Object.assign(this.#facts.skiff, ours.facts) },
    );
    const { mirror } = this.#skiff;
    this.#placed.push(mirror.list(pods, isOnNode));
    const context = { mirror, steps: this.#steps, placed: this.#placed, asleep, hasDecided: decisions.length > 0 };
    const matches = differences.map((difference) => known.find((one) => one.matches(difference, context)));
    const isExcused = matches.some((match) => match?.diverges);
    const unexplained = isExcused ? [] : differences.filter((_, i) => !matches[i]);
    return {
      unexplained,
      reasons: matches.flatMap((match) => match?.reason ?? []),
      hasDiverged: isExcused || unexplained.some(({ about }) => about.startsWith('fact')),
    };
  }
}
