/** The bytes of a record's line. Hosts, names and namespaces are ASCII. */
export const lineSize = (key: string, namespace: string): number => key.length + namespace.length + 2;

/**
 * Divides a record's bytes among namespaces. One may grow to half of what remains free, which is a third of an otherwise
 * empty record, so it cannot leave the others without room.
 */
export class RecordSpace {
  #free: number;
  readonly #used = new Map<string, number>();

  constructor(bytes: number) {
    this.#free = bytes;
  }

  /** Counts a line that is already recorded, once for the record and once for each namespace that needs it. */
  hold(bytes: number, namespaces: Iterable<string>): void {
    this.#free -= bytes;
    for (const namespace of namespaces) this.#used.set(namespace, (this.#used.get(namespace) ?? 0) + bytes);
  }

  /** Counts a new line, if the namespace has room for it. */
  take(bytes: number, namespace: string): boolean {
    const fits = 2 * ((this.#used.get(namespace) ?? 0) + bytes) <= this.#free - bytes;
    if (fits) this.hold(bytes, [namespace]);
    return fits;
  }
}
