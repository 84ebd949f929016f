/** One of several objects that are alike, and how many they are. */
export interface TallyEntry<T> {
  readonly one: T;
  readonly count: number;
}

/**
 * Objects counted instead of listed. `of` says under which value each is counted, `traits` what makes two of them alike;
 * both depend on the object alone. Who wants to know how many of thousands are in some state looks at one of each sort.
 */
export class Tally<T> {
  readonly #of: (object: T) => string;
  readonly #traits: (object: T) => string;
  readonly #areAlike: (before: T, after: T) => boolean;
  readonly #sorts = new Map<string, Map<string, { readonly one: T; count: number }>>();

  /** `areAlike`: whether two versions of an object are counted in the same place, where that is found out faster. */
  constructor(
    of: (object: T) => string,
    traits: (object: T) => string,
    areAlike: (before: T, after: T) => boolean = () => false,
  ) {
    this.#of = of;
    this.#traits = traits;
    this.#areAlike = areAlike;
  }

  get(value: string): readonly TallyEntry<T>[] {
    return [...(this.#sorts.get(value)?.values() ?? [])];
  }

  /** `before` is what was counted, `after` what is to be; undefined where there is none. */
  change(before: T | undefined, after: T | undefined): void {
    if (before && after && this.#areAlike(before, after)) return;
    const [from, to] = [before && this.#of(before), after && this.#of(after)];
    const [was, is] = [before && this.#traits(before), after && this.#traits(after)];
    if (from === to && was === is) return;
    if (from !== undefined && was !== undefined) this.#remove(from, was);
    if (after && to !== undefined && is !== undefined) this.#add(to, is, after);
  }

  #add(value: string, traits: string, one: T): void {
    let sorts = this.#sorts.get(value);
    if (!sorts) {
      sorts = new Map();
      this.#sorts.set(value, sorts);
    }
    const sort = sorts.get(traits);
    if (sort) sort.count++;
    else sorts.set(traits, { one, count: 1 });
  }

  #remove(value: string, traits: string): void {
    const sorts = this.#sorts.get(value);
    const sort = sorts?.get(traits);
    if (!sorts || !sort || --sort.count > 0) return;
    sorts.delete(traits);
    if (sorts.size === 0) this.#sorts.delete(value);
  }
}
