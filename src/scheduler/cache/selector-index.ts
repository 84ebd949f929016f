import type { PodSelector, Selectable } from '../model/pod-selector.ts';

const EVERYWHERE = '';
/** Of a selector's namespaces and of its labels, so that the buckets are not their product. */
const MAX_INDEXED = 8;

/**
 * Finds what has a selector that may choose a pod, without asking every selector: most want labels with one value, and are
 * kept under the one that fewest others are, and their namespaces.
 */
export class SelectorIndex<T> {
  readonly #buckets = new Map<string, Set<T>>();

  add(selector: PodSelector, item: T): void {
    const size = (name: string) => this.#buckets.get(name)?.size ?? 0;
    for (const names of bucketsOf(selector)) {
      const name = names.reduce((best, other) => (size(other) < size(best) ? other : best));
      const bucket = this.#buckets.get(name);
      if (bucket) bucket.add(item);
      else this.#buckets.set(name, new Set([item]));
    }
  }

  delete(selector: PodSelector, item: T): void {
    for (const name of bucketsOf(selector).flat()) {
      const bucket = this.#buckets.get(name);
      if (bucket?.delete(item) && bucket.size === 0) this.#buckets.delete(name);
    }
  }

  /** All that may choose the pod, and some that do not. */
  *candidates({ namespace, labels }: Selectable): Iterable<T> {
    if (this.#buckets.size === 0) return;
    for (const place of [namespace, EVERYWHERE]) {
      yield* this.#buckets.get(`${place}/`) ?? [];
      for (const key in labels) yield* this.#buckets.get(`${place}/${key}=${labels[key]}`) ?? [];
    }
  }
}

/** For each namespace, the buckets of which any would do. */
function bucketsOf({ namespaces, namespaceSelector, selector }: PodSelector): readonly string[][] {
  const wanted = selector.requirements.filter(({ key }) => selector.exact(key) !== undefined).slice(0, MAX_INDEXED);
  const labels = wanted.length > 0 ? wanted.map(({ key }) => `${key}=${selector.exact(key)}`) : [''];
  const places = namespaceSelector || namespaces.size > MAX_INDEXED ? [EVERYWHERE] : [...namespaces];
  return places.map((namespace) => labels.map((label) => `${namespace}/${label}`));
}
