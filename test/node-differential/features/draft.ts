/** A pod under construction. The API server says in a dry run whether each change is valid. */

import type { Pod } from '../../../src/kube/api/core/v1.gen.ts';
import { isJsonObject, type JsonObject } from '../../../src/kube/schema/json/json.ts';
import { type JsonPath, valueAt, withValue } from '../../differential/json-paths.ts';
import type { Chance } from '../../fuzz/chance.ts';

export type Role = 'init' | 'sidecar' | 'main';

export interface DraftContainer {
  readonly name: string;
  readonly role: Role;
  readonly path: JsonPath;
  /** The first of ten ports that no other container has, also on the host's network. */
  readonly port: number;
  /** Its behaviour, for image/run.sh. */
  readonly words: string[];
}

/** Returns the pod with its defaults, or undefined if it is invalid or unfit for the test. */
export type Admit = (pod: JsonObject) => Promise<Pod | undefined>;

export class Draft {
  readonly chance: Chance;
  readonly containers: readonly DraftContainer[];
  /** Most pods get no feature that keeps them from starting, since it would hide the others. */
  readonly mayFail: boolean;
  pod: JsonObject;
  readonly #admit: Admit;

  constructor(chance: Chance, admit: Admit, pod: JsonObject, containers: readonly DraftContainer[]) {
    this.chance = chance;
    this.containers = containers;
    this.mayFail = chance.oneIn(5);
    this.pod = pod;
    this.#admit = admit;
  }

  get(...path: JsonPath): unknown {
    return valueAt(this.pod, path);
  }

  async replace(candidate: unknown): Promise<boolean> {
    if (!isJsonObject(candidate) || !(await this.#admit(candidate))) return false;
    this.pod = candidate;
    return true;
  }

  set(path: JsonPath, value: unknown): Promise<boolean> {
    return this.replace(withValue(this.pod, path, value));
  }

  append(path: JsonPath, ...items: unknown[]): Promise<boolean> {
    const list = this.get(...path);
    return this.set(path, [...(Array.isArray(list) ? list : []), ...items]);
  }

  /** Sets each field once in `n` times, to one of its values. */
  async sprinkle(path: JsonPath, n: number, fields: Readonly<Record<string, readonly unknown[]>>): Promise<void> {
    for (const [name, values] of Object.entries(fields))
      if (this.chance.oneIn(n)) await this.set([...path, name], this.chance.pick(values));
  }

  /** One of `usual`, or sometimes one of `failing` in a pod that may fail. */
  pick<T>(usual: readonly T[], failing: readonly T[] = []): T {
    return this.chance.pick(this.mayFail && failing.length > 0 && this.chance.oneIn(6) ? failing : usual);
  }

  /** An object with each field once in `n` times. */
  some(n: number, fields: Readonly<Record<string, readonly unknown[]>>): JsonObject {
    const chosen = Object.entries(fields).filter(() => this.chance.oneIn(n));
    return Object.fromEntries(chosen.map(([name, values]) => [name, this.chance.pick(values)]));
  }

  times<T>(counts: readonly number[], make: (index: number) => T): T[] {
    return Array.from({ length: this.chance.pick(counts) }, (_, index) => make(index));
  }
}
