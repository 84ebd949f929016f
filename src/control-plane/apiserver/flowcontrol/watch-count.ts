import type { RequestInfo } from '../http/transport/request-info.ts';

/** Counts the watches of one resource: cluster-wide, by namespace and by object. */
class Watches {
  all = 0;
  readonly #narrow = new Map<string, number>();

  add(namespace: string, name: string, by: number): void {
    if (namespace === '' && name === '') {
      this.all += by;
      return;
    }
    const key = `${namespace}/${name}`;
    const count = (this.#narrow.get(key) ?? 0) + by;
    if (count > 0) this.#narrow.set(key, count);
    else this.#narrow.delete(key);
  }

  get isEmpty(): boolean {
    return this.all === 0 && this.#narrow.size === 0;
  }

  /** The number of watches that may receive a change of the object. */
  concernedBy(namespace: string, name: string): number {
    let count = this.all;
    if (this.#narrow.size === 0) return count;
    if (namespace !== '') count += this.#narrow.get(`${namespace}/`) ?? 0;
    if (name !== '') count += this.#narrow.get(`${namespace}/${name}`) ?? 0;
    return count;
  }
}

/** Counts the watches that a write will notify, which is work that continues after its response. */
export class WatchCount {
  readonly #byResource = new Map<string, Map<string, Watches>>();

  /** Counts a watch. Returns a function that removes it. */
  add({ group, resource, namespace, name }: RequestInfo, fieldSelector: string | undefined): () => void {
    // Per-node pod watches are not counted: of thousands, a change reaches only one.
    if (resource === 'pods' && fieldSelector !== undefined && /(^|,)spec\.nodeName==?[^,=]/.test(fieldSelector))
      return () => {};
    const byGroup = this.#byResource.get(resource) ?? new Map<string, Watches>();
    this.#byResource.set(resource, byGroup);
    const watches = byGroup.get(group) ?? new Watches();
    byGroup.set(group, watches);
    watches.add(namespace, name, 1);
    return () => {
      watches.add(namespace, name, -1);
      if (watches.isEmpty) byGroup.delete(group);
      if (byGroup.size === 0) this.#byResource.delete(resource);
    };
  }

  concernedBy({ group, resource, namespace, name }: RequestInfo): number {
    return this.#byResource.get(resource)?.get(group)?.concernedBy(namespace, name) ?? 0;
  }
}
