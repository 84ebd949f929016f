/** What a plugin's PreFilter or PreScore keeps for the rest of one pod's cycle, by plugin name. */
export class CycleState {
  /** What the plugins' `prepare` has written. All passes of one attempt read it. */
  readonly prepared: CycleState | undefined;
  #data: Map<string, unknown> | undefined;

  constructor(prepared?: CycleState) {
    this.prepared = prepared;
  }

  write(key: string, value: unknown): void {
    this.#data ??= new Map();
    this.#data.set(key, value);
  }

  /** The caller wrote it, so the caller knows its type. */
  read<T>(key: string): T | undefined {
    return (this.#data?.get(key) as T | undefined) ?? this.prepared?.read<T>(key);
  }
}
