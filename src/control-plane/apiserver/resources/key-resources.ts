import type { ServedResource } from '../interfaces/core.ts';
import type { Resources } from './resource-table.ts';

const ROOT = '/registry/'.length;

/** Maps store keys to resources. Only the prefixes of served resources are cached. */
export class KeyResources {
  readonly #resources: Resources;
  /** By prefix. False if the prefix has another segment ("/registry/services/specs/"). */
  readonly #byPrefix = new Map<string, ServedResource | false>();
  #generation = 0;

  constructor(resources: Resources) {
    this.#resources = resources;
  }

  /** Any version with the key's prefix. */
  of(key: string): ServedResource | undefined {
    if (this.#generation !== this.#resources.generation) {
      this.#generation = this.#resources.generation;
      this.#byPrefix.clear();
    }
    const first = key.indexOf('/', ROOT) + 1;
    const short = key.slice(0, first);
    const found = this.#byPrefix.get(short);
    if (found) return found;
    const long = key.slice(0, key.indexOf('/', first) + 1);
    if (found === false) return this.#byPrefix.get(long) || this.#lookUp(long);
    return this.#lookUp(short) ?? this.#lookUp(long);
  }

  #lookUp(prefix: string): ServedResource | undefined {
    for (const served of this.#resources.all()) {
      if (served.prefix !== prefix) continue;
      this.#byPrefix.set(prefix, served);
      const parent = prefix.slice(0, prefix.indexOf('/', ROOT) + 1);
      if (parent !== prefix) this.#byPrefix.set(parent, false);
      return served;
    }
    return undefined;
  }
}
