import type { KubeObject } from '../../api/resource.ts';

/** What a controller wrote last to each of its objects, by key: an informer that does not show it yet tells of the past. */
export class WriteTracker {
  readonly #written = new Map<string, { readonly uid: string; readonly version: number }>();

  wrote(key: string, { metadata }: KubeObject): void {
    this.#written.set(key, { uid: metadata.uid, version: Number(metadata.resourceVersion) });
  }

  /** Whether the object is older than what was written. Its newer version will come as an event. */
  isStale(key: string, { metadata }: KubeObject): boolean {
    const written = this.#written.get(key);
    return written?.uid === metadata.uid && Number(metadata.resourceVersion) < written.version;
  }

  forget(key: string): void {
    this.#written.delete(key);
  }
}
