import type { KubeObject } from '../../api/machinery/resource.ts';
import { type Identity, identityOf } from './graph.ts';

interface Scan {
  /** The serial number of the last `request` before the scan began. */
  readonly covers: number;
  readonly found: Promise<readonly KubeObject[]>;
}

/**
 * Finds the dependents of an owner that the informers do not show yet. An orphan deletion that missed one would leave
 * it to be collected. A scan lists every kind, so all owners whose deletion was seen before it began share it.
 */
export class UncachedDependents {
  readonly #scan: (namespace: string) => Promise<readonly KubeObject[]>;
  /** By owner key. */
  readonly #requests = new Map<string, number>();
  /** The latest scan, by namespace. */
  readonly #scans = new Map<string, Scan>();
  #serial = 0;

  /** `scan` returns the objects whose live version is not in the cache. */
  constructor(scan: (namespace: string) => Promise<readonly KubeObject[]>) {
    this.#scan = scan;
  }

  /** Call it when an owner's orphan deletion is seen, and `forget` once that is done. */
  request(key: string): void {
    this.#requests.set(key, ++this.#serial);
  }

  forget(key: string): void {
    this.#requests.delete(key);
    if (this.#requests.size === 0) this.#scans.clear();
  }

  async of(key: string, { namespace, uid }: Identity): Promise<Identity[]> {
    const needed = this.#requests.get(key) ?? ++this.#serial;
    let scan = this.#scans.get(namespace);
    // One scan at a time, so that the requests that arrive meanwhile share the next.
    if (scan && scan.covers < needed) await scan.found.catch(() => {});
    scan = this.#scans.get(namespace);
    if (!scan || scan.covers < needed) {
      scan = { covers: this.#serial, found: this.#scan(namespace) };
      this.#scans.set(namespace, scan);
    }
    try {
      const found = await scan.found;
      return found.filter(({ metadata }) => metadata.ownerReferences?.some((one) => one.uid === uid)).map(identityOf);
    } catch (error) {
      if (this.#scans.get(namespace) === scan) this.#scans.delete(namespace);
      throw error;
    }
  }
}
