/** Counts property reads, as a measure of work that does not depend on the machine. */
export class ReadCounter {
  reads = 0;

  /** `value`, with its own properties and elements counted. */
  watch<T extends object>(value: T): T {
    return new Proxy(value, {
      get: (target, key) => {
        this.reads++;
        return Reflect.get(target, key);
      },
    });
  }

  during(run: () => unknown): number {
    const before = this.reads;
    run();
    return this.reads - before;
  }
}

export const times = <T>(length: number, make: (index: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
