/** What a plugin's PreFilter or PreScore keeps for the rest of one pod's cycle, by plugin name. */
export class CycleState {
  #data: Map<string, unknown> | undefined;

  write(key: string, value: unknown): void {
    this.#data ??= new Map();
    this.#data.set(key, value);
  }

  /** The caller wrote it, so the caller knows its type. */
  read<T>(key: string): T | undefined {
    return this.#data?.get(key) as T | undefined;
  }
}
